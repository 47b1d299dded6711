#include "services/client/backup/stream_check.h"

#include <sys/socket.h>

namespace es::client::backup {

StreamCheck::StreamCheck(Check check, os::SocketPair pipe)
    : pipe_(std::move(pipe)),
      // There is no loop to post the job's end to. From then on, add() must not wait for a reader.
      reader_([this](const std::function<void()>&) { shutdown(pipe_.near.get(), SHUT_WR); }, 1) {
  reader_.start(
      [this, check = std::move(check)](const loop::Job&) {
        layers::FilePart input(std::move(pipe_.far));
        result_ = check(input);
        return Status();
      },
      [](const Status&) {});
}

void StreamCheck::add(std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t sent = send(pipe_.near.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return;
    if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
  }
}

Status StreamCheck::finish() {
  shutdown(pipe_.near.get(), SHUT_WR);
  reader_.wait_until_idle();
  return result_;
}

}  // namespace es::client::backup
