#include "services/shared/http/listen_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>

#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"
#include "platform/linux/transport/native_address.h"

namespace es::http {

namespace {

constexpr mode_t kSocketMode = 0660;

Result<sockaddr_un> address_of(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path))
    return invalid("the socket's path must have 1 to 107 characters: " + path);
  std::memcpy(address.sun_path, path.data(), path.size());
  return address;
}

// The socket's temporary file; removed unless it was renamed.
struct Pending {
  std::string path;
  bool done = false;
  ~Pending() {
    if (!done) ::unlink(path.c_str());
  }
};

}  // namespace

Result<os::FileHandle> listen_unix(const std::string& path, std::optional<gid_t> group) {
  if (connect_unix(path).ok()) return conflict("another daemon is using " + path);
  // Bind to a temporary name first: bind() sets the file's mode from the umask, and only rename()
  // is atomic.
  const std::string pending_path = path + ".new";
  ES_TRY(const sockaddr_un address, address_of(pending_path));
  os::FileHandle listener = os::open_stream_socket(AF_UNIX, os::Blocking::kNo);
  if (!listener) return os::os_error("cannot create a unix socket");
  ::unlink(pending_path.c_str());
  Pending pending{pending_path};
  if (::bind(listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return os::os_error("cannot create the socket " + path);
  }
  // Clients cannot connect before listen(), so the file's initial mode is harmless.
  if (::chmod(pending_path.c_str(), kSocketMode) != 0)
    return os::os_error("cannot set the mode of " + path);
  if (group && ::chown(pending_path.c_str(), static_cast<uid_t>(-1), *group) != 0) {
    return os::os_error("cannot change the group of " + path);
  }
  if (::listen(listener.get(), kListenBacklog) != 0)
    return os::os_error("cannot listen on " + path);
  if (::rename(pending_path.c_str(), path.c_str()) != 0)
    return os::os_error("cannot create the socket " + path);
  pending.done = true;
  return listener;
}

Result<os::FileHandle> listen_tcp(SocketAddress& address) {
  ES_TRY(sockaddr_storage storage, transport::to_native(address));
  auto* const native = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = storage.ss_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  const std::string failure = "cannot listen on " + address.to_string();
  os::FileHandle listener = os::open_stream_socket(storage.ss_family, os::Blocking::kNo);
  const int on = 1;
  // A restart must not wait for connections in TIME_WAIT. Clients inherit TCP_NODELAY, without
  // which the chunks of a stream would wait for acknowledgements.
  if (!listener || ::setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
      ::setsockopt(listener.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      ::bind(listener.get(), native, size) != 0 || ::listen(listener.get(), kListenBacklog) != 0 ||
      ::getsockname(listener.get(), native, &size) != 0)
    return os::os_error(failure);
  address.port = transport::from_native(native).port;
  return listener;
}

Result<os::FileHandle> connect_unix(const std::string& path) {
  ES_TRY(const sockaddr_un address, address_of(path));
  os::FileHandle connection = os::open_stream_socket(AF_UNIX, os::Blocking::kYes);
  if (!connection) return os::os_error("cannot create a unix socket");
  if (::connect(connection.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) ==
      0)
    return connection;
  return unavailable(os::os_error("cannot reach " + path).message);
}

}  // namespace es::http
