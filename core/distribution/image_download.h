#pragma once
// ImageDownload: gets the image with one digest for one platform. It asks the leader for a source,
// replaces one that is lost, slow or sends wrong data, and turns to the registry last.

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/backoff.h"
#include "core/distribution/leader_query.h"
#include "core/distribution/source_history.h"

namespace es::distribution {

// The rate of a source is measured over this time.
constexpr Duration kRateWindow = seconds(5);
// Below this rate of uncompressed data, other sources are tried. Any wired LAN and any card are
// faster.
constexpr uint64_t kSlowBytesPerSecond = 1'500'000;
// A transfer that gets nothing for this time starts again, which frees what it holds. The second
// timeout applies while the data comes from the registry, whose requests are retried for as long.
constexpr Duration kStallTimeout = seconds(30);
constexpr Duration kPullStallTimeout = minutes(2);
// How long the nodes that have the image may be unreachable.
constexpr Duration kSourceOutageTimeout = minutes(1);
// How long a download waits for an election before it turns to the registry.
constexpr Duration kLeaderTimeout = seconds(5);

class ImageDownload {
 public:
  // `search`: the digest, the platform, and `cannot_pull` if no registry can have the image.
  ImageDownload(Context& context, FetchId id, wire::ImageSearch search);

  void receive(NodeId from, const wire::ImageOffers& reply);
  void peer_lost(NodeId node) { query_.peer_lost(node); }
  // See the functions of Distributor.
  void resolved(const Status& status);
  void transferred(const Status& status);
  void received(NodeId from, uint64_t bytes);
  void source_failed(NodeId from, const Error& error);
  // Does what is due. Returns when to call it again.
  Instant advance();

  const std::optional<wire::ImageOffer>& source() const { return source_; }
  // The reply to a poll; nothing while this node has neither a source nor the registry.
  std::optional<wire::ImageOffer> offer() const;
  // Nothing until the download has ended.
  const std::optional<Status>& outcome() const { return outcome_; }

 private:
  enum class Mode : uint8_t { kNone, kCopy, kPull };
  // Whether the registry has the image; asked only to avoid a useless pull, or a useless wait.
  enum class Registry : uint8_t { kUnknown, kAsked, kHasImage };
  // Why there may be a source although none was found.
  enum class Doubt : uint8_t { kNone, kSilentNode, kNoLeader };
  struct Progress {
    Instant at;  // of the last data, or the start of the download
    bool has_begun = false;
    Instant copy_began_at;
    bool has_one_source = true;  // in this transfer
    Instant window_end = kNever;
    uint64_t window_bytes = 0;
    Instant replace_at;  // the earliest search for a faster source
    Backoff replace_backoff{kRateWindow, minutes(2)};
  };
  // Bounds the attempts: when they are used up, only the registry is left.
  struct Setbacks {
    int restarts = 0;
    int stalls = 0;
    size_t failures = 0;  // of sources, since the last data
    std::string last;     // for the user
    bool is_own = false;  // the last transfer has failed on this node's disk or limits
  };

  void search(bool may_pull);
  void on_no_reply();
  void use_source(const wire::ImageOffer& source);
  void start_copy();
  void check_progress();
  void on_stall();
  void drop_source();
  bool is_exhausted() const;
  void on_no_source();
  void ask_registry();
  void on_no_registry(const Error& error);
  void fail(Error error);
  void report(std::string text);

  Context& context_;
  FetchId id_;
  wire::ImageSearch search_;
  LeaderQuery query_;
  Instant search_at_;
  Instant leaderless_since_ = kNever;
  Backoff retry_backoff_{seconds(1), seconds(15)};
  SourceHistory history_;
  std::optional<wire::ImageOffer> source_;
  bool is_from_registry_ = false;  // the root above the source pulls
  Mode mode_ = Mode::kNone;
  Registry registry_ = Registry::kUnknown;
  // Since the registry last had the image. This node must then not become a root: others would
  // wait for it.
  bool has_registry_failed_ = false;
  Doubt doubt_ = Doubt::kNone;
  Progress progress_;
  Setbacks setbacks_;
  std::optional<Status> outcome_;
};

}  // namespace es::distribution
