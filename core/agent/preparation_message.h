#pragma once
// PreparationMessage: says what a preparing task is doing or waiting for. Each change of a task's
// status is a write on every manager, so a quick preparation causes none, and a long one at most
// one a minute.

#include <optional>
#include <string>
#include <utility>

#include "core/base/backoff.h"

namespace es::agent {

class PreparationMessage {
 public:
  // Replaces a message that is not due yet.
  void set(Instant now, std::string text) {
    text_ = std::move(text);
    if (due_ == kNever) due_ = now + backoff_.next();
  }
  // Returns the message if it is due.
  std::optional<std::string> take(Instant now) {
    if (now < due_) return std::nullopt;
    due_ = kNever;
    return std::exchange(text_, {});
  }
  Instant due() const { return due_; }

 private:
  std::string text_;
  Instant due_ = kNever;
  Backoff backoff_{seconds(1), minutes(1)};
};

}  // namespace es::agent
