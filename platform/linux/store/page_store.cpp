#include "platform/linux/store/page_store.h"

#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/store/page_delta.h"

namespace es::store {

namespace {

// Space for the seal of a page slot. It leaves a multiple of 8 bytes, for write_delta().
constexpr uint32_t kReservedBytes = round_up(Epoch::kBlockOverhead + kDeltaOverhead, 8);
// Must hold the sealed root, and fit into the superblock (4 KiB) with the rest of the summary.
constexpr size_t kMaxMetadataBytes = 1 << 10;
// Recovery reads the whole log into memory. Must be well above Geometry::max_log_bytes plus the
// largest commit.
constexpr uint64_t kMaxScannedBytes = 128 << 20;

std::string page_associated_data(uint32_t number) { return "page " + std::to_string(number); }

// The body of a record is its summary, and then its changes.
Result<CommitSummary> read_summary(wire::Reader& body) {
  ES_TRY(wire::Reader summary, body.sub());
  return wire::decode<CommitSummary>(summary.rest());
}

std::string commit_name(uint64_t number) {
  return "commit " + std::to_string(number) + " of edge.log";
}

}  // namespace

PageStore::PageStore(Disk& disk, const crypto::Aead& data_key, const Geometry& geometry)
    : disk_(disk),
      data_key_(data_key),
      geometry_(geometry),
      log_(disk, geometry.alignment_bytes, geometry.max_log_bytes) {
  ES_ASSERT(is_valid_alignment(geometry.alignment_bytes));
  clear();
}

Status PageStore::erase() {
  ES_ASSERT(generation_ == 0);
  ES_CHECK(disk_.remove(kPagesFile));
  return disk_.remove(kLogFile);
}

Status PageStore::recover(CorruptionReport& corruption) {
  ES_TRY(const NewestSuperblock newest, read_superblock(disk_, data_key_));
  generation_ = newest.superblock.generation;
  intact_superblock_ = newest.copy;
  summary_ = newest.superblock.summary;
  if (newest.superblock.log_bytes != 0) ES_CHECK(replay_log(newest, corruption));
  // After a reopen, the counters of the disk are ahead of the stored ones.
  if (summary_.wear.flushes > disk_.wear().flushes) disk_.wear() = summary_.wear;
  return {};
}

Status PageStore::replay_log(const NewestSuperblock& newest, CorruptionReport& corruption) {
  const auto size = disk_.size(kLogFile);
  if (!size.ok() && size.error().code != Errc::kNotFound) return size.error();
  is_log_truncated_ = !size.ok() || *size < newest.superblock.log_bytes;
  if (is_log_truncated_)
    corruption.add("edge.log is gone or cut short, so the last commits may be lost");
  if (!size.ok()) return {};
  if (*size > kMaxScannedBytes) return corrupt("edge.log is larger than it can become");
  ES_TRY(const std::string bytes,
         read_log(disk_, static_cast<size_t>(*size), page_bytes(), corruption));
  const ScannedLog log = scan_log(bytes, Epoch::from_id(data_key_, newest.epoch_id),
                                  newest.superblock.alignment_bytes);

  const uint64_t last = log.bodies.empty() ? 0 : log.bodies.rbegin()->first;
  if (log.newest_header > last + 1)
    return corrupt(commit_name(last + 1) + " and all commits after it are damaged");
  dropped_torn_commit_ = log.newest_header > last;
  erased_offset_ = find_erased_sector(bytes, log.end_offset);
  needs_refill_ = find_erased_sector(bytes, 0).has_value();
  if (log.first_from_copy != 0 && log.first_from_copy < log.newest_header)
    corruption.add(commit_name(log.first_from_copy) + " is damaged, but its copy is intact");

  uint64_t number = 1;
  for (; log.bodies.contains(number); ++number) ES_CHECK(replay(log.bodies.at(number)));
  if (number > last) return {};
  corruption.add(commit_name(number) + " is damaged", bytes);
  wire::Reader body(log.bodies.at(last));
  ES_TRY(CommitSummary summary, read_summary(body));
  summary_.metadata = std::move(summary.metadata);
  summary_.wear = summary.wear;
  return {};
}

Status PageStore::replay(std::string_view body) {
  wire::Reader in(body);
  ES_TRY(summary_, read_summary(in));
  while (!in.done()) {
    ES_TRY(const uint64_t head, in.varint());
    ES_TRY(const wire::Reader delta, in.sub());
    std::string& page = dirty_pages_[static_cast<uint32_t>(head >> 1)];
    if ((head & 1) != 0) page.assign(usable_bytes(), '\0');
    if (page.size() != usable_bytes()) return corrupt("edge.log changes a page that it lacks");
    ES_CHECK(apply_delta(delta, page));
  }
  truncate(summary_.page_count);
  return {};
}

// A process that was killed leaves writes and removals in the kernel's cache. recover() has seen
// them, so they must reach the medium before anything that depends on them.
Status PageStore::make_writable() {
  if (generation_ != 0) {
    ES_CHECK(disk_.sync(kLogFile));
    ES_CHECK(disk_.sync(kPagesFile));
  }
  ES_CHECK(begin_epoch(false));
  // The log is filled again, so that an erased sector is reported only once.
  if (std::exchange(needs_refill_, false)) ES_CHECK(log_.refill());
  return disk_.sync_directory();
}

uint32_t PageStore::reserved_bytes() const { return kReservedBytes; }

uint64_t PageStore::page_slot_offset(uint32_t number) const {
  return kFirstPageOffset + uint64_t{number - 1} * page_bytes();
}

Result<std::string> PageStore::read(uint32_t number) {
  ES_ASSERT(number >= 1 && number <= page_count());
  std::string page(page_bytes(), '\0');
  if (const auto dirty = dirty_pages_.find(number); dirty != dirty_pages_.end()) {
    dirty->second.copy(page.data(), usable_bytes());
    return page;
  }
  ES_TRY(std::string slot, disk_.read(kPagesFile, page_slot_offset(number), page_bytes()));
  const auto image = Epoch::open_block(data_key_, slot, page_associated_data(number));
  if (image.ok() && apply_delta(wire::Reader(*image), page).ok()) return page;
  corrupt_page_slot_ = std::move(slot);
  return corrupt("page " + std::to_string(number) + " of edge.pages is damaged");
}

void PageStore::write(uint32_t number, std::string_view page) {
  ES_ASSERT(number >= 1 && page.size() == page_bytes());
  // SQLite skips new pages that it has freed again, but each page needs a sealed slot.
  while (page_count() + 1 < number) write(page_count() + 1, std::string(page_bytes(), '\0'));
  summary_.page_count = std::max(page_count(), number);

  page.remove_suffix(reserved_bytes());
  const auto [dirty, is_first] = dirty_pages_.try_emplace(number, usable_bytes(), '\0');
  wire::Writer change;
  change.varint(uint64_t{number} << 1 | (is_first ? 1 : 0));
  const size_t delta = change.begin_run();
  write_delta(dirty->second, page, change);
  change.end_run(delta);
  uncommitted_ += change.bytes();
  dirty->second = page;
}

void PageStore::truncate(uint32_t count) {
  ES_ASSERT(count <= page_count());
  summary_.page_count = count;
  dirty_pages_.erase(dirty_pages_.upper_bound(count), dirty_pages_.end());
}

// The page slots stay valid until the checkpoint after the next commit, so this is atomic, too.
void PageStore::clear() {
  ES_ASSERT(dirty_pages_.empty() && uncommitted_.empty());
  summary_.page_count = 0;
  summary_.page_bytes = geometry_.page_bytes();
}

Status PageStore::commit(std::string metadata) {
  ES_ASSERT(is_writable() && metadata.size() <= kMaxMetadataBytes);
  summary_.metadata = std::move(metadata);
  summary_.wear = disk_.wear();
  wire::Writer summary;
  const size_t run = summary.begin_run();
  summary.raw(wire::encode(summary_));
  summary.end_run(run);
  uncommitted_.insert(0, summary.bytes());
  return log_.append(*epoch_, std::exchange(uncommitted_, {}));
}

bool PageStore::wants_checkpoint() const {
  return log_.is_full() || dirty_pages_.size() * page_bytes() >= geometry_.max_dirty_bytes;
}

Status PageStore::write_page_slots(Epoch& epoch) {
  if (dirty_pages_.empty()) return {};
  const std::string zeros(usable_bytes(), '\0');
  for (const auto& [number, page] : dirty_pages_) {
    wire::Writer image;
    write_delta(zeros, page, image);
    ES_CHECK(
        disk_.write(kPagesFile, page_slot_offset(number),
                    epoch.seal_block(image.bytes(), page_associated_data(number), page_bytes())));
  }
  return disk_.sync(kPagesFile);
}

// Until the first superblock is durable, recovery replays the old epoch, which overwrites every
// page slot that this touches. After that, it needs nothing from the log.
Status PageStore::begin_epoch(bool is_last) {
  ES_ASSERT(uncommitted_.empty());
  epoch_.reset();
  Epoch epoch = Epoch::generate(data_key_);
  ES_CHECK(write_page_slots(epoch));
  uint64_t log_bytes = 0;
  if (!is_last) {
    ES_TRY(log_bytes, log_.reserve());
  }
  ++disk_.wear().checkpoints;
  summary_.wear = disk_.wear();
  const Superblock superblock{++generation_, summary_, geometry_.alignment_bytes, log_bytes, true};
  ES_CHECK(write_superblock(disk_, epoch, superblock, intact_superblock_));
  dirty_pages_.clear();
  if (is_last) return {};
  epoch_ = std::move(epoch);
  ES_CHECK(log_.restart());
  disk_.refill_reserve();
  return {};
}

}  // namespace es::store
