#pragma once
// Watchers: the functions to call when something happens. Each is called until its Subscription is
// destroyed, which can happen while it is called.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

namespace es::api {

// Keep this object as long as you want to receive calls. Destroying it ends the calls, and is
// allowed during a call.
class Subscription {
 public:
  virtual ~Subscription() = default;
};

template <class News>
class Watchers {
 public:
  using Call = std::function<void(const News&)>;

  // The subscription may outlive the watchers.
  std::unique_ptr<Subscription> add(Call call) {
    calls_->emplace(++last_number_, std::move(call));
    return std::make_unique<Place>(calls_, last_number_);
  }

  void tell(const News& news) const {
    const auto calls = calls_;
    for (auto next = calls->begin(); next != calls->end();) {
      const auto [number, call] = *next;
      call(news);
      next = calls->upper_bound(number);
    }
  }

 private:
  using Calls = std::map<uint64_t, Call>;

  struct Place : Subscription {
    Place(std::shared_ptr<Calls> in, uint64_t at) : calls(std::move(in)), number(at) {}
    ~Place() override { calls->erase(number); }
    std::shared_ptr<Calls> calls;
    uint64_t number;
  };

  std::shared_ptr<Calls> calls_ = std::make_shared<Calls>();
  uint64_t last_number_ = 0;
};

}  // namespace es::api
