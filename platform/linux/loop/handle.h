#pragma once
// Handle<T>: owns a libuv handle. libuv closes a handle later, in another iteration of the loop,
// and needs its memory until then. Therefore, the memory belongs to the closing callback, and the
// owner can be destroyed at any time, even in its own callback. Every callback uses call_owner() or
// owner_of(), and does nothing if the owner is gone.

#include <uv.h>

#include <utility>

#include "core/base/assert.h"

namespace es::loop {

template <class T>
class Handle {
 public:
  Handle() = default;

  // `init` is uv_..._init, or calls it and returns its result. For example:
  //   Handle<uv_tcp_t>(loop.native(), this, uv_tcp_init)
  template <class Init>
  Handle(uv_loop_t* loop, void* owner, Init init) : native_(new T{}) {
    ES_ASSERT(init(loop, native_) == 0);
    native_->data = owner;
  }
  Handle(Handle&& other) noexcept : native_(std::exchange(other.native_, nullptr)) {}
  Handle& operator=(Handle&& other) noexcept {
    if (this != &other) {
      reset();
      native_ = std::exchange(other.native_, nullptr);
    }
    return *this;
  }
  ~Handle() { reset(); }

  // Closes the handle. The owner gets no more callbacks.
  void reset() {
    if (native_ == nullptr) return;
    native_->data = nullptr;
    uv_close(reinterpret_cast<uv_handle_t*>(native_),
             [](uv_handle_t* closed) { delete reinterpret_cast<T*>(closed); });
    native_ = nullptr;
  }

  // Sends all further callbacks to this owner.
  void adopt(void* owner) { native_->data = owner; }

  bool open() const { return native_ != nullptr; }
  T* get() const { return native_; }
  uv_handle_t* handle() const { return reinterpret_cast<uv_handle_t*>(native_); }
  uv_stream_t* stream() const { return reinterpret_cast<uv_stream_t*>(native_); }

 private:
  T* native_ = nullptr;
};

// Returns the owner of a libuv handle; null after Handle::reset().
template <class Owner, class T>
Owner* owner_of(const T* native) {
  return static_cast<Owner*>(native->data);
}

// Calls a method of the handle's owner, unless the owner is gone.
template <class Owner, class T, class... Parameters, class... Arguments>
void call_owner(const T* native, void (Owner::*method)(Parameters...), Arguments... arguments) {
  if (Owner* const owner = owner_of<Owner>(native)) (owner->*method)(arguments...);
}

}  // namespace es::loop
