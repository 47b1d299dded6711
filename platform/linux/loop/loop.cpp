#include "platform/linux/loop/loop.h"

#include "core/base/assert.h"
#include "platform/linux/loop/timer.h"

namespace es::loop {

namespace {

// Closed handles are freed within a few iterations. The limit only turns a hang into an assertion.
constexpr int kMaxClosingIterations = 1000;

}  // namespace

Loop::Loop() { ES_ASSERT(open().ok()); }

Result<std::unique_ptr<Loop>> Loop::create() {
  std::unique_ptr<Loop> loop(new Loop(Closed{}));
  ES_CHECK(loop->open());
  return loop;
}

Status Loop::open() {
  if (const int code = uv_loop_init(&native_); code != 0)
    return Error{Errc::kIo, std::string("cannot create an event loop: ") + uv_strerror(code)};
  native_.data = this;
  read_buffer_.reset(new char[kReadBufferSize]);
  return {};
}

Loop::~Loop() {
  if (!read_buffer_) return;
  int iterations = 0;
  while (uv_loop_close(&native_) == UV_EBUSY) {
    ES_ASSERT(++iterations < kMaxClosingIterations);  // a handle outlives the loop
    uv_run(&native_, UV_RUN_NOWAIT);
  }
}

void Loop::run() { uv_run(&native_, UV_RUN_DEFAULT); }

void Loop::stop() { uv_stop(&native_); }

bool Loop::run_until(Instant deadline, const std::function<bool()>& condition) {
  Timer alarm(*this, [] {});
  alarm.at(deadline);
  while (!condition()) {
    if (now() >= deadline) return false;
    uv_run(&native_, UV_RUN_ONCE);
  }
  return true;
}

void Loop::alloc_read_buffer(uv_handle_t* handle, size_t, uv_buf_t* buffer) noexcept {
  *buffer =
      uv_buf_init(static_cast<Loop*>(handle->loop->data)->read_buffer_.get(), kReadBufferSize);
}

}  // namespace es::loop
