#pragma once
// The name that the containers of a slot have one after the other, as with Docker Compose
// (docs/internals/design/releases.md#compose). Without it, a container has the name of its task, as
// in Swarm.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/text.h"
#include "core/model/stack.h"
#include "core/model/task_spec.h"

namespace es {

// A container label with a pattern: "postgres", or "shop-db-#", whose '#' stands for the slot.
constexpr const char* kContainerNameLabel = "edgeswarm.container-name";
constexpr size_t kMaxContainerNameBytes = 255;  // of the pattern

// Docker's characters, and an optional final '#'.
inline bool is_container_name_pattern(std::string_view pattern) {
  if (pattern.size() > kMaxContainerNameBytes) return false;
  if (pattern.ends_with('#')) pattern.remove_suffix(1);
  return !pattern.empty() &&
         pattern.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-") == pattern.npos;
}

// Returns an empty string if the containers have the names of their tasks.
inline std::string container_name_pattern(const TaskSpec& spec) {
  return label_value(spec.container.labels, kContainerNameLabel);
}

// Returns "shop-db-2" for "shop-db-#" in slot 2. "postgres" stays in the first slot, and is
// "postgres-2" in the next. The slot 0 of a global service counts as the first. An empty pattern
// gives an empty name.
inline std::string container_name_in_slot(std::string_view pattern, uint64_t slot) {
  const std::string stem(cut_at(pattern, '#').first);
  const std::string number = std::to_string(std::max<uint64_t>(slot, 1));
  if (pattern.ends_with('#')) return stem + number;
  return slot <= 1 || stem.empty() ? stem : stem + "-" + number;
}

}  // namespace es
