#include "platform/linux/mirrors/file_differ.h"

#include <fcntl.h>

#include <algorithm>

#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

// A round that has read this much pauses for half the time of each read that had to wait for the disk.
constexpr uint64_t kUnpacedReadBytes = 16 << 20;
constexpr Duration kMinDiskReadTime = milliseconds(2);

class FileDiffer {
 public:
  FileDiffer(DiffRound& round, const DiffedFile& file, Entry& entry)
      : round_(round), index_(round.index), file_(file), entry_(entry) {}

  Status run() {
    const uint64_t size = file_.size;
    if (size > kMaxFileBytes)
      return about_file(file_.path, {Errc::kLimit, "it is larger than 128 TiB"});
    if (round_.sink)
      changes_ =
          index_.tracker->examine(file_.descriptor, size, entry_, index_.files.layout_of(entry_));
    const bool is_tracked = changes_ && changes_->is_tracked;
    if (is_tracked && changes_->ranges.empty() && entry_.size == size) return {};
    if (is_tracked) posix_fadvise(file_.descriptor, 0, 0, POSIX_FADV_RANDOM);
    // A file that is read for a comparison must come from the card.
    if (!round_.sink || (file_.is_at_rest && !round_.is_last &&
                         (index_.comparison.has_ended || index_.comparison.cursor)))
      posix_fadvise(file_.descriptor, 0, 0, POSIX_FADV_DONTNEED);
    expects_no_change_ = file_.is_at_rest && !is_tracked;
    may_move_ = !round_.is_last && changes_.has_value();
    is_still_ = file_.is_trusted;
    std::vector<Extent> ranges = changes_ ? changes_->ranges : std::vector<Extent>{{0, size}};
    if (size < entry_.size) cut_tail(ranges);
    if (std::exchange(entry_.size, size) != size)
      ES_CHECK(emit({.kind = Record::kResize, .path = file_.path, .length = size}));
    for (const Extent range : ranges) ES_CHECK(diff_range(range));
    entry_.epoch = changes_ ? changes_->epoch : 0;
    index_.files.set_layout(entry_,
                            entry_.epoch == 0 ? Layout() : Layout{changes_->mappings, unsettled_});
    return {};
  }

 private:
  // The new last chunk is read whole, because its blocks or its summary may reach beyond the end.
  void cut_tail(std::vector<Extent>& ranges) {
    const uint64_t begin = file_.size / kChunkBytes * kChunkBytes;
    index_.files.erase_blocks(entry_, (file_.size + kChunkBytes - 1) / kChunkBytes);
    std::erase_if(ranges, [&](const Extent& one) { return one.begin >= begin; });
    if (!ranges.empty()) ranges.back().end = std::min(ranges.back().end, begin);
    ranges.push_back({begin, file_.size});
  }

  bool has_same_change_time() const {
    struct stat info{};
    return fstat(file_.descriptor, &info) == 0 && to_wall_time(info.st_ctim) == entry_.changed_at;
  }

  // A write sets the ctime before it changes the data. In the copy, it sets the time, and drops the
  // capabilities.
  Status emit(Record record) {
    entry_.attributes = {};
    record.is_unexplained = expects_no_change_ && has_same_change_time();
    return round_.emit(std::move(record));
  }

  // Like next_extent(), from `from` on.
  Result<Extent> next_data(uint64_t from) {
    if (from < data_from_ || from >= data_.end) {
      const Result<Extent> data =
          changes_ ? next_mapped(from) : next_extent(file_.descriptor, from, file_.size);
      if (!data.ok()) return about_file(file_.path, data.error());
      data_ = *data;
      data_from_ = from;
    }
    return Extent{std::max(data_.begin, from), data_.end};
  }

  Extent next_mapped(uint64_t from) const {
    const std::vector<Mapping>& all = changes_->mappings;
    auto next = std::ranges::partition_point(
        all, [&](const Mapping& one) { return one.range.end <= from; });
    if (next == all.end()) return {file_.size, file_.size};
    Extent data = next->range;
    // Blocks must not be cut where only the place changes.
    for (++next; next != all.end() && next->range.begin == data.end; ++next)
      data.end = next->range.end;
    return data;
  }

