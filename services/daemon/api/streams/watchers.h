#pragma once
// Watchers: the functions to call when something happens. Each is called until its Subscription is
// destroyed, which can happen while it is called.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace es::daemon::api {

// Keep this object as long as you want to receive calls. Destroying it ends the calls, and is
// allowed during a call.
class Subscription {
 public:
  virtual ~Subscription() = default;
};

template <class T>
class Watchers {
 public:
  using Callback = std::function<void(const T&)>;

  // The subscription may outlive the watchers.
  std::unique_ptr<Subscription> add(Callback callback) {
    callbacks_->emplace(++last_number_, std::move(callback));
    return std::make_unique<Entry>(callbacks_, last_number_);
  }

  void notify(const T& value) const {
    const auto callbacks = callbacks_;
    for (auto next = callbacks->begin(); next != callbacks->end();) {
      const auto [number, callback] = *next;
      callback(value);
      next = callbacks->upper_bound(number);
    }
  }

 private:
  using Callbacks = std::map<uint64_t, Callback>;

  struct Entry : Subscription {
    Entry(std::shared_ptr<Callbacks> in, uint64_t at) : callbacks(std::move(in)), number(at) {}
    ~Entry() override { callbacks->erase(number); }
    std::shared_ptr<Callbacks> callbacks;
    uint64_t number;
  };

  std::shared_ptr<Callbacks> callbacks_ = std::make_shared<Callbacks>();
  uint64_t last_number_ = 0;
};

}  // namespace es::daemon::api
