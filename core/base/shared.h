#pragma once
// Shared: a value with copy-on-write. A copy costs only a pointer, so a thousand tasks of a service
// store its specification once. Comparison, encoding and JSON are those of the value.

#include <memory>
#include <type_traits>
#include <utility>

namespace es {

template <class T>
class Shared {
 public:
  using value_type = T;

  Shared() = default;  // T{}
  // NOLINT(google-explicit-constructor): it is a value
  Shared(T value) : value_(std::make_shared<T>(std::move(value))) {}

  const T& operator*() const { return value_ ? *value_ : unset(); }
  const T* operator->() const { return &**this; }
  // Returns a mutable reference. Copies the value first if it is shared.
  T& own() {
    if (value_.use_count() != 1) value_ = std::make_shared<T>(**this);
    return *value_;
  }
  // If both values are equal, shares the other's value. Returns false if they differ.
  bool share_with(const Shared& other) {
    if (!(*this == other)) return false;
    value_ = other.value_;
    return true;
  }
  // True if no other holder shares the value.
  bool is_unique() const { return value_.use_count() <= 1; }

  friend bool operator==(const Shared& a, const Shared& b) {
    return a.value_ == b.value_ || *a == *b;
  }

 private:
  static const T& unset() {
    static const T value{};
    return value;
  }

  std::shared_ptr<T> value_;
};

template <class T>
struct IsShared : std::false_type {};
template <class T>
struct IsShared<Shared<T>> : std::true_type {};

}  // namespace es
