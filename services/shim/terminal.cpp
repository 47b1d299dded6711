#include "services/shim/terminal.h"

#include "services/shim/system_call.h"

namespace es::shim {

namespace {

// The structs iovec, msghdr, and cmsghdr with one descriptor, as in <sys/socket.h>.
struct IoVec {
  void* bytes;
  size_t size;
};
struct MsgHdr {
  void* name;
  int name_size;
  IoVec* parts;
  size_t part_count;
  void* control;
  size_t control_size;
  unsigned flags;
};
struct RightsCmsg {
  size_t size;
  int level;
  int type;
  int descriptor;
};
constexpr int kSocketLevel = 1;            // SOL_SOCKET
constexpr int kRights = 1;                 // SCM_RIGHTS
constexpr long kCloseOnExec = 0x40000000;  // MSG_CMSG_CLOEXEC

}  // namespace

int receive_terminal(int socket) {
  make_nonblocking(socket);
  const int connection = static_cast<int>(raw_syscall(__NR_accept4, socket, 0, 0, O_CLOEXEC));
  if (connection < 0) return -1;
  char name[64];  // of the terminal; not used
  IoVec part{name, sizeof name};
  RightsCmsg rights{};
  MsgHdr message{nullptr, 0, &part, 1, &rights, sizeof rights, 0};
  const long received = raw_syscall(__NR_recvmsg, connection, address(&message), kCloseOnExec);
  close(connection);
  const bool has_descriptor = received >= 0 && message.control_size > 0 &&
                              rights.level == kSocketLevel && rights.type == kRights;
  return has_descriptor ? rights.descriptor : -1;
}

}  // namespace es::shim
