#pragma once
// POST /join is like Docker's /swarm/join, but needs only the token. It refuses a board that has
// the name of a member, to which /swarm/join gives a suffix.

#include <string>
#include <vector>

#include "core/model/node.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// The body of POST /join.
struct JoinRequest {
  std::string token;
  std::vector<std::string> addresses;  // of managers; empty: those in the token
  std::string advertise_address;
  std::string listen_address;
  NodeAvailability availability = NodeAvailability::kActive;
  std::string data_path;

  static constexpr auto kFields = field_list(
      field(1, "token", &JoinRequest::token), field(2, "addresses", &JoinRequest::addresses),
      field(3, "advertise_address", &JoinRequest::advertise_address),
      field(4, "listen_address", &JoinRequest::listen_address),
      field(5, "availability", &JoinRequest::availability),
      field(6, "data_path_address", &JoinRequest::data_path));
};

// The response to POST /join.
struct JoinResponse {
  NodeId node;
  bool is_manager = false;

  static constexpr auto kFields = field_list(field(1, "node", &JoinResponse::node),
                                             field(2, "manager", &JoinResponse::is_manager));
};

}  // namespace es::schema
