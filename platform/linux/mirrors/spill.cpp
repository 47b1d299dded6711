#include "platform/linux/mirrors/spill.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <ranges>

#include "platform/linux/layers/checksum.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

using RowSizes = std::array<uint32_t, 2>;  // of the key, and of the row

// A spill keeps this much whatever the others have, so that it can work.
constexpr size_t kMinCachedPageBytes = 1 << 20;
// On a disk that is full or read-only. That is when a volume must be moved or saved.
constexpr size_t kMaxUnspilledBytes = 64 << 20;
// For the same reason, a file of up to 256 MiB may take the last room of its disk.
constexpr uint32_t kUncheckedSlots = 8'192;

std::atomic<size_t> all_cached_page_bytes = 0;

RowSizes row_sizes_at(const char* row) {
  RowSizes sizes{};
  std::memcpy(sizes.data(), row, sizeof sizes);
  return sizes;
}

uint64_t checksum_of_page(const std::vector<char>& bytes) {
  layers::Checksum checksum;
  checksum.add({bytes.data(), bytes.size()});
  return checksum.value();
}

off_t offset_of_slot(uint32_t slot) { return off_t{slot} * static_cast<off_t>(kPageBytes); }

}  // namespace

Page::Page(std::shared_ptr<Spill> spill, std::string first_key)
    : spill_(std::move(spill)), first_key_(std::move(first_key)) {
  note_change();
}

Page::~Page() {
  spill_->count(*this, 0);
  spill_->free_slots(*this);
}

Page& Page::load() {
  if (cached_bytes_ == 0) spill_->read(*this);
  spill_->cached_.splice(spill_->cached_.end(), spill_->cached_, place_);
  return *this;
}

std::string_view Page::key(size_t row) const {
  const char* const begin = &bytes_[starts_[row]];
  return {begin + sizeof(RowSizes), row_sizes_at(begin)[0]};
}

std::string_view Page::value(size_t row) const {
  const std::string_view own_key = key(row);
  return {own_key.data() + own_key.size(), bytes_.data() + start(row + 1)};
}

size_t Page::lower_bound(std::string_view wanted) const {
  if (starts_.empty() || key(starts_.size() - 1) < wanted) return starts_.size();
  return *std::ranges::partition_point(std::views::iota(size_t{0}, starts_.size()),
                                       [&](size_t row) { return key(row) < wanted; });
}

void Page::insert(size_t row, std::string_view new_key, std::string_view new_value) {
  const RowSizes sizes{static_cast<uint32_t>(new_key.size()),
                       static_cast<uint32_t>(sizeof sizes + new_key.size() + new_value.size())};
  const size_t at = start(row);
  if (const size_t needed = bytes_.size() + sizes[1]; needed > bytes_.capacity())
    bytes_.reserve(std::max(needed, std::min(2 * needed, kPageBytes)));
  bytes_.insert(bytes_.begin() + static_cast<ptrdiff_t>(at), sizes[1], '\0');
  std::memcpy(&bytes_[at], sizes.data(), sizeof sizes);
  std::ranges::copy(new_value, std::ranges::copy(new_key, bytes_.data() + at + sizeof sizes).out);
  starts_.insert(starts_.begin() + static_cast<ptrdiff_t>(row), static_cast<uint32_t>(at));
  for (uint32_t& later : starts_ | std::views::drop(row + 1)) later += sizes[1];
  note_change();
}

void Page::erase(size_t begin, size_t end) {
  const auto size = static_cast<uint32_t>(start(end) - start(begin));
  const auto first = bytes_.begin() + static_cast<ptrdiff_t>(start(begin));
  bytes_.erase(first, first + static_cast<ptrdiff_t>(size));
  starts_.erase(starts_.begin() + static_cast<ptrdiff_t>(begin),
                starts_.begin() + static_cast<ptrdiff_t>(end));
  for (uint32_t& later : starts_ | std::views::drop(begin)) later -= size;
  note_change();
}

