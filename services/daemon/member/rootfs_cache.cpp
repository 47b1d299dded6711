#include "services/daemon/member/rootfs_cache.h"

#include <algorithm>
#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/runtime/oci_mounts.h"

namespace es::daemon {

namespace {

// A root file system is kept for 2^n seconds after n failures in a row, so that a short series
// leaves nothing behind. 2^8 s must exceed the limit of the restart backoff.
constexpr uint64_t kMaxTtlDoublings = 8;

}  // namespace

RootfsCache::RootfsCache(loop::Loop& loop, images::LocalImages& images, FindTask find_task)
    : loop_(loop),
      images_(images),
      find_task_(std::move(find_task)),
      expiry_timer_(loop, [this] { evict(loop_.now()); }) {}

RootfsCache::~RootfsCache() {
  evict(kNever);
  images_.retain({});
}

void RootfsCache::mount(TaskId task, const std::string& image_id, ports::LayerForm form,
                        std::function<void(Result<std::string>)> done) {
  const agent::LocalTask* local = find_task_(task);
  const uint64_t failures = local != nullptr ? local->status.restarts.failure_streak : 0;
  const std::string key = failures == 0
                              ? std::string()
                              : local->task.service_id.to_string() + image_id +
                                    (form == ports::LayerForm::kUnpacked ? "unpacked" : "") +
                                    layers::digest_of(wire::encode(*local->task.spec));
  // The task's own comes first, because it occupies the directory.
  auto unused = entries_.find(task);
  if (unused == entries_.end()) {
    unused = std::ranges::find_if(entries_, [&](const auto& one) {
      return one.second.key == key && one.second.expires_at != kNever;
    });
  }
  if (unused != entries_.end() && unused->second.expires_at != kNever) {
    if (unused->second.key == key)
      images_.reuse_if_unchanged(unused->first, task, std::move(unused->second.mount_points));
    else
      images_.unmount(task);
    entries_.erase(unused);
  }
  if (failures != 0)
    entries_.try_emplace(task, Entry{key, seconds(1 << std::min(failures, kMaxTtlDoublings))});
  images_.mount(task, image_id, form, std::move(done));
}

void RootfsCache::before_start(const ports::ContainerConfig& config) {
  if (const auto entry = entries_.find(config.task); entry != entries_.end())
    entry->second.mount_points = runtime::mount_points(config);
}

// Nothing follows a task that the cluster has stopped. An unhealthy one is restarted.
void RootfsCache::before_stop(TaskId task) {
  const agent::LocalTask* local = find_task_(task);
  const auto entry = entries_.find(task);
  if (entry != entries_.end() && entry->second.expires_at == kNever &&
      (local == nullptr || !agent::wants_to_run(local->task)))
    entries_.erase(entry);
}

void RootfsCache::unmount(TaskId task) {
  const auto entry = entries_.find(task);
  if (entry == entries_.end() || entry->second.mount_points.empty()) {
    entries_.erase(task);
    return images_.unmount(task);
  }
  entry->second.expires_at = loop_.now() + entry->second.ttl;
  evict(loop_.now());
}

// Unmounts those that have expired by `until`, and waits for the next one.
void RootfsCache::evict(Instant until) {
  Instant next = kNever;
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    const Instant expires_at = entry->second.expires_at;
    if (expires_at != kNever && expires_at <= until) {
      images_.unmount(entry->first);
      entry = entries_.erase(entry);
    } else {
      next = earlier(next, expires_at);
      ++entry;
    }
  }
  expiry_timer_.at(next);
}

}  // namespace es::daemon
