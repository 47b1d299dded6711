#pragma once
// Exchange: all messages about images between this node and others. It runs on the loop's thread.

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "services/images/local_images.h"
#include "services/distribution/blob_server.h"
#include "services/distribution/directory.h"

namespace es::distribution {

using Offers = std::vector<wire::ImageOffer>;

// A user has given the image this name on this node.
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
  struct Found {
    Offers offers;
    std::shared_ptr<Claim> claim;  // if there are no offers
    bool lacks_manager = false;
  };
  // Errors of both: kUnavailable.
  void search(const std::string& key, const Platform& platform, loop::Done<Found> done);
  void request(const wire::ImageOffer& from, const std::string& digest, uint64_t offset,
               loop::Done<wire::BlobPiece> done);

  // Ignores messages that are not about images.
  void receive(NodeId from, const driver::Envelope& envelope);
  void peer_lost(NodeId node);
  uint64_t sent_bytes() const { return server_.sent_bytes(); }

 private:
  // Null: there will be no answer.
  using OnAnswer = std::function<void(const driver::Envelope*)>;
  struct Question {
    NodeId to;
    Instant deadline;
    OnAnswer on_answer;
  };

  void ask(uint64_t request, const wire::ImageOffer& to, const driver::Envelope& question,
           OnAnswer on_answer);
  void take_answer(NodeId from, uint64_t request, const driver::Envelope& answer);
  void give_up(NodeId lost);
  Offers own_offers(const wire::ImageSearch& search) const;
  bool has_claim(const std::string& digest, bool must_be_granted) const;

  loop::Loop& loop_;
  ClusterLink& link_;
  images::LocalImages& images_;
  std::map<uint64_t, Question>
      questions_;  // by request; one for each job, or recently cancelled job
  std::vector<std::weak_ptr<Claim>> claims_;
  loop::Timer timer_;
  Directory directory_;
  BlobServer server_;
};

}  // namespace es::distribution
