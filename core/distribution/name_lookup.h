#pragma once
// NameLookup: decides which image a name without a digest means, and so which source is trusted to
// say it (docs/internals/design/images.md#names).

#include <optional>
#include <string>
#include <vector>

#include "core/base/backoff.h"
#include "core/distribution/leader_query.h"

namespace es::distribution {

// Returns the newest image to which a user has given the name on a manager; null if there is none.
const wire::ImageOffer* resolve_by_managers(const Offers& offers);
// Returns the ID on which the offers agree; if a manager has the name, workers do not count.
// Errors: kNotFound, kConflict.
Result<std::string> resolve_by_agreement(const Offers& offers);

// The image that has the name on this node so far; it was taken from elsewhere.
struct LocalCopy {
  std::string id;
  std::vector<std::string> digests;  // "busybox@sha256:…"; empty unless it is a registry's
};

class NameLookup {
 public:
  struct Outcome {
    std::string digest;  // to fetch; empty: the local copy stays
    bool is_in_registry = false;
  };

  // `search`: the name and the platform.
  NameLookup(Context& context, FetchId id, wire::ImageSearch search, std::optional<LocalCopy> copy)
      : context_(context), id_(id), search_(std::move(search)), copy_(std::move(copy)) {}

  void receive(NodeId from, const wire::ImageOffers& reply);
  void peer_lost(NodeId node) { query_.peer_lost(node); }
  void resolved(const Result<std::string>& digest);
  // Does what is due. Returns when to call it again.
  Instant advance();
  // Nothing until the lookup has ended. Errors: those of the registry and resolve_by_agreement().
  const std::optional<Result<Outcome>>& outcome() const { return outcome_; }

 private:
  void on_reply(std::optional<wire::ImageOffers> reply);
  void take(const std::string& id);
  void wait(std::string reason);

  Context& context_;
  FetchId id_;
  wire::ImageSearch search_;
  std::optional<LocalCopy> copy_;
  LeaderQuery query_;
  Instant search_at_;
  int searches_ = 0;  // up to the limit of the first attempts
  Backoff backoff_{seconds(1), seconds(10)};
  std::optional<wire::ImageOffers> reply_;  // nothing: no leader has replied
  std::optional<Result<Outcome>> outcome_;
};

}  // namespace es::distribution
