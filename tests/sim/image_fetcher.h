#pragma once
// ImageFetcher: the images of one simulated daemon. The product's Distributor makes all decisions,
// and its messages cross the simulated network. Transfers are modelled: they look at their source
// ten times a second, and take one segment if it has that.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/distribution/distributor.h"
#include "core/ports/image_distribution.h"
#include "tests/sim/schedule.h"

namespace es::sim {

// The digest of the image with this content, which is any word.
std::string digest_of_content(std::string_view content);

struct ImageRegistry {
  // Every board has the images with other names than these, and than a digest.
  std::set<std::string> modelled_names;
  std::map<std::string, std::string> digests;  // by name
  std::map<std::string, uint64_t> pulls;       // that have begun, by digest
};

// What outlasts the daemon.
struct BoardImages {
  enum class Sender : uint8_t { kHonest, kCorrupt, kSlow, kStalling };
  struct Tag {
    std::string digest;
    bool is_original = false;
  };

  std::set<std::string> digests;
  std::map<std::string, Tag> tags;
  Sender sender = Sender::kHonest;
  size_t max_receivers = 0;  // that have read from this board at the same time

  void load(const std::string& name, const std::string& digest) {
    digests.insert(digest);
    tags[name] = {digest, true};
  }
};

class ImageFetcher final : public ports::ImageDistribution, private distribution::View {
 public:
  static constexpr uint64_t kSegments = 20;  // of each image; a transfer takes two seconds

  class Host {
   public:
    virtual ~Host() = default;
    virtual std::optional<NodeId> known_leader() const = 0;
    virtual const state::Tables* known_tables() const = 0;
    virtual bool seems_down(NodeId node) const = 0;
    // A message to this node itself must arrive in a later turn.
    virtual Status send_about_image(const distribution::Outgoing& outgoing) = 0;
    // Null if packets do not pass, or no daemon runs there.
    virtual ImageFetcher* reach(NodeId node) = 0;
    virtual void report_violation(std::string text) = 0;
  };

  // The references must outlive this object.
  ImageFetcher(Schedule& schedule, ImageRegistry& registry, BoardImages& images, Host& host,
               uint64_t seed);

  // The daemon has died: nothing happens any more, and no callback is called.
  void stop();
  template <class Message>
  void receive(NodeId from, const Message& message) {
    distributor_.receive(from, message);
    advance();
  }
  void peer_lost(NodeId node);
  bool is_idle() const { return fetches_.empty() && wake_at_ == kNever; }

  void ensure_image(TaskId task, ports::PullRequest request, Done<void> done) override;
  void cancel(TaskId task) override;
  void set_listener(Listener listener) override { listener_ = std::move(listener); }
  // Clients are not simulated.
  std::function<void()> pull(ports::PullRequest, OnProgress, Done<std::string>) override {
    return {};
  }
  void resolve(ports::PullRequest, Done<ports::RegistryEntry>) override {}
  void check_login(RegistryLogin, Done<void>) override {}

 private:
  struct Transfer {
    std::string digest;  // empty: none runs
    bool is_pull = false;
    uint64_t number = 0;
    std::vector<bool> is_wrong = {};  // for each segment that has arrived
    NodeId source = {};
    int waited_steps = 0;
  };
  struct Fetch {
    TaskId task;
    std::string reference;
    Done<void> done;
    Transfer transfer = {};
    bool has_pulled = false;
  };

  Instant now() const override { return schedule_.now(); }
  std::optional<NodeId> leader() const override { return host_.known_leader(); }
  const state::Tables* tables() const override { return host_.known_tables(); }
  bool is_down(NodeId node) const override { return host_.seems_down(node); }
  std::string key_of(const std::string& reference) const override { return reference; }
  distribution::Offers own_offers(const wire::ImageSearch& search) const override;

  void after(Duration delay, std::function<void()> action);
  void advance();
  void execute(const distribution::Action& action);
  Result<std::string> ask_registry(const std::string& key) const;
  void finish(distribution::FetchId id, const Status& status);
  void step(distribution::FetchId id, uint64_t number);
  void copy_segment(distribution::FetchId id, Transfer& transfer);
  // Returns whether the segment is wrong; nothing if this node does not have it.
  std::optional<bool> read_segment(const std::string& digest, size_t number) const;

  Schedule& schedule_;
  ImageRegistry& registry_;
  BoardImages& images_;
  Host& host_;
  distribution::Distributor distributor_;
  std::map<distribution::FetchId, Fetch> fetches_;
  std::map<const ImageFetcher*, Instant> receivers_;  // when each has read last
  Listener listener_;
  uint64_t transfer_count_ = 0;
  Instant wake_at_ = kNever;
  bool is_advancing_ = false;
  std::shared_ptr<int> alive_ = std::make_shared<int>();  // null after stop()
};

}  // namespace es::sim
