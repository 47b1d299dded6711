#pragma once
// ExecRelay: passes bytes between a client and a command, in both directions at once. A slow reader
// blocks the writer (backpressure).

#include <cstdint>
#include <functional>
#include <string>

#include "platform/linux/os/cancellation.h"
#include "platform/linux/runtime/exec_process.h"
#include "services/shared/http/responder.h"

namespace es::daemon::container_api {

class ExecRelay {
 public:
  struct Streams {
    bool has_input = false;
    bool has_output = false;
    bool has_errors = false;
    bool has_terminal = false;
    bool is_framed = true;
    bool is_detached = false;  // it is meant to have no client
  };

  // `head`, the HTTP response head, is sent first. A client without a socket gets nothing.
  ExecRelay(runtime::ExecProcess& process, const http::Hijacked& client, Streams streams,
            std::string head);

  // Blocks until the command has ended, and the client has its output; or until there is no client,
  // and all streams of the command are closed. `on_terminal` gets the descriptor of the terminal
  // when it arrives, and -1 when it must be closed. Errors: a cancellation.
  Status run(const os::Cancellation& cancellation, const std::function<void(int)>& on_terminal);
  // Counts what was queued for the client after the head, with the headers of frames.
  int64_t output_bytes() const { return output_bytes_; }

 private:
  Status send_head(const os::Cancellation& cancellation);
  void exchange(const std::function<void(int)>& on_terminal);
  void read_command(os::FileHandle& from, bool is_ready);

  runtime::ExecProcess& process_;
  int client_;  // -1: it is gone
  Streams streams_;
  std::string to_client_;
  std::string to_command_;
  bool has_ended_ = false;
  int64_t output_bytes_ = 0;
  size_t drained_bytes_ = 0;  // read after the command has ended
};

}  // namespace es::daemon::container_api
