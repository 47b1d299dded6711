#pragma once
// BlobServer: sends pieces of this node's images to other nodes, one after the other, at a limited
// rate.

#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/distribution/cluster_link.h"

namespace es::distribution {

class BlobServer {
 public:
  static constexpr size_t kMaxWaiting =
      256;  // requests; more are dropped, and repeated by their senders
  static constexpr size_t kMaxOpen = 16;  // layers that are remembered with a position

  // `bytes_per_second`: for all nodes together; more than 0.
  BlobServer(loop::Loop& loop, loop::Post post, ClusterLink& link, const layers::LayerStore& store,
             int64_t bytes_per_second);

  // `is_coming`: as in BlobPiece.
  void receive(NodeId from, const wire::BlobRequest& request, bool is_coming);
  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  struct OpenLayer {
    std::string diff_id;
    uint64_t offset = 0;
    std::unique_ptr<layers::LayerArchive> archive;
  };

  void serve_next();
  void send_piece(Result<std::string> bytes);
  Result<std::string> read(const wire::BlobRequest& request);

  loop::Loop& loop_;
  ClusterLink& link_;
  const layers::LayerStore& store_;
  int64_t bytes_per_second_;
  std::deque<std::pair<NodeId, wire::BlobRequest>> waiting_;  // a job may be reading the first one
  std::list<OpenLayer> open_;                                 // while there is a job, only for that
  uint64_t sent_bytes_ = 0;
  Instant free_at_;
  loop::Timer pause_;
  loop::Timer idle_;
  loop::Jobs reader_;  // last: its thread ends first
};

}  // namespace es::distribution
