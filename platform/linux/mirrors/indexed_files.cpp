#include "platform/linux/mirrors/indexed_files.h"

#include <algorithm>

#include "core/base/big_endian.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

namespace {

constexpr uint64_t kLayoutChunk = UINT32_MAX - 1;
static_assert(kMaxFileBytes / kChunkBytes < kLayoutChunk);

std::string content_key(const Entry& entry, uint64_t chunk) {
  std::string key;
  append_big_endian(entry.content, 8, key);
  append_big_endian(chunk, 4, key);
  return key;
}

void toggle_hash(HashSum& sum, std::string_view bytes) {
  std::ranges::transform(sum, crypto::sha256(bytes), sum.begin(), std::bit_xor<uint8_t>());
}

bool is_listed_link(const Entry& entry) { return entry.is_linked && entry.inode.number != 0; }

bool is_listed_untrusted(const Entry& entry) {
  return !entry.is_trusted && entry.type != kHardLink && entry.inode.number != 0 &&
         entry.changed_at != WallTime();
}

}  // namespace

void IndexedFiles::add_to_sum(const std::string& path, const Entry& entry) {
  toggle_hash(*sum_, bytes_of(entry.type) + bytes_of(entry.size) + bytes_of(entry.attributes) +
                         bytes_of(entry.content_sum) + path + '\0' + entry.target);
}

HashSum IndexedFiles::sum() {
  if (sum_) return *sum_;
  sum_.emplace();
  for (const auto& [path, entry] : entries_.rows()) add_to_sum(path, entry);
  return *sum_;
}

void IndexedFiles::account(const std::string& path, const Entry& entry, bool is_added) {
  const auto list = [&](PagedTexts& keys, const std::string& key) {
    return is_added ? keys.put(key) : keys.erase(KeyRange::only(key));
  };
  if (is_listed_link(entry)) list(links_, entry.inode.key() + path);
  if (is_listed_untrusted(entry)) list(untrusted_, path);
  data_bytes_ = is_added ? data_bytes_ + entry.size : data_bytes_ - entry.size;
  if (entry.is_assumed) assumed_count_ = is_added ? assumed_count_ + 1 : assumed_count_ - 1;
  if (sum_) add_to_sum(path, entry);
}

void IndexedFiles::put(const std::string& path, const Entry& entry) {
  if (const std::optional<Entry> old = find(path)) {
    if (old->to_row() == entry.to_row()) return;
    account(path, *old, false);
  }
  account(path, entry, true);
  latest_change_ = std::max(latest_change_, entry.changed_at);
  entries_.put(path, entry);
}

void IndexedFiles::take_out(const std::string& path) {
  if (const std::optional<Entry> old = find(path)) account(path, *old, false);
  entries_.erase(KeyRange::only(path));
}

void IndexedFiles::remove(const std::string& path) {
  for (const KeyRange& range : {KeyRange::only(path), KeyRange::below(path)}) {
    for (auto [below, entry] : entries_.rows(range)) {
      account(below, entry, false);
      erase_blocks(entry, 0);
      set_layout(entry, {});
    }
    entries_.erase(range);
    unlisted.erase(range);
  }
}

Blocks IndexedFiles::blocks_from(const Entry& entry, uint64_t chunk) const {
  if (entry.content == 0) return {};
  const auto row = content_.rows({content_key(entry, chunk), content_key(entry, kLayoutChunk)});
  return row ? blocks_in(row->second) : Blocks();
}

void IndexedFiles::set_blocks(Entry& entry, uint64_t chunk, const Blocks& blocks) {
  if (entry.content == 0) entry.content = ++last_content_;
  const std::string key = content_key(entry, chunk);
  const Blocks old = blocks_in(content_.find(key).value_or(""));
  for (const Blocks* side : {&old, &blocks}) {
    if (!side->empty())
      toggle_hash(entry.content_sum, bytes_of(chunk) + bytes_of(hash_of_chunk(key_, *side)));
  }
  block_hash_bytes_ =
      block_hash_bytes_ + blocks.size() * sizeof(Block) - old.size() * sizeof(Block);
  if (blocks.empty()) return content_.erase(KeyRange::only(key));
  content_.put(key, std::string(bytes_of_blocks(blocks)));
}

void IndexedFiles::add_blocks(Entry& entry, const Blocks& blocks) {
  const std::optional<Block> summary = block_hash_bytes_ > max_block_hash_bytes && blocks.size() > 1
                                           ? summary_of(key_, blocks)
                                           : std::nullopt;
  set_blocks(entry, blocks.front().chunk(), summary ? Blocks{*summary} : blocks);
}

void IndexedFiles::erase_blocks(Entry& entry, uint64_t first_chunk) {
  for (Blocks next; !(next = blocks_from(entry, first_chunk)).empty();)
    set_blocks(entry, next.front().chunk(), {});
}

void IndexedFiles::set_layout(Entry& entry, const Layout& layout) {
  const bool is_empty = layout.mappings.empty() && layout.unsettled.empty();
  if (is_empty && entry.content == 0) return;
  if (entry.content == 0) entry.content = ++last_content_;
  const std::string key = content_key(entry, kLayoutChunk);
  if (is_empty) return content_.erase(KeyRange::only(key));
  std::string row = bytes_of(layout.mappings.size());
  for (const Mapping& mapping : layout.mappings) row += bytes_of(mapping);
  for (const Extent& range : layout.unsettled) row += bytes_of(range);
  content_.put(key, row);
}

Layout IndexedFiles::layout_of(const Entry& entry) const {
  Layout layout;
  const std::optional<std::string> row =
      entry.epoch == 0 ? std::nullopt : content_.find(content_key(entry, kLayoutChunk));
  if (!row) return layout;
  std::string_view rest = *row;
  layout.mappings.resize(take_plain<size_t>(rest));
  for (Mapping& mapping : layout.mappings) mapping = take_plain<Mapping>(rest);
  while (!rest.empty()) layout.unsettled.push_back(take_plain<Extent>(rest));
  return layout;
}

std::vector<std::string> IndexedFiles::names_of(Inode inode) const {
  std::vector<std::string> names;
  const std::string prefix = inode.key();
  for (auto row = links_.rows({prefix}); row && row->first.starts_with(prefix); ++row)
    names.push_back(row->first.substr(prefix.size()));
  return names;
}

}  // namespace es::mirrors