  // Skips the chunks that neither the file nor its copy has.
  Status diff_range(Extent range) {
    for (uint64_t at = range.begin; at < range.end;) {
      ES_TRY(const Extent data, next_data(at));
      old_ = index_.files.blocks_from(entry_, at / kChunkBytes);
      const uint64_t chunk =
          std::min(data.begin / kChunkBytes, old_.empty() ? UINT64_MAX : old_.front().chunk());
      if (!old_.empty() && old_.front().chunk() != chunk) old_.clear();
      const Extent part{std::max(at, chunk * kChunkBytes),
                        std::min(range.end, (chunk + 1) * kChunkBytes)};
      if (part.begin >= part.end) break;
      ES_CHECK(diff_chunk(chunk, part));
      at = part.end;
    }
    return {};
  }

  // Pre: old_ has the blocks of the chunk, and nothing of it has changed outside `part`.
  Status diff_chunk(uint64_t chunk, Extent part) {
    if (!old_.empty() && old_.front().is_summary()) {
      Expansion expansion = expand(file_.descriptor, index_.key, old_.front());
      old_ = std::move(expansion.blocks);
      if (!expansion.is_intact)
        part = {chunk * kChunkBytes, std::min(file_.size, (chunk + 1) * kChunkBytes)};
    }
    blocks_.clear();
    next_old_ = 0;
    position_ = 0;
    keep_blocks(part.begin);
    while (position_ < part.end) {
      ES_TRY(const Extent data, next_data(position_));
      ES_CHECK(skip_hole(std::min(data.begin, part.end)));
      for (const uint64_t end = std::min(data.end, part.end); position_ < end;)
        ES_CHECK(read_data(end));
    }
    keep_blocks(file_.size);
    if (blocks_ == old_) return {};
    if (old_.empty())
      index_.files.add_blocks(entry_, blocks_);
    else
      index_.files.set_blocks(entry_, chunk, blocks_);
    return {};
  }

  // Returns the first block of the copy that ends after the position.
  const Block* old_block() {
    while (next_old_ < old_.size() && old_[next_old_].end() <= position_) ++next_old_;
    return next_old_ < old_.size() ? &old_[next_old_] : nullptr;
  }

  // Pre: nothing has changed between the position and `end`.
  void keep_blocks(uint64_t end) {
    for (const Block* old = old_block(); old != nullptr && old->end() <= end; old = old_block()) {
      blocks_.push_back(*old);
      position_ = old->end();
    }
    position_ = end;
  }

  ssize_t read_into(char* to, Extent range) const {
    return pread(file_.descriptor, to, static_cast<size_t>(range.end - range.begin),
                 static_cast<off_t>(range.begin));
  }

  // fallocate(2) can shift the blocks away for just the time of a read. It sets the ctime, which saves
  // the second read for a file that is still.
  bool has_read_in_place(Extent range, std::string_view bytes, bool was_in_place) {
    if (is_still_) return is_still_ = has_same_change_time();
    char* const again = round_.buffer.data() + kMaxWriteBytes;
    return was_in_place && is_in_place(file_.descriptor, range, changes_->mappings) &&
           read_into(again, range) == std::ssize(bytes) &&
           bytes == std::string_view(again, bytes.size());
  }

