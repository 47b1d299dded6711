#pragma once
// Constraints such as "node.labels.az==az1", in Docker Swarm's language: a key, == or !=, and a
// value. A node must satisfy all constraints of a list.
//
//   node.id  node.hostname  node.ip (address or CIDR)  node.role  node.platform.os
//   node.platform.arch  node.labels.NAME  engine.labels.NAME (NAME is case-sensitive; a missing
//   label is "")
//
// Values are compared as a whole, ignoring case. No node satisfies a constraint with an unknown
// key.

#include <string>
#include <string_view>
#include <vector>

#include <memory>
#include "core/base/result.h"
#include "core/model/node.h"

namespace es::state {

struct Constraint {
  std::string key;    // blanks trimmed
  bool equal = true;  // false: !=
  std::string value;  // blanks trimmed
};

// Parses "KEY==VALUE" or "KEY!=VALUE". Errors: kInvalid. The message contains the expression and
// the reason.
Result<Constraint> parse_constraint(std::string_view expression);

// Parses a list of constraints. Errors: kInvalid, for the first invalid expression.
Result<std::vector<Constraint>> parse_constraints(const std::vector<std::string>& expressions);

bool holds(const Constraint& constraint, const Node& node);

// True if all constraints hold. An invalid expression (one that was never validated) holds for no
// node.
bool meets_constraints(const std::vector<std::string>& expressions, const Node& node);

// Returns true if the node may store the bytes of a service with these constraints: its mirrors, its
// project's files and its loaded image. A constraint that names one node says where the service is,
// and does not count. But the bytes of a service that is pinned to a manager stay on managers.
bool may_hold_bytes(const std::vector<std::string>& expressions, const Node& node,
                    const std::vector<std::shared_ptr<const Node>>& managers);

// The value for a label descriptor "node.labels.X" or "engine.labels.X"; "" for a missing label or
// another descriptor.
std::string label_of(const Node& node, std::string_view descriptor);

}  // namespace es::state
