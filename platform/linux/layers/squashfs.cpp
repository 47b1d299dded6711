#include "platform/linux/layers/squashfs.h"

#include <sys/stat.h>
#include <zstd.h>

#include <algorithm>
#include <bit>
#include <cinttypes>
#include <cstdio>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace es::layers {

namespace {

// Only this strategy is linked (archive.cmake), and a board's card is not faster than it.
constexpr int kPackCompressionLevel = 1;

constexpr size_t kMetadataBlockBytes = 8 << 10;
constexpr uint16_t kUncompressedMetadata = 0x8000;
constexpr uint32_t kUncompressedData = 1 << 24;
constexpr uint32_t kNoIndex = UINT32_MAX;  // of a fragment, or of attributes
constexpr uint64_t kNoTable = UINT64_MAX;
constexpr size_t kMaxIds = UINT16_MAX;
constexpr size_t kMaxEntriesPerHeader = 256;

// The basic types, which directory entries have. All inodes are of the extended ones.
enum InodeType : uint16_t {
  kDirectoryType = 1,
  kFileType,
  kSymlinkType,
  kBlockDeviceType,
  kCharacterDeviceType,
  kFifoType
};
constexpr uint16_t kExtendedTypeOffset = 7;

InodeType inode_type_of(uint32_t mode) {
  if (S_ISDIR(mode)) return kDirectoryType;
  if (S_ISREG(mode)) return kFileType;
  if (S_ISLNK(mode)) return kSymlinkType;
  if (S_ISBLK(mode)) return kBlockDeviceType;
  return S_ISCHR(mode) ? kCharacterDeviceType : kFifoType;
}

// Returns the lowest kBytes bytes of the number, little-endian.
template <size_t kBytes>
std::string little_endian(uint64_t number) {
  std::string bytes;
  for (size_t i = 0; i < kBytes; ++i) bytes += static_cast<char>(number >> (8 * i));
  return bytes;
}
constexpr auto le16 = little_endian<2>;
constexpr auto le32 = little_endian<4>;
constexpr auto le64 = little_endian<8>;

// Objects sort by their numbers.
std::string object_name(uint32_t object) { return pack_name(object); }

std::string size_word_of(const Extent& extent) {
  const bool is_raw = extent.stored_bytes != 0 && !extent.is_compressed;
  return le32(extent.stored_bytes | (is_raw ? kUncompressedData : 0));
}

// Bytes that lie in the memory of a tree.
struct Pieces {
  std::vector<std::string_view> all;
  uint64_t size_bytes = 0;

  void add(std::string_view kept) {
    all.push_back(kept);
    size_bytes += kept.size();
  }
};

// A table of records, which may cross the borders of its compressed blocks.
class MetadataTable {
 public:
  MetadataTable(BlockCompressor& compressor, ScratchMemory& memory)
      : compressor_(&compressor), memory_(&memory) {}

  // Returns the reference to the next record: the position of its block, and 16 bits of offset.
  uint64_t reference() const { return blocks_.size_bytes << 16 | open_.size(); }
  void add(std::string_view record) {
    while (!record.empty()) {
      const std::string_view part = record.substr(0, kMetadataBlockBytes - open_.size());
      open_ += part;
      record.remove_prefix(part.size());
      if (open_.size() == kMetadataBlockBytes) close_block();
    }
  }

  // Appends the table to `tables`, which begin at `base` in the file. Returns its position.
  uint64_t write(Pieces& tables, uint64_t base) {
    if (!open_.empty()) close_block();
    const uint64_t position = base + tables.size_bytes;
    for (const std::string_view block : blocks_.all) tables.add(block);
    return position;
  }
  // Also appends `header` and the positions of the blocks. Returns the position of the header.
  uint64_t write_with_index(Pieces& tables, uint64_t base, std::string header = {}) {
    uint64_t position = write(tables, base);
    for (const std::string_view block : blocks_.all)
      header += le64(std::exchange(position, position + block.size()));
    tables.add(memory_->copy(header));
    return position;
  }

 private:
  void close_block() {
    const std::string_view frame = compressor_->compress(open_);
    std::string block = le16(frame.empty() ? open_.size() | kUncompressedMetadata : frame.size());
    block += frame.empty() ? open_ : frame;
    if (memory_->status().ok()) blocks_.add(memory_->copy(block));  // The caller checks that.
    open_.clear();
  }

  BlockCompressor* compressor_;
  ScratchMemory* memory_;
  Pieces blocks_;
  std::string open_;
};

class TableWriter {
 public:
  TableWriter(const LayerTree& tree, const ExtentTable& extents, PackId pack)
      : tree_(tree), extents_(extents), pack_(pack), name_counts_(tree.count_names()) {}

  SquashfsTables write(uint64_t position);

