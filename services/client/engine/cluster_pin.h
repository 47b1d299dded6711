#pragma once
// ClusterPin: what a context knows about its cluster. ssh proves which board answers, but not that it
// still belongs to this cluster, nor that it is a manager
// (docs/internals/design/operation.md#laptops).

#include <map>
#include <string>
#include <vector>

#include "services/client/engine/endpoint.h"

namespace es::client {

struct ClusterPin {
  std::string cluster;                       // its ID; empty: no manager has answered yet
  std::map<std::string, std::string> nodes;  // by endpoint: the ID that it had at the first contact
  // The IDs of the managers and the candidates, according to the last manager that answered.
  std::vector<std::string> managers;
  // The context is from `site create`. Its boards make their host keys at their first boot, so ssh
  // takes the key of each at the first contact.
  bool has_new_boards = false;
  // Every member knows the IDs of the managers, so a board needs this before it first acts as one.
  std::string proof = {};
  std::vector<std::string> proven =
      {};  // the endpoints that have done so; they may bring a new proof
  // The endpoints whose host key ssh may have taken without a question.
  std::vector<std::string> unasked = {};

  // Returns true if the board is known to belong to another cluster.
  bool is_foreign(const BoardIdentity& board) const;
  // Returns true if only the user, or a proof, can have made ssh trust this endpoint.
  bool knows_host_key(const std::string& endpoint) const;
  // Takes the answer of a board. Returns true if it may get the commands for the cluster.
  bool admit(const std::string& endpoint, const BoardIdentity& board);
  // Returns why admit() has returned false, as the end of a sentence about the board.
  std::string refusal(const std::string& endpoint, const BoardIdentity& board) const;

  bool operator==(const ClusterPin&) const = default;
};

}  // namespace es::client
