#pragma once
// Tells apart the boards that have copies of one card. DELETE /fence lets a fenced one try again.

#include <string>

#include "core/base/id.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// The response to GET /admission.
struct Admission {
  NodeId node;               // empty if the board is in no cluster
  std::string incarnation;   // differs between two boards, and between two starts of one
  bool is_admitted = false;  // it has a session with the leader
  bool is_fenced = false;    // another board with its identity was first

  static constexpr auto kFields = field_list(
      field(1, "Node", &Admission::node), field(2, "Incarnation", &Admission::incarnation),
      field(3, "Admitted", &Admission::is_admitted), field(4, "Fenced", &Admission::is_fenced));
};

}  // namespace es::schema
