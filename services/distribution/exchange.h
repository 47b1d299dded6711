#pragma once
// Exchange: all messages about images between this node and others. It runs on the loop's thread.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "services/distribution/blob_server.h"
#include "services/distribution/image_locator.h"
#include "services/images/local_images.h"

namespace es::distribution {

using Offers = std::vector<wire::ImageOffer>;

// True if a user has given the image this tag on this node.
bool has_own_tag(const ports::Image& image, const std::string& tag);

class Exchange {
 public:
  Exchange(loop::Loop& loop, loop::Post post, ClusterLink& link, images::LocalImages& images,
           int64_t bytes_per_second);

  // While a claim exists, other nodes wait for this one instead of going to the registry. It can be
  // destroyed on any thread.
  struct Claim {
    std::string digest;
    bool is_granted = false;  // no other node had the image
  };
  struct SearchResult {
    Offers offers;
    std::shared_ptr<Claim> claim;  // if there are no offers
    bool lacks_manager = false;
  };
  // Asks the leader which nodes have an image. `key`: a digest, or "name:tag". Errors of `done`:
  // kUnavailable.
  void search(const std::string& key, const Platform& platform, Done<SearchResult> done);

  // Ignores messages that are not about images.
  void receive(NodeId from, const driver::Envelope& envelope);
  void peer_lost(NodeId node);
  uint64_t sent_bytes() const { return server_.sent_bytes(); }
  BlobServer& blob_server() { return server_; }
  BlobClient& blob_client() { return client_; }

 private:
  // Gets null if there will be no reply.
  using OnReply = std::function<void(const driver::Envelope*)>;
  struct PendingRequest {
    NodeId to;
    Instant deadline;
    OnReply on_reply;
  };

  void send_request(uint64_t request, const wire::ImageOffer& to, const driver::Envelope& message,
                    OnReply on_reply);
  void handle_reply(NodeId from, uint64_t request, const driver::Envelope& reply);
  void fail_pending(NodeId lost);
  Offers own_offers(const wire::ImageSearch& search) const;
  bool has_claim(const std::string& digest, bool must_be_granted) const;

  loop::Loop& loop_;
  ClusterLink& link_;
  images::LocalImages& images_;
  // By request number; one for each running or recently cancelled job.
  std::map<uint64_t, PendingRequest> pending_;
  std::vector<std::weak_ptr<Claim>> claims_;
  loop::Timer timer_;
  ImageLocator locator_;
  BlobServer server_;
  BlobClient client_;
};

}  // namespace es::distribution
