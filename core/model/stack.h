#pragma once
// Stack: the objects that have the same value of one label. Clients read the compose files; the
// daemon treats only a stack's secrets, configs and volumes specially (docs/decisions/0042).

#include <string>

#include "core/model/meta.h"

namespace es {

constexpr const char* kStackLabel = "com.docker.stack.namespace";
// Marks an earlier version of a stack's secret or config. The value is the name that it had, and
// that the specifications of its users still have.
constexpr const char* kFormerNameLabel = "edgeswarm.stack.former-name";

// Returns the value of a label; empty if it is not set.
inline std::string label_value(const Labels& labels, const char* key) {
  const auto found = labels.find(key);
  return found == labels.end() ? std::string() : found->second;
}

}  // namespace es