void Page::append(const Page& other, size_t begin) {
  const size_t before = bytes_.size();
  bytes_.reserve(before + other.bytes_.size() - other.start(begin));
  bytes_.insert(bytes_.end(), other.bytes_.begin() + static_cast<ptrdiff_t>(other.start(begin)),
                other.bytes_.end());
  index_rows(before);
  note_change();
}

void Page::index_rows(size_t from) {
  for (size_t at = from; at < bytes_.size(); at += row_sizes_at(&bytes_[at])[1])
    starts_.push_back(static_cast<uint32_t>(at));
}

void Page::note_change() {
  spill_->free_slots(*this);
  spill_->count(*this, sizeof(Page) + bytes_.capacity() + starts_.capacity() * sizeof(uint32_t));
}

void Spill::count(Page& page, size_t bytes) {
  const size_t before = std::exchange(page.cached_bytes_, bytes);
  if (before == bytes) return;
  if (before == 0) page.place_ = cached_.insert(cached_.end(), &page);
  if (bytes == 0) cached_.erase(page.place_);
  cached_bytes_ += bytes - before;
  all_cached_page_bytes += bytes - before;
}

void Spill::free_slots(Page& page) {
  unused_slots_.insert(unused_slots_.end(), page.slots_.begin(), page.slots_.end());
  page.slots_.clear();
}

void Spill::trim() {
  while (cached_bytes_ > kMinCachedPageBytes && all_cached_page_bytes > kMaxCachedPageBytes &&
         refusal_.ok()) {
    Page& page = *cached_.front();
    if (page.slots_.empty()) refusal_ = write(page);
    if (!refusal_.ok()) return free_slots(page);
    page.bytes_ = std::vector<char>();
    page.starts_ = std::vector<uint32_t>();
    count(page, 0);
  }
  if (!refusal_.ok() && cached_bytes_ > kMaxUnspilledBytes && status_.ok())
    status_ = prefixed("the list of its files needs room on a disk: ", refusal_.error());
}

// The file is not synced, so one that lives for seconds never reaches the card.
Status Spill::write(Page& page) {
  if (!file_) {
    ES_TRY(file_, os::create_unnamed_file(directory_));
  }
  page.stored_bytes_ = page.bytes_.size();
  page.checksum_ = checksum_of_page(page.bytes_);
  for (size_t at = 0; at < page.stored_bytes_; at += kPageBytes) {
    if (unused_slots_.empty() && slot_count_ >= kUncheckedSlots)
      ES_CHECK(os::check_room(os::disk_space(file_.get()), kPageBytes, 0));
    if (unused_slots_.empty()) unused_slots_.push_back(slot_count_++);
    page.slots_.push_back(unused_slots_.back());
    unused_slots_.pop_back();
    const size_t size = std::min(kPageBytes, page.stored_bytes_ - at);
    errno = ENOSPC;  // if the write is short
    if (pwrite(file_.get(), &page.bytes_[at], size, offset_of_slot(page.slots_.back())) !=
        static_cast<ssize_t>(size))
      return os::os_error("cannot write in " + directory_);
  }
  return {};
}

void Spill::read(Page& page) {
  page.bytes_.resize(page.stored_bytes_);
  bool is_whole = true;
  for (size_t at = 0; at < page.stored_bytes_; at += kPageBytes) {
    is_whole = is_whole &&
               pread(file_.get(), &page.bytes_[at], std::min(kPageBytes, page.stored_bytes_ - at),
                     offset_of_slot(page.slots_[at / kPageBytes])) > 0;
  }
  if (!is_whole || checksum_of_page(page.bytes_) != page.checksum_) {
    status_ = Error{Errc::kIo, "the disk of " + directory_ + " has lost the list of its files"};
    page.bytes_.clear();
  }
  page.index_rows(0);
  count(page, sizeof(Page) + page.bytes_.capacity() + page.starts_.capacity() * sizeof(uint32_t));
}

}  // namespace es::mirrors
