#include "core/agent/node_images.h"

#include <algorithm>
#include <utility>

namespace es::agent {

void NodeImages::set_stored(std::vector<StoredImage> images) {
  stored_ = std::move(images);
  update_inventory();
}

void NodeImages::set_retention(const ImageRetention& retention, std::vector<Effect>& effects) {
  if (retention != retention_.value_or(ImageRetention()))
    effects.emplace_back(RetainImages{retention});
  retention_ = retention;
  if (copying_ && !retention.keeps(copying_->digest)) effects.emplace_back(CancelImagePull{});
  update_inventory();
}

bool NodeImages::has(const KeptImage& image) const {
  return std::ranges::any_of(*stored_, [&](const StoredImage& one) {
    // Before any node has reported an image, the leader can only name the platform of this node.
    return one.digest == image.digest &&
           (one.platform == image.platform || runs(image.platform, one.platform));
  });
}

void NodeImages::copied(Instant now, const Status& status, std::vector<Effect>& effects) {
  if (!copying_) return;
  KeptImage image = *std::exchange(copying_, std::nullopt);
  if (has(image) || !retention_->keeps(image.digest)) return;
  const std::string error = status.ok() ? "it is for another platform" : status.error().message;
  const LogFields fields{{"image", image.reference}, {"error", error}};
  effects.emplace_back(LogRecord{LogLevel::kWarn, "agent", "cannot copy a loaded image", fields});
  std::erase(failed_, image);
  failed_.push_back(std::move(image));
  retry_at_ = now + backoff_.next();
  update_inventory();
}

Instant NodeImages::advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                            std::vector<Effect>& effects) {
  if (!inventory_ || copying_) return kNever;
  const KeptImage* next = nullptr;
  for (const KeptImage& one : retention_->kept) {
    if (one.reference.empty() || has(one) || std::ranges::count(failed_, one) > 0) continue;
    // A task that is being prepared already fetches its image.
    const bool is_coming = std::ranges::any_of(tasks, [&](const auto& task) {
      return task.second.container == ContainerPhase::kPreparing &&
             task.second.task.spec->container.image.ends_with(one.digest);
    });
    if (!is_coming) next = &one;
  }
  if (next == nullptr && !failed_.empty() && now >= retry_at_) next = &failed_.front();
  if (next == nullptr) return failed_.empty() ? kNever : retry_at_;
  copying_ = *next;
  effects.emplace_back(CopyImage{next->reference, next->platform});
  return kNever;
}

void NodeImages::update_inventory() {
  if (!stored_ || !retention_) return;
  std::erase_if(failed_, [&](const KeptImage& one) {
    return has(one) || std::ranges::count(retention_->kept, one) == 0;
  });
  if (failed_.empty()) backoff_.reset();
  // The order must not depend on the retention, or each release would change it again.
  size_t room = kMaxStoredImages - std::min(kMaxStoredImages, failed_.size());
  for (const StoredImage& one : *stored_) room -= room > 0 && retention_->keeps(one.digest);
  wire::ImageInventory inventory;
  for (const KeptImage& one : failed_)
    inventory.images.push_back({{}, one.digest, one.platform, ImageState::kFailed});
  for (auto one = stored_->rbegin(); one != stored_->rend(); ++one) {
    if (!retention_->keeps(one->digest)) {
      if (one->state != ImageState::kLoaded || room == 0) continue;
      --room;
    }
    if (inventory.images.size() < kMaxStoredImages) inventory.images.push_back(*one);
  }
  is_reported_ = is_reported_ && inventory == inventory_;
  inventory_ = std::move(inventory);
}

std::optional<wire::ImageInventory> NodeImages::take_inventory(uint64_t report_sequence) {
  if (!has_unreported()) return std::nullopt;
  unacknowledged_ = report_sequence;
  is_reported_ = true;
  return inventory_;
}

}  // namespace es::agent