  Status read_data(uint64_t end) {
    ES_CHECK(round_.check_time());
    const Extent range{position_,
                       std::min(end, position_ + kMaxWriteBytes - position_ % kBlockBytes)};
    std::string& buffer = round_.buffer;
    buffer.resize(2 * kMaxWriteBytes);
    const bool was_in_place =
        may_move_ && !is_still_ && is_in_place(file_.descriptor, range, changes_->mappings);
    const Instant begun = os::steady_now();
    const ssize_t got = read_into(buffer.data(), range);
    // What a mirror cannot read gets hashes that match nothing, so the owner sends it again.
    if (got < 0 && errno == EIO && !round_.sink) {
      const auto wanted = static_cast<size_t>(range.end - range.begin);
      for (size_t i = 0; i < wanted; ++i) buffer[i] = index_.key[i % index_.key.size()];
      index_.unreadable = file_.path;
      return compare({buffer.data(), wanted});
    }
    if (got < 0) return about_file(file_.path, os::os_error("cannot read it"));
    if (got == 0) {
      note_unsettled({position_, end});
      round_.result.is_whole = false;
      return skip_hole(end);
    }
    const Duration taken = os::steady_now() - begun;
    const std::string_view bytes(buffer.data(), static_cast<size_t>(got));
    if (may_move_ && !has_read_in_place(range, bytes, was_in_place)) note_unsettled(range);
    round_.read_bytes += bytes.size();
    if (round_.read_bytes > kUnpacedReadBytes && !round_.is_last && taken >= kMinDiskReadTime) {
      round_.result.paused = round_.result.paused + taken / 2;
      ES_CHECK(round_.cancellation.sleep(taken / 2));
    }
    return compare(bytes);
  }

  void note_unsettled(Extent range) {
    if (unsettled_.empty() || unsettled_.back().end != range.begin) unsettled_.push_back(range);
    unsettled_.back().end = range.end;
  }

  Status skip_hole(uint64_t end) {
    const Block* const old = old_block();
    const uint64_t begin = std::exchange(position_, end);
    if (begin == end || old == nullptr || old->offset() >= end) return {};
    return emit(
        {.kind = Record::kPunchHole, .path = file_.path, .offset = begin, .length = end - begin});
  }

  // Adjacent blocks that have changed become one write.
  Status compare(std::string_view bytes) {
    const uint64_t offset = position_;
    size_t changed_from = 0;
    const auto write_until = [&](size_t end) -> Status {
      if (end == changed_from || !round_.sink) return {};
      return emit({.kind = Record::kWrite,
                   .path = file_.path,
                   .offset = offset + changed_from,
                   .length = end - changed_from,
                   .data = std::string(bytes.substr(changed_from, end - changed_from))});
    };
    for (size_t at = 0; at < bytes.size();) {
      const std::string_view part = bytes.substr(at, kBlockBytes - position_ % kBlockBytes);
      const Block block = Block::at(position_, part.size(), crypto::keyed_hash(index_.key, part));
      if (const Block* const old = old_block(); old != nullptr && *old == block) {
        ES_CHECK(write_until(at));
        changed_from = at + part.size();
      }
      blocks_.push_back(block);
      position_ += part.size();
      at += part.size();
    }
    return write_until(bytes.size());
  }

  DiffRound& round_;
  TreeIndex& index_;
  const DiffedFile& file_;
  Entry& entry_;
  std::optional<ChangeTracker::Changes> changes_;  // not set: lseek(2) finds the data
  bool expects_no_change_ = false;
  bool may_move_ = false;
  bool is_still_ = false;  // it is trusted, and has kept its ctime so far
  std::vector<Extent> unsettled_;
  Extent data_;  // the first one from `data_from_` on
  uint64_t data_from_ = 0;
  // Of the current chunk.
  Blocks old_;
  size_t next_old_ = 0;
  Blocks blocks_;
  uint64_t position_ = 0;
};

}  // namespace

// A change must not rest on an index that has lost a page.
Status DiffRound::emit(Record record) {
  ES_CHECK(index.spill->status());
  result.has_changes = true;
  index.generation.clear();
  return sink ? sink(std::move(record)) : Status();
}

Status DiffRound::check_time() const {
  if (deadline != kNever && os::steady_now() > deadline)
    return Error{Errc::kTimeout, "the round took too long"};
  return cancellation.check();
}

Status update_content(DiffRound& round, const DiffedFile& file, Entry& entry) {
  return FileDiffer(round, file, entry).run();
}

}  // namespace es::mirrors
