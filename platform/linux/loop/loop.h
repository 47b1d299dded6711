#pragma once
// Loop: an event loop, and the thread that runs it. Everything in this module belongs to that
// thread, except for Mailbox::post. Destroy all owners of handles before the loop.

#include <uv.h>

#include <functional>
#include <memory>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::loop {

class Loop {
 public:
  Loop();
  // For a job, which must survive a lack of descriptors. Errors: kIo.
  static Result<std::unique_ptr<Loop>> create();
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // Runs until stop(), or until there is nothing to wait for.
  void run();
  void stop();
  // Runs the loop until `condition` is true. Returns false if `deadline` passes first. For tests,
  // jobs with their own loop, and shutting down.
  bool run_until(Instant deadline, const std::function<bool()>& condition);

  // CLOCK_MONOTONIC.
  Instant now() const { return {static_cast<int64_t>(uv_hrtime())}; }

  // The uv_alloc_cb for uv_read_start() and uv_udp_recv_start(). All handles of a loop share one
  // read buffer, because libuv fills it and passes it on in the same callback.
  static void alloc_read_buffer(uv_handle_t* handle, size_t, uv_buf_t* buffer) noexcept;

  uv_loop_t* native() { return &native_; }

 private:
  // Must hold the largest UDP datagram. libuv suggests the same size.
  static constexpr unsigned kReadBufferSize = 64 * 1024;

  struct Closed {};
  explicit Loop(Closed) {}
  Status open();

  uv_loop_t native_;
  std::unique_ptr<char[]> read_buffer_;  // null until open() has succeeded
};

}  // namespace es::loop
