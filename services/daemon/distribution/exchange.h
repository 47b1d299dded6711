#pragma once
// Exchange: all messages about images between this node and others. It runs the Distributor of the
// core on the loop's thread.

#include <cstdint>
#include <map>
#include <string>

#include "core/distribution/distributor.h"
#include "services/daemon/distribution/blob_client.h"
#include "services/daemon/distribution/blob_server.h"
#include "services/shared/images/local_images.h"
#include "services/shared/images/reference.h"

namespace es::daemon::distribution {

// True if a user has given the image this tag on this node.
bool has_own_tag(const ports::Image& image, const std::string& tag);

class Exchange final : private es::distribution::View {
 public:
  class Worker {
   public:
    virtual ~Worker() = default;
    // May call any function of the exchange. The fetch may have been cancelled.
    virtual void execute(const es::distribution::Action& action) = 0;
  };

  Exchange(loop::Loop& loop, loop::Post post, ClusterLink& link, images::LocalImages& images,
           int64_t bytes_per_second, Worker& worker);

  es::distribution::Distributor& distributor() { return distributor_; }
  // Call this after a change of distributor(). Sends its messages, and executes its actions.
  void advance();
  // Calls `done` when the fetch has a source, possibly at once; never after cancel(), or after
  // another call for the same fetch.
  void await_source(es::distribution::FetchId id, Done<wire::ImageOffer> done);
  // Forgets a fetch, whether it has ended or not.
  void cancel(es::distribution::FetchId id);

  // Ignores messages that are not about images.
  void receive(NodeId from, const driver::Envelope& envelope);
  void peer_lost(NodeId node);
  uint64_t sent_bytes() const { return server_.sent_bytes(); }
  BlobServer& blob_server() { return server_; }
  BlobClient& blob_client() { return client_; }

 private:
  // View
  Instant now() const override { return loop_.now(); }
  std::optional<NodeId> leader() const override { return link_.leader(); }
  const state::Tables* tables() const override { return link_.tables(); }
  bool is_down(NodeId node) const override { return link_.is_down(node); }
  std::string key_of(const std::string& reference) const override;
  es::distribution::Offers own_offers(const wire::ImageSearch& search) const override;

  loop::Loop& loop_;
  ClusterLink& link_;
  images::LocalImages& images_;
  Worker& worker_;
  es::distribution::Distributor distributor_;
  std::map<es::distribution::FetchId, Done<wire::ImageOffer>> awaiting_source_;
  bool is_advancing_ = false;
  loop::Timer timer_;
  BlobServer server_;
  BlobClient client_;
};

}  // namespace es::daemon::distribution