 private:
  using Inode = LayerTree::Inode;
  // The inode whose attributes something has; nothing for one that is not in the tree.
  using Source = std::optional<LayerTree::InodeId>;
  using Xattrs = std::vector<std::pair<std::string_view, std::string>>;
  struct Written {
    uint64_t reference = 0;
    uint32_t number = 0;
    InodeType type = kDirectoryType;
  };
  using Entry = std::pair<std::string_view, Written>;
  using Entries = ScratchVector<Entry>;  // ordered by name

  Written write_tree(LayerTree::InodeId id, uint32_t parent);
  Written write_objects(uint32_t parent);
  Written write_directory(const Inode& inode, uint32_t number, uint32_t parent,
                          std::span<const Entry> entries, Source source = {});
  Written write_file(const Inode& inode, uint32_t links, Source source);
  Written write_inode(const Inode& inode, uint32_t number, const std::string& body);
  uint32_t add_xattrs(Source source, const Xattrs& more = {});
  uint32_t fragment_of(const Extent& extent);
  size_t index_of_id(uint32_t id);
  uint32_t next_number() { return ++inode_count_; }

  const LayerTree& tree_;
  const ExtentTable& extents_;
  const PackId pack_;
  const ScratchVector<uint32_t>& name_counts_;
  ScratchMemory& memory_ = tree_.memory();
  BlockCompressor compressor_;
  MetadataTable inodes_{compressor_, memory_};
  MetadataTable directories_{compressor_, memory_};
  MetadataTable fragments_{compressor_, memory_};
  MetadataTable ids_{compressor_, memory_};
  MetadataTable xattrs_{compressor_, memory_};
  MetadataTable xattr_ids_{compressor_, memory_};
  using HardLinks = ScratchMap<LayerTree::InodeId, Written>;
  using Indexes = ScratchMap<uint64_t, uint32_t>;
  HardLinks& hard_links_ = make_in<HardLinks>(memory_);
  Indexes& fragment_indexes_ = make_in<Indexes>(memory_);  // by position
  Indexes& id_indexes_ = make_in<Indexes>(memory_);
  uint32_t inode_count_ = 0;
  uint32_t xattr_count_ = 0;
  bool is_exact_ = true;
};

size_t TableWriter::index_of_id(uint32_t id) {
  if (const auto found = id_indexes_.find(id); found != id_indexes_.end()) return found->second;
  if (id_indexes_.size() == kMaxIds) {
    is_exact_ = false;
    return 0;
  }
  ids_.add(le32(id));
  return id_indexes_.emplace(id, static_cast<uint32_t>(id_indexes_.size())).first->second;
}

uint32_t TableWriter::fragment_of(const Extent& extent) {
  const auto [found, is_new] = fragment_indexes_.try_emplace(
      extent.position, static_cast<uint32_t>(fragment_indexes_.size()));
  if (is_new) fragments_.add(le64(extent.position) + size_word_of(extent) + le32(0));
  return found->second;
}

uint32_t TableWriter::add_xattrs(Source source, const Xattrs& more) {
  constexpr std::string_view kPrefixes[] = {"user.", "trusted.", "security."};  // by their codes
  const uint64_t reference = xattrs_.reference();
  size_t count = 0;
  size_t bytes = 0;
  const auto add = [&](std::string_view key, std::string_view value) {
    ScratchMemory::note_access();
    const auto* prefix = std::ranges::find(kPrefixes, key.substr(0, key.find('.') + 1));
    if (prefix == std::end(kPrefixes)) {
      is_exact_ = false;
      return;
    }
    const std::string name(key.substr(prefix->size()));
    xattrs_.add(le16(static_cast<size_t>(prefix - kPrefixes)) + le16(name.size()) + name +
                le32(value.size()));
    xattrs_.add(value);
    ++count;
    bytes += key.size() + 1 + value.size();
  };
  if (source) {
    for (const auto& [key, value] : tree_.xattrs(*source)) add(key.second, value);
  }
  for (const auto& [key, value] : more) add(key, value);
  if (count == 0) return kNoIndex;
  xattr_ids_.add(le64(reference) + le32(count) + le32(bytes));
  return xattr_count_++;
}

TableWriter::Written TableWriter::write_inode(const Inode& inode, uint32_t number,
                                              const std::string& body) {
  const Written written{inodes_.reference(), number, inode_type_of(inode.mode)};
  const size_t uid = index_of_id(inode.uid);
  const size_t gid = index_of_id(inode.gid);
  const uint64_t time =
      std::min<uint64_t>(static_cast<uint64_t>(inode.modified.tv_sec), UINT32_MAX);
  inodes_.add(le16(written.type + kExtendedTypeOffset) + le16(inode.mode & 07777) + le16(uid) +
              le16(gid) + le32(time) + le32(number) + body);
  return written;
}

// A stub consists of holes. overlayfs takes its attributes, and the content of the object.
TableWriter::Written TableWriter::write_file(const Inode& inode, uint32_t links, Source source) {
  const Extent first = inode.size == 0 ? Extent{.pack = pack_} : extents_.get(inode.first_extent);
  const bool is_stub = first.pack != pack_;
  const bool is_in_fragment = !is_stub && inode.size > 0 && inode.size < kPackBlockBytes;
  Xattrs xattrs;
  if (is_stub) {
    xattrs.emplace_back("trusted.overlay.metacopy", "");
    xattrs.emplace_back("trusted.overlay.redirect", "/" + std::string(kObjectsDirectory) + "/" +
                                                        pack_name(first.pack) + "/" +
                                                        object_name(first.object));
  }
  std::string sizes;
  for (uint32_t i = 0; !is_in_fragment && i < count_extents(inode.size); ++i)
    sizes += size_word_of(is_stub ? Extent() : extents_.get(inode.first_extent + i));
  // No bytes are declared as sparse, because `tar --sparse` takes a file without blocks for a hole.
  const uint32_t fragment = is_in_fragment ? fragment_of(first) : kNoIndex;
  const std::string body = le64(is_stub || is_in_fragment ? 0 : first.position) + le64(inode.size) +
                           le64(0) + le32(links) + le32(fragment) +
                           le32(is_in_fragment ? first.offset : 0) +
                           le32(add_xattrs(source, xattrs));
  return write_inode(inode, next_number(), body + sizes);
}

// The entries after a header have their inodes in one block, and numbers that are close. The index
// names a header in each block of the listing, so that a lookup decompresses only that one.
TableWriter::Written TableWriter::write_directory(const Inode& inode, uint32_t number,
                                                  uint32_t parent, std::span<const Entry> entries,
                                                  Source source) {
  const uint64_t start = directories_.reference();
  uint64_t indexed_block = start >> 16;
  std::string index;
  size_t index_count = 0;
  size_t listed_bytes = 0;
  size_t subdirectories = 0;
  for (auto entry = entries.begin(); entry != entries.end();) {
    const Written& base = entry->second;
    if (const uint64_t block = directories_.reference() >> 16; block != indexed_block) {
      indexed_block = block;
      index += le32(listed_bytes) + le32(block) + le32(entry->first.size() - 1);
      index += entry->first;
      ++index_count;
    }
    std::string run;
    size_t count = 0;
    for (; entry != entries.end() && count < kMaxEntriesPerHeader; ++entry, ++count) {
      const auto& [name, child] = *entry;
      const int64_t distance = int64_t{child.number} - base.number;
      if (child.reference >> 16 != base.reference >> 16 || std::abs(distance) > INT16_MAX) break;
      run += le16(child.reference) + le16(static_cast<uint64_t>(distance)) + le16(child.type) +
             le16(name.size() - 1);
      run += name;
      subdirectories += child.type == kDirectoryType ? 1 : 0;
      ScratchMemory::note_access();
    }
    run.insert(0, le32(count - 1) + le32(base.reference >> 16) + le32(base.number));
    directories_.add(run);
    listed_bytes += run.size();
  }
  // The link count and the size include "." and "..".
  return write_inode(inode, number,
                     le32(subdirectories + 2) + le32(listed_bytes + 3) + le32(start >> 16) +
                         le32(parent) + le16(index_count) + le16(start) + le32(add_xattrs(source)) +
                         index);
}

// LayerTree bounds the depth.
TableWriter::Written TableWriter::write_tree(LayerTree::InodeId id, uint32_t parent) {
  if (const auto found = hard_links_.find(id); found != hard_links_.end()) return found->second;
  const Inode& inode = tree_.inode(id);
  if (S_ISDIR(inode.mode)) {
    const uint32_t number = next_number();
    size_t count = 0;
    for ([[maybe_unused]] const auto& child : tree_.children(id)) {
      ScratchMemory::note_access();
      ++count;
    }
    Entries entries(memory_);
    entries.reserve(count);
    for (const auto& [key, child] : tree_.children(id))
      entries.emplace_back(key.second, write_tree(child, number));
    return write_directory(inode, number, parent, entries, id);
  }
  const uint32_t links = name_counts_[id];
  Written written;
  if (S_ISREG(inode.mode)) {
    written = write_file(inode, links, id);
  } else {
    std::string body = le32(links);
    if (S_ISLNK(inode.mode))
      body += le32(tree_.link_target(id).size()).append(tree_.link_target(id));
    if (S_ISBLK(inode.mode) || S_ISCHR(inode.mode))  // as new_encode_dev() of Linux
      body += le32((inode.device_minor & 0xff) | inode.device_major << 8 |
                   (inode.device_minor & ~0xffu) << 12);
    written = write_inode(inode, next_number(), body + le32(add_xattrs(id)));
  }
  if (links > 1) hard_links_[id] = written;
  return written;
}

// Each content has a second inode, in kObjectsDirectory/PACK, for the stubs of later layers. It has
// no attributes, and exists also if a later entry of the archive has replaced its file.
TableWriter::Written TableWriter::write_objects(uint32_t parent) {
  const Inode directory{.mode = S_IFDIR | 0755};
  const uint32_t layer = next_number();
  const uint32_t all_packs = next_number();
  const uint32_t this_pack = next_number();
  Entries objects(memory_);
  objects.reserve(std::min<size_t>(extents_.size(), name_counts_.size()));
  for (uint32_t number = 0, count = extents_.size(); number < count; ++number) {
    const Extent extent = extents_.get(number);
    if (extent.file_bytes == 0 || extent.pack != pack_) continue;
    const Inode object{.mode = S_IFREG | 0400, .first_extent = number, .size = extent.file_bytes};
    objects.emplace_back(memory_.copy(object_name(number)), write_file(object, 1, {}));
  }
  const Entry pack{memory_.copy(pack_name(pack_)),
                   write_directory(directory, this_pack, all_packs, objects)};
  const Entry packs{kObjectsDirectory, write_directory(directory, all_packs, layer, {&pack, 1})};
  return write_directory(directory, layer, parent, {&packs, 1});
}

SquashfsTables TableWriter::write(uint64_t position) {
  constexpr uint32_t kMagic = 0x73717368;
  constexpr uint16_t kZstd = 6;
  constexpr size_t kDeviceBlockBytes = 4 << 10;
  const uint32_t root_number = next_number();
  const Entry layers[] = {{kObjectsLayer, write_objects(root_number)},
                          {kTreeLayer, write_tree(LayerTree::kRoot, root_number)}};
  const Written root =
      write_directory({.mode = S_IFDIR | 0700}, root_number, inode_count_ + 1, layers);

  // The kernel checks that the tables have this order.
  Pieces tables;
  const uint64_t inodes_at = inodes_.write(tables, position);
  const uint64_t directories_at = directories_.write(tables, position);
  const uint64_t fragments_at = fragments_.write_with_index(tables, position);
  const uint64_t ids_at = ids_.write_with_index(tables, position);
  // Without this table, listxattr(2) fails for every file. So it gets an entry that no inode uses.
  if (xattr_count_ == 0) add_xattrs({}, {{"trusted.unused", ""}});
  const std::string header = le64(xattrs_.write(tables, position)) + le32(xattr_count_) + le32(0);
  const uint64_t xattrs_at = xattr_ids_.write_with_index(tables, position, header);
  const uint64_t end = position + tables.size_bytes;
  tables.add(memory_.copy(std::string(static_cast<size_t>(-end % kDeviceBlockBytes), '\0')));
  // It has no time, no flags, the version 4.0, and no table for exports.
  std::string superblock = le32(kMagic) + le32(inode_count_) + le32(0) + le32(kPackBlockBytes) +
                           le32(fragment_indexes_.size()) + le16(kZstd) +
                           le16(std::countr_zero(kPackBlockBytes)) + le16(0) +
                           le16(id_indexes_.size()) + le16(4) + le16(0) + le64(root.reference) +
                           le64(end) + le64(ids_at) + le64(xattrs_at) + le64(inodes_at) +
                           le64(directories_at) + le64(fragments_at) + le64(kNoTable);
  ES_ASSERT(superblock.size() == kSuperblockBytes);
  return {std::move(superblock), std::move(tables.all), is_exact_};
}

}  // namespace

void BlockCompressor::FreeContext::operator()(ZSTD_CCtx_s* context) const {
  ZSTD_freeCCtx(context);
}

BlockCompressor::BlockCompressor() : context_(ZSTD_createCCtx()) {
  ES_ASSERT(context_ != nullptr);
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kPackCompressionLevel);
  // Linux 7.3 fails to read a full block whose checksum crosses the border of a page, although the
  // frame is valid (tests/upstream/squashfs-zstd-checksum.sh).
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 0);
}

std::string_view BlockCompressor::compress(std::string_view block) {
  frame_.resize(std::max(frame_.size(), ZSTD_compressBound(block.size())));
  const size_t size =
      ZSTD_compress2(context_.get(), frame_.data(), frame_.size(), block.data(), block.size());
  ES_ASSERT(!ZSTD_isError(size));
  return {frame_.data(), size < block.size() ? size : 0};
}

SquashfsTables make_squashfs_tables(const LayerTree& tree, const ExtentTable& extents, PackId pack,
                                    uint64_t position) {
  return TableWriter(tree, extents, pack).write(position);
}

}  // namespace es::layers
