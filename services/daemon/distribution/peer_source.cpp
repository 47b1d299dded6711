#include "services/daemon/distribution/peer_source.h"

#include <algorithm>
#include <array>

#include "platform/linux/layers/rebuilt_layer.h"

namespace es::daemon::distribution {

// A manifest or a configuration.
class PeerSource::Chunks final : public layers::ByteSource {
 public:
  Chunks(PeerSource& source, std::string digest) : source_(source), digest_(std::move(digest)) {}

  Result<std::string_view> next() override {
    if (chunk_ && chunk_->bytes.size() < wire::kBlobChunkBytes) return std::string_view();
    ES_TRY(chunk_, source_.download({digest_, wire::BlobPart::kChunk, offset_}));
    offset_ += chunk_->bytes.size();
    return std::string_view(chunk_->bytes);
  }

 private:
  PeerSource& source_;
  std::string digest_;
  uint64_t offset_ = 0;
  std::shared_ptr<Part> chunk_;
};

// The tar archive of a layer.
class PeerSource::Frames final : public layers::RebuiltLayer {
 public:
  Frames(PeerSource& source, std::string diff_id,
         const std::shared_ptr<const layers::ChunkIndex>& index)
      : RebuiltLayer(index),
        source_(source),
        diff_id_(std::move(diff_id)),
        known_(index.get()),
        transfer_(std::make_shared<Transfer>(source.image_)) {}

 private:
  // One frame arrives while the one before it is unpacked; each may need a megabyte.
  static constexpr size_t kFramesAhead = 2;
  static constexpr size_t kChunkListsAhead = 4;

  struct Slot {
    std::shared_ptr<Download> list;
    std::shared_ptr<Download> frame;
  };

  Result<std::string> frame(uint64_t number, bool may_omit) override {
    for (; first_ < number; ++first_) slot(first_) = {};
    if (!may_omit) slot(number).frame = make_download(wire::BlobPart::kFrame, number, "");
    // Waits at least once, which starts the next downloads.
    for (;;) {
      Downloads unfinished = plan();
      if (slot(number).frame && slot(number).frame->is_done)
        unfinished.push_back(slot(number).frame);  // so the wait ends at once
      ES_CHECK(source_.wait(transfer_, std::move(unfinished)));
      const std::shared_ptr<Download>& wanted = slot(number).frame;
      if (!wanted || !wanted->is_done) continue;
      // wait() has reported the compressed bytes.
      const size_t size = std::min(wanted->part->bytes.size(), layers::kSegmentBytes);
      source_.selector_.received(source_.sender_, layers::kSegmentBytes - size);
      return wanted->part->bytes;
    }
  }

  // Adds the downloads that can begin. Returns those that are not done, the most urgent first.
  Downloads plan() {
    Downloads unfinished;
    for (uint64_t number = first_; number < first_ + kChunkListsAhead; ++number) {
      Slot& one = slot(number);
      std::string omitted;
      if (known_ != nullptr && !one.frame) {
        if (!one.list) one.list = make_download(wire::BlobPart::kChunkList, number, "");
        if (!one.list->is_done) {
          unfinished.push_back(one.list);
          continue;
        }
        if (number < first_ + kFramesAhead) omitted = known_->select(one.list->part->bytes);
      }
      if (number >= first_ + kFramesAhead) continue;
      if (!omitted.empty()) source_.has_omitted_ = true;
      if (!one.frame) one.frame = make_download(wire::BlobPart::kFrame, number, std::move(omitted));
      if (!one.frame->is_done) unfinished.push_back(one.frame);
    }
    return unfinished;
  }

  std::shared_ptr<Download> make_download(wire::BlobPart part, uint64_t number,
                                          std::string omitted) const {
    return std::make_shared<Download>(PartKey{diff_id_, part, number, std::move(omitted)});
  }
  Slot& slot(uint64_t number) { return slots_[static_cast<size_t>(number % kChunkListsAhead)]; }

  PeerSource& source_;
  std::string diff_id_;
  const layers::KnownChunks* known_;  // null: no delta
  std::shared_ptr<Transfer> transfer_;
  uint64_t first_ = 0;  // the lowest segment in `slots_`
  std::array<Slot, kChunkListsAhead> slots_;
};

// Returns when a download is done, when the source has failed, or after a short time.
Status PeerSource::wait(const std::shared_ptr<Transfer>& transfer, Downloads downloads) {
  ES_TRY(const wire::ImageOffer from, selector_.current());
  sender_ = from.node;
  // The loop may still be in this function when a cancelled job has returned, so it has copies.
  const Status waited = job_.call<void>(
      [client = &client_, transfer, from, downloads = std::move(downloads)](Done<void> done) {
        client->wait(transfer, from, downloads, std::move(done));
      });
  ES_CHECK(job_.cancellation().check());
  if (const size_t bytes = transfer->received_bytes.exchange(0); bytes > 0) {
    received_bytes_ += bytes;
    selector_.received(from.node, bytes);
  }
  if (!waited.ok()) selector_.failed(from.node, waited.error());
  return {};
}

Result<std::shared_ptr<Part>> PeerSource::download(PartKey key) {
  const auto transfer = std::make_shared<Transfer>(image_);
  const auto wanted = std::make_shared<Download>(std::move(key));
  while (!wanted->is_done) ES_CHECK(wait(transfer, {wanted}));
  return wanted->part;
}

Result<std::string> PeerSource::manifest(const std::string& digest) {
  Chunks chunks(*this, digest);
  return layers::read_all(chunks, images::kMaxDocumentBytes);
}

Status PeerSource::await_layer(const images::LayerBlob& blob) {
  // To read all recipes takes longer than to fetch a small layer.
  const bool is_small = blob.size_bytes > 0 && blob.size_bytes < wire::kBlobChunkBytes;
  if (!index_ && !is_small) {
    index_ = store_.chunk_index();
    if ((*index_)->empty()) index_->reset();
  }
  ES_CHECK(download({blob.diff_id, wire::BlobPart::kPresence}));
  return {};
}

std::unique_ptr<layers::ByteSource> PeerSource::layer(const images::LayerBlob& blob) {
  has_omitted_ = false;
  received_bytes_ = 0;
  return std::make_unique<Frames>(*this, blob.diff_id, index_.value_or(nullptr));
}

bool PeerSource::fall_back() {
  index_.emplace(nullptr);
  return has_omitted_;
}

}  // namespace es::daemon::distribution
