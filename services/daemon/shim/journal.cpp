#include "services/daemon/shim/journal.h"

#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

namespace {

// The kernel's headers leave these to the C library. They are the same on ARM and x86.
constexpr unsigned short kUnixFamily = 1;  // AF_UNIX
constexpr long kDatagram = 2;              // SOCK_DGRAM
constexpr long kSolSocket = 1;             // SOL_SOCKET
constexpr long kSendTimeout = 21;          // SO_SNDTIMEO_OLD
constexpr long kDoNotWait = 0x40;          // MSG_DONTWAIT

struct SocketName {  // struct sockaddr_un
  unsigned short family;
  char path[28];
};
constexpr SocketName kJournalSocket{kUnixFamily, "/run/systemd/journal/socket"};

struct MessageHeader {  // struct msghdr; Bytes has the layout of struct iovec
  const SocketName* name;
  int name_size;
  const Bytes* parts;
  size_t part_count;
  const void* control = nullptr;
  size_t control_size = 0;
  unsigned flags = 0;
};

}  // namespace

bool Journal::open(const char* fields) {
  if (!exists(kJournalSocket.path)) return false;
  fd_ = static_cast<int>(raw_syscall(__NR_socket, kUnixFamily, kDatagram | O_CLOEXEC));
  if (fd_ < 0) return false;
  const long timeout[2] = {2, 0};  // seconds; the task's writes may block for this long
  raw_syscall(__NR_setsockopt, fd_, kSolSocket, kSendTimeout, address(timeout), sizeof timeout);
  fields_ = bytes_of(fields);
  return true;
}

// Each datagram has the address, because a connection would end when journald's socket is replaced.
void Journal::send(char stream, bool complete, Bytes text) {
  if (fields_.data == nullptr) return;
  const Bytes parts[] = {fields_,
                         bytes_of(stream == 'e' ? "PRIORITY=3\nMESSAGE=" : "PRIORITY=6\nMESSAGE="),
                         text, bytes_of(complete ? "\n" : "\nCONTAINER_PARTIAL_MESSAGE=true\n")};
  const MessageHeader message{&kJournalSocket, sizeof kJournalSocket, parts, 4};
  is_stuck_ = raw_syscall(__NR_sendmsg, fd_, address(&message), is_stuck_ ? kDoNotWait : 0) < 0;
}

}  // namespace es::daemon::shim
