#pragma once
// NodeImages: the agent's part in keeping loaded images on two nodes. It reports the images of this
// node, and copies those that the leader wants here, one at a time.

#include <map>
#include <optional>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/local_task.h"
#include "core/base/backoff.h"
#include "core/wire/session.h"

namespace es::agent {

// Between attempts to copy an image. An attempt on a full disk writes to it, so they become rare.
constexpr Duration kMinImageCopyBackoff = seconds(2);
constexpr Duration kMaxImageCopyBackoff = minutes(30);

class NodeImages {
 public:
  // All images of this node, also copies, the oldest first.
  void set_stored(std::vector<StoredImage> images);
  void set_retention(const ImageRetention& retention, std::vector<Effect>& effects);
  // The result of CopyImage.
  void copied(Instant now, const Status& status, std::vector<Effect>& effects);
  // Begins the next copy if it is due. Returns when to call it again.
  Instant advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                  std::vector<Effect>& effects);

  // Makes take_inventory() return the inventory again.
  void mark_unreported() { is_reported_ = false; }
  bool has_unreported() const { return inventory_ && !is_reported_; }
  // Returns the inventory for the report with this sequence, if has_unreported().
  std::optional<wire::ImageInventory> take_inventory(uint64_t report_sequence);
  void acknowledged(uint64_t report_sequence) {
    if (report_sequence >= unacknowledged_) unacknowledged_ = 0;
  }
  // True while the log may lack a change of the inventory.
  bool awaits_leader() const { return has_unreported() || unacknowledged_ != 0; }

 private:
  bool has(const KeptImage& image) const;
  void update_inventory();

  std::optional<std::vector<StoredImage>> stored_;
  // Until it is known, nothing is reported: the copies of this node would be missing.
  std::optional<ImageRetention> retention_;
  std::optional<KeptImage> copying_;
  std::vector<KeptImage> failed_;  // kept, but missing; the one that has waited longest first
  Backoff backoff_{kMinImageCopyBackoff, kMaxImageCopyBackoff};
  Instant retry_at_ = kNever;
  std::optional<wire::ImageInventory> inventory_;
  bool is_reported_ = false;
  uint64_t unacknowledged_ = 0;  // the sequence of the last report with an inventory; 0: none
};

}  // namespace es::agent
