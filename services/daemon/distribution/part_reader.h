#pragma once
// PartReader: makes the parts of blobs from the store, and from images that are still arriving. It
// blocks, so it runs in a job.

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "platform/linux/layers/layer_store.h"
#include "services/daemon/distribution/part_cache.h"

namespace es::daemon::distribution {

class PartReader {
 public:
  // Layers that are kept open; any other one must find its position again.
  static constexpr size_t kMaxOpenLayers = 16;

  // A blob that a job is installing.
  struct Arrival {
    std::string digest;
    std::string_view document = {};  // empty for a layer
    // Those of the layers::NewLayer that is being written.
    std::string recipe_path = {};
    std::shared_ptr<const layers::ExtentTable> extents = {};
    bool is_complete = false;  // the layer is written and verified
  };

  explicit PartReader(const layers::LayerStore& store) : store_(store) {}

  // These two may be called from any thread. `owner` identifies the arrival, and keeps its document
  // alive.
  void put_arrival(const void* owner, Arrival arrival);
  void remove_arrival(const void* owner);

  // Call these two from one thread at a time. Errors: kUnavailable if the part has not arrived yet;
  // kNotFound, kCorrupt, kIo.
  Result<std::string> read(const PartKey& key);
  void close_layers() { open_.clear(); }

 private:
  struct OpenLayer {
    Arrival source;  // only the digest, if the layer is in the store
    std::unique_ptr<layers::SegmentReader> segments = {};
  };

  Result<std::string> read_segment(const PartKey& key, const Arrival& source);
  Result<std::unique_ptr<layers::SegmentReader>> open_segments(const Arrival& source) const;
  void keep_open(OpenLayer layer);

  const layers::LayerStore& store_;
  std::list<OpenLayer> open_;  // the most recently used last
  std::mutex mutex_;
  std::map<const void*, Arrival> arrivals_;  // guarded by mutex_
};

}  // namespace es::daemon::distribution
