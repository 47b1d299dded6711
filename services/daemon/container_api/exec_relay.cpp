#include "services/daemon/container_api/exec_relay.h"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <array>
#include <cerrno>

#include "services/daemon/log_format/docker_stream.h"

namespace es::daemon::container_api {

namespace {

constexpr size_t kRelayBufferBytes = 32 << 10;
// Output to read after the command has ended. Must hold the contents of both pipes (up to 1 MiB
// each, see pipe(7)); more can only come from a process that the command has left behind.
constexpr size_t kMaxDrainBytes = 2 << 20;

constexpr int kMaxHeadDelayMs = 5'000;

// Returns false if the reader is gone.
bool write_some(int to, std::string& bytes) {
  const ssize_t written = write(to, bytes.data(), bytes.size());
  if (written > 0) bytes.erase(0, static_cast<size_t>(written));
  return written >= 0 || errno == EAGAIN;
}

// Returns nothing at the end.
std::optional<std::string> read_some(int from) {
  std::string bytes(kRelayBufferBytes, 0);
  const ssize_t size = read(from, bytes.data(), bytes.size());
  if (size == 0 || (size < 0 && errno != EAGAIN)) return std::nullopt;
  bytes.resize(static_cast<size_t>(std::max<ssize_t>(size, 0)));
  return bytes;
}

}  // namespace

ExecRelay::ExecRelay(runtime::ExecProcess& process, const http::Hijacked& client, Streams streams,
                     std::string head)
    : process_(process),
      client_(client.socket.get()),
      streams_(streams),
      to_client_(std::move(head)),
      to_command_(streams.has_input ? client.input : "") {}

Status ExecRelay::run(const os::Cancellation& cancellation,
                      const std::function<void(int)>& on_terminal) {
  ES_CHECK(send_head(cancellation));
  while (!has_ended_ || process_.console || process_.output || process_.errors ||
         (client_ >= 0 && !to_client_.empty())) {
    ES_CHECK(cancellation.check());
    if (client_ < 0) to_client_.clear();
    if (!process_.input) to_command_.clear();
    if ((client_ < 0 || !streams_.has_input) && to_command_.empty() && !process_.console)
      process_.input = {};
    // Hangs up, so that a lost connection leaves no shell behind, and a writer gets SIGPIPE.
    if (!streams_.is_detached && client_ < 0 && !process_.console) {
      process_.input = {};
      process_.output = {};
      process_.errors = {};
      if (streams_.has_terminal) on_terminal(-1);
    }
    if (client_ < 0 && !process_.console && !process_.output && !process_.errors) break;
    exchange(on_terminal);
  }
  return {};
}

// docker-py (5.0 to 7.1) loses output that it receives in one read with the head
// (tests/upstream/docker-py-exec-output-with-head.sh). A Unix socket tells when the head has been
// read.
Status ExecRelay::send_head(const os::Cancellation& cancellation) {
  if (client_ < 0 || !write_some(client_, to_client_)) return {};
  int unread_bytes = 0;
  for (int waited_ms = 0; waited_ms < kMaxHeadDelayMs; ++waited_ms) {
    if (ioctl(client_, SIOCOUTQ, &unread_bytes) != 0 || unread_bytes == 0) break;
    ES_CHECK(cancellation.sleep(milliseconds(1)));
  }
  return {};
}

void ExecRelay::exchange(const std::function<void(int)>& on_terminal) {
  const bool wants_input = streams_.has_input && to_command_.empty();
  const bool wants_output = to_client_.empty() && !process_.console;
  const auto watch = [](const os::FileHandle& file, bool is_wanted, short events) {
    return pollfd{is_wanted ? file.get() : -1, events, 0};
  };
  std::array all{
      pollfd{client_,
             static_cast<short>((wants_input ? POLLIN : 0) | (to_client_.empty() ? 0 : POLLOUT)),
             0},
      watch(process_.input, !to_command_.empty() && !process_.console, POLLOUT),
      watch(process_.output, wants_output, POLLIN),
      watch(process_.errors, wants_output, POLLIN),
      watch(process_.console, true, POLLIN),
      watch(process_.end, !has_ended_, POLLIN)};
  if (poll(all.data(), all.size(), has_ended_ && to_client_.empty() ? 0 : 250) < 0) return;
  const auto& [client, input, output, errors, console, end] = all;
  if ((client.revents & POLLIN) != 0) {
    const auto bytes = read_some(client_);
    streams_.has_input = bytes.has_value();
    to_command_ = bytes.value_or("");
  }
  const bool is_gone =
      (client.revents & (POLLHUP | POLLERR)) != 0 && (client.revents & POLLIN) == 0;
  if (is_gone || ((client.revents & POLLOUT) != 0 && !write_some(client_, to_client_)))
    client_ = -1;
  if (input.revents != 0 && (input.revents != POLLOUT || !write_some(input.fd, to_command_)))
    process_.input = {};
  if (output.fd >= 0) read_command(process_.output, output.revents != 0);
  if (errors.fd >= 0) read_command(process_.errors, errors.revents != 0);
  if (console.revents != 0) {
    process_.receive_terminal();
    if (!process_.console) on_terminal(process_.output.get());
  } else if (has_ended_) {
    process_.console = {};
  }
  has_ended_ = has_ended_ || end.revents != 0;
}

void ExecRelay::read_command(os::FileHandle& from, bool is_ready) {
  if (!is_ready && !has_ended_) return;
  const auto bytes = read_some(from.get());
  if (bytes && has_ended_) drained_bytes_ += bytes->size();
  if (!bytes || (has_ended_ && bytes->empty()) || drained_bytes_ > kMaxDrainBytes) from = {};
  const bool is_errors = &from == &process_.errors;
  if (!bytes || bytes->empty() || !(is_errors ? streams_.has_errors : streams_.has_output)) return;
  const std::string output = streams_.is_framed ? log_format::framed(*bytes, is_errors) : *bytes;
  output_bytes_ += static_cast<int64_t>(output.size());
  to_client_ += output;
}

}  // namespace es::daemon::container_api
