#include "platform/linux/loop/readable.h"

namespace es::loop {

Readable::Readable(Loop& loop, os::FileHandle file, std::function<void()> ready,
                   uv_poll_event event)
    : file_(std::move(file)),
      ready_(std::move(ready)),
      event_(event),
      handle_(loop.native(), this,
              [&](uv_loop_t* on, uv_poll_t* poll) { return uv_poll_init(on, poll, file_.get()); }) {
  start();
}

void Readable::start() {
  ES_ASSERT(uv_poll_start(handle_.get(), event_, [](uv_poll_t* poll, int status, int) noexcept {
              call_owner(poll, &Readable::on_ready, status);
            }) == 0);
}

void Readable::on_ready(int status) {
  // libuv stops at an error. But a netlink socket reports an overrun as one, and works again after
  // a read.
  if (status < 0) start();
  const auto ready = ready_;  // the call may destroy this object
  ready();
}

}  // namespace es::loop
