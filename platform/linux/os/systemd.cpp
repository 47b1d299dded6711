#include "platform/linux/os/systemd.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <string>

#include "platform/linux/os/file_handle.h"

namespace es::os {

namespace {

// 0 if it is not set.
int64_t number_in_environment(const char* name) {
  const char* const text = std::getenv(name);
  return text == nullptr ? 0 : std::strtoll(text, nullptr, 10);
}

}  // namespace

void notify_systemd(std::string_view lines) {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable == nullptr ? "" : variable;
  sockaddr_un address{AF_UNIX, {}};
  if (path.empty() || path.size() >= sizeof address.sun_path) return;
  path.copy(address.sun_path, path.size());
  if (path[0] == '@') address.sun_path[0] = '\0';  // an abstract name
  const FileHandle sender(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sendto(sender.get(), lines.data(), lines.size(), MSG_NOSIGNAL,
         reinterpret_cast<const sockaddr*>(&address),
         static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
}

std::optional<Duration> watchdog_timeout() {
  const int64_t timeout_us = number_in_environment("WATCHDOG_USEC");
  const int64_t watched = number_in_environment("WATCHDOG_PID");
  if (timeout_us <= 0 || timeout_us > INT64_MAX / 1'000 || (watched != 0 && watched != getpid()))
    return std::nullopt;
  return microseconds(timeout_us);
}

bool is_journal_stream(int file) {
  const char* const stream = std::getenv("JOURNAL_STREAM");
  struct stat found = {};
  return stream != nullptr && fstat(file, &found) == 0 &&
         stream == std::to_string(found.st_dev) + ":" + std::to_string(found.st_ino);
}

}  // namespace es::os
