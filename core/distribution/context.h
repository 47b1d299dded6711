#pragma once
// Context: what the decisions about images read, and where they put their results
// (docs/internals/design/images.md#distribution).

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/prng.h"
#include "core/base/result.h"
#include "core/state/tables.h"
#include "core/wire/image_exchange.h"

namespace es::distribution {

using FetchId = uint64_t;
using Offers = std::vector<wire::ImageOffer>;

// What this node knows. No function has a side effect.
class View {
 public:
  virtual ~View() = default;

  virtual Instant now() const = 0;
  virtual std::optional<NodeId> leader() const = 0;
  virtual const state::Tables* tables() const = 0;  // null on a worker
  virtual bool is_down(NodeId node) const = 0;
  // The key by which a node searches for the image of a task.
  virtual std::string key_of(const std::string& reference) const = 0;
  // Describes the complete image that this node has for the key: one offer, or none. It is foreign
  // if a user has given the name only to an image that does not suit the platform.
  virtual Offers own_offers(const wire::ImageSearch& search) const = 0;
};

// The owner sends it in order, also to this node, and calls peer_lost() if it cannot.
struct Outgoing {
  NodeId to;
  SocketAddress address;  // empty for the leader, and for a reply
  std::variant<wire::ImageSearch, wire::ImagePoll, wire::ImageOffers> message;
};

// Work for the owner. A fetch has at most one request to the registry and one transfer at a time;
// a new transfer cancels the previous one, whose result is then not reported.
struct Action {
  enum class Kind : uint8_t {
    kAskRegistry,  // resolve the digest `text`, or the name if it is empty; then call resolved()
    kPull,         // transfer the digest `text` from the registry; then call transferred()
    kCopy,         // transfer it from the nodes that source() names; then call transferred()
    kStop,         // cancel the transfer
    kReport,       // tell the user `text`
    kFinish,       // cancel all work of the fetch, which has ended with `status`
  };

  Kind kind = Kind::kFinish;
  FetchId fetch = 0;
  std::string text = {};
  Status status = {};
};

struct Context {
  const View& view;
  Prng prng;
  std::vector<Outgoing> outgoing = {};
  std::vector<Action> actions = {};
  Instant received_at = {};  // when any transfer of this node last made progress
};

}  // namespace es::distribution
