#pragma once
// PendingReason: why a task has no node, and what the user can do about it.

#include <string>

#include "core/model/task.h"

namespace es::placement {

struct PendingReason {
  std::string text;         // becomes TaskStatus::err; empty: there is no reason
  std::string advice = {};  // becomes TaskStatus::advice
  TaskReason reason = TaskReason::kNone;

  // Returns the reason "`text` `COMMAND`", which recommends the command.
  static PendingReason advising(const std::string& text, const std::string& command) {
    return {text + " `" + command + "`", command};
  }
  bool empty() const { return text.empty(); }
  bool operator==(const PendingReason&) const = default;
};

}  // namespace es::placement
