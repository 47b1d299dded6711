#pragma once
// Distributor: one node's decisions about where images come from: its own fetches, its replies to
// polls and, on the leader, the tracker. The daemon and the simulator do the transfers.
//
// After each call except received(), the owner calls advance(), and then executes the output.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/distribution/image_download.h"
#include "core/distribution/name_lookup.h"
#include "core/distribution/tracker.h"

namespace es::distribution {

struct FetchRequest {
  std::string key;  // a digest, or "name:tag"
  Platform platform;
  bool has_registry = true;            // false for an image ID
  std::optional<LocalCopy> copy = {};  // only for a name
};

class Distributor {
 public:
  // Further downloads wait. Must stay below Tracker::kMaxSearches.
  static constexpr size_t kMaxDownloads = 16;

  // `view` must outlive this object.
  Distributor(const View& view, uint64_t seed) : context_{view, Prng(seed)} {}
  Distributor(const Distributor&) = delete;
  Distributor& operator=(const Distributor&) = delete;

  // The fetch ends with an action of the kind kFinish, unless it is cancelled. All functions ignore
  // a fetch that has ended.
  FetchId start(FetchRequest request);
  void cancel(FetchId id) { fetches_.erase(id); }

  void receive(NodeId from, const wire::ImageSearch& search) { tracker_.receive(from, search); }
  void receive(NodeId from, const wire::ImagePoll& poll);
  void receive(NodeId from, const wire::ImageOffers& offers);
  void peer_lost(NodeId node);

  // The result of kAskRegistry: the digest.
  void resolved(FetchId id, const Result<std::string>& digest);
  // The result of kPull or kCopy. kInvalid or kCorrupt: the data was wrong.
  void transferred(FetchId id, const Status& status);
  // A transfer has got `bytes` more of the uncompressed image. `from`: empty for the registry.
  void received(FetchId id, NodeId from, uint64_t bytes);
  // `error`: kUnavailable if the node does not reply.
  void source_failed(FetchId id, NodeId from, const Error& error);

  // Does everything that is due. Returns when to call it again; kNever if this node is idle.
  Instant advance();
  std::vector<Outgoing> take_outgoing() { return std::exchange(context_.outgoing, {}); }
  std::vector<Action> take_actions() { return std::exchange(context_.actions, {}); }

  // The node from which kCopy must read now; null while it must wait. Valid until the next call.
  const wire::ImageOffer* source(FetchId id);
  // Whether other nodes should wait for the image here. It is true before the leader has replied,
  // because they may hear its decision first.
  bool is_fetching(const std::string& digest) const;

 private:
  struct Entry {
    wire::ImageSearch search;  // for the digest, once it is known
    std::optional<NameLookup> lookup;
    std::optional<ImageDownload> download;
  };

  ImageDownload* find_download(FetchId id);
  bool may_download(const wire::ImageSearch& search) const;
  std::optional<Status> advance(FetchId id, Entry& fetch, Instant& next);

  Context context_;
  Tracker tracker_{context_};
  std::map<FetchId, Entry> fetches_;
  FetchId last_id_ = 0;
};

}  // namespace es::distribution
