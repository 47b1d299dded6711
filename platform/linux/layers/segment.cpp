#include "platform/linux/layers/segment.h"

#ifdef ES_SYSTEM_LIBRARIES
#include <xxhash.h>
#else
#include <common/xxhash.h>  // zstd's own copy
#endif
#include <zstd.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

#include "core/base/big_endian.h"
#include "platform/linux/layers/chunk_index.h"

namespace es::layers {

namespace {

// The content of a frame: the bytes that are not omitted, an entry for each omitted chunk (the
// number of those bytes since the previous one, its size, its hash), the number of entries, and
// whether the segment is the last one.
constexpr size_t kOmissionBytes = 3 + 3 + kChunkHashBytes;
constexpr size_t kFrameTrailerBytes = 2 + 1;
static_assert(kOmissionBytes <= kMinFileChunkBytes, "omitting a chunk never enlarges the content");
constexpr size_t kMaxFrameContentBytes = kMaxSegmentBytes + kFrameTrailerBytes;
static_assert(ZSTD_COMPRESSBOUND(kMaxFrameContentBytes) <= kMaxFrameBytes);

// As small as gzip's default. The next level needs another strategy, which is not linked
// (archive.cmake). See docs/internals/design/images.md#deltas.
constexpr int kCompressionLevel = 2;

Error damaged_frame() { return invalid("a compressed part of the layer is damaged"); }

// Moves the bytes apart, so that the omitted chunks fit between them.
Status make_gaps(SparseSegment& sparse, std::string_view omissions) {
  std::string& bytes = sparse.segment.bytes;
  if (omissions.size() > kMaxSegmentChunks * kOmissionBytes) return damaged_frame();
  size_t kept_bytes = 0;
  size_t omitted_bytes = 0;
  for (size_t at = 0; at < omissions.size(); at += kOmissionBytes) {
    const auto size = static_cast<size_t>(read_big_endian(omissions.substr(at + 3, 3)));
    kept_bytes += static_cast<size_t>(read_big_endian(omissions.substr(at, 3)));
    omitted_bytes += size;
    if (size < kMinFileChunkBytes || size > kFileChunkBytes || kept_bytes > bytes.size() ||
        bytes.size() + omitted_bytes > kMaxSegmentBytes)
      return damaged_frame();
  }
  bytes.insert(0, omitted_bytes, '\0');
  char* to = bytes.data();
  const char* from = to + omitted_bytes;
  for (; !omissions.empty(); omissions.remove_prefix(kOmissionBytes)) {
    const auto gap = static_cast<size_t>(read_big_endian(omissions.substr(0, 3)));
    const auto size = static_cast<size_t>(read_big_endian(omissions.substr(3, 3)));
    std::memmove(to, from, gap);
    std::memset(to + gap, 0, size);
    sparse.segment.chunks.push_back(
        {static_cast<uint32_t>(to + gap - bytes.data()), static_cast<uint32_t>(size)});
    sparse.chunk_list += omissions.substr(6, kChunkHashBytes);
    from += gap;
    to += gap + size;
  }
  return {};
}

}  // namespace

uint64_t chunk_hash(std::string_view bytes) { return XXH64(bytes.data(), bytes.size(), 0); }

size_t chunk_header_bytes(std::string_view part) {
  constexpr std::string_view kPycMagicEndAndFlags("\r\n\0\0\0\0", 6);
  return part.size() >= kPycHeaderBytes + kMinFileChunkBytes &&
                 part.substr(2).starts_with(kPycMagicEndAndFlags)
             ? kPycHeaderBytes
             : 0;
}

void Segment::add_chunks(size_t offset, size_t end) {
  for (; offset + kMinFileChunkBytes <= end && chunks.size() < kMaxSegmentChunks;
       offset += kFileChunkBytes) {
    const std::string_view part =
        std::string_view(bytes.data(), end).substr(offset, kFileChunkBytes);
    const size_t header = chunk_header_bytes(part);
    chunks.push_back(
        {static_cast<uint32_t>(offset + header), static_cast<uint32_t>(part.size() - header)});
  }
}

std::string chunk_list(const Segment& segment) {
  std::string list;
  for (const Segment::Chunk& chunk : segment.chunks) {
    append_big_endian(chunk_hash({segment.bytes.data() + chunk.offset, chunk.size}),
                      kChunkHashBytes, list);
  }
  return list;
}

std::string KnownChunks::select(std::string_view list) const {
  std::string bitmap;
  for (size_t i = 0; i < std::min(list.size() / kChunkHashBytes, kMaxSegmentChunks); ++i) {
    if (!contains(read_big_endian(list.substr(i * kChunkHashBytes, kChunkHashBytes)))) continue;
    bitmap.resize(i / 8 + 1);
    bitmap.back() = static_cast<char>(bitmap.back() | 1 << i % 8);
  }
  return bitmap;
}

std::string zstd_compress(std::string_view bytes) {
  std::string frame(ZSTD_COMPRESSBOUND(bytes.size()), '\0');
  const size_t size =
      ZSTD_compress(frame.data(), frame.size(), bytes.data(), bytes.size(), kCompressionLevel);
  ES_ASSERT(!ZSTD_isError(size));
  frame.resize(size);
  return frame;
}

Result<std::string> zstd_decompress(std::string_view frame, size_t max_bytes) {
  // The codes for errors are above the limit, too.
  const auto content_bytes = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (content_bytes > max_bytes) return damaged_frame();
  std::string bytes;
  bytes.reserve(max_bytes);  // it can grow without a copy; unused pages take no memory
  bytes.resize(static_cast<size_t>(content_bytes));
  if (ZSTD_decompress(bytes.data(), bytes.size(), frame.data(), frame.size()) != bytes.size())
    return damaged_frame();
  return bytes;
}

std::string encode_frame(Segment segment, std::string_view omitted, std::string_view list) {
  std::string& bytes = segment.bytes;
  ES_ASSERT(bytes.size() <= kMaxSegmentBytes && segment.chunks.size() <= kMaxSegmentChunks);
  std::string trailer;
  size_t to = 0;
  size_t from = 0;
  for (size_t i = 0; i < std::min(segment.chunks.size(), omitted.size() * 8); ++i) {
    if ((omitted[i / 8] >> i % 8 & 1) == 0) continue;
    const Segment::Chunk& chunk = segment.chunks[i];
    const size_t gap = chunk.offset - from;
    append_big_endian(gap, 3, trailer);
    append_big_endian(chunk.size, 3, trailer);
    if (list.empty())
      append_big_endian(chunk_hash({&bytes[chunk.offset], chunk.size}), kChunkHashBytes, trailer);
    else
      trailer += list.substr(i * kChunkHashBytes, kChunkHashBytes);
    std::memmove(&bytes[to], &bytes[from], gap);
    to += gap;
    from = chunk.offset + chunk.size;
  }
  bytes.erase(to, from - to);
  append_big_endian(trailer.size() / kOmissionBytes, 2, trailer);
  append_big_endian(segment.is_last ? 1 : 0, 1, trailer);
  bytes += trailer;

  // Not initialized, so the pages that stay unused take no memory.
  const std::unique_ptr<char[]> frame(new char[kMaxFrameBytes]);
  const size_t size =
      ZSTD_compress(frame.get(), kMaxFrameBytes, bytes.data(), bytes.size(), kCompressionLevel);
  ES_ASSERT(!ZSTD_isError(size));
  std::string().swap(bytes);
  return {frame.get(), size};
}

Result<SparseSegment> decode_sparse_frame(std::string_view frame) {
  if (frame.size() > kMaxFrameBytes) return damaged_frame();
  SparseSegment sparse;
  Segment& segment = sparse.segment;
  std::string& bytes = segment.bytes;
  ES_TRY(bytes, zstd_decompress(frame, kMaxFrameContentBytes));
  if (bytes.size() < kFrameTrailerBytes) return damaged_frame();

  const size_t end = bytes.size() - kFrameTrailerBytes;
  const size_t omission_bytes =
      static_cast<size_t>(read_big_endian({&bytes[end], 2})) * kOmissionBytes;
  if (omission_bytes > end || (bytes.back() & ~1) != 0) return damaged_frame();
  segment.is_last = bytes.back() == 1;
  const std::string omissions = bytes.substr(end - omission_bytes, omission_bytes);
  bytes.resize(end - omission_bytes);
  ES_CHECK(make_gaps(sparse, omissions));
  // Otherwise, a sender could keep the receiver busy with empty segments for ever.
  if (!segment.is_last && bytes.size() < kSegmentBytes - kFileChunkBytes) return damaged_frame();
  return sparse;
}

Result<Segment> decode_frame(std::string_view frame, ChunkReader* chunks) {
  ES_TRY(SparseSegment sparse, decode_sparse_frame(frame));
  if (sparse.chunk_list.empty()) return std::move(sparse.segment);
  const Error missing = not_found(
      "a file that was left out of the layer is not on this node, or has changed on its disk");
  if (chunks == nullptr) return missing;
  std::string_view hashes = sparse.chunk_list;
  for (const Segment::Chunk& chunk : std::exchange(sparse.segment.chunks, {})) {
    const uint64_t hash = read_big_endian(hashes.substr(0, kChunkHashBytes));
    if (!chunks->read(hash, &sparse.segment.bytes[chunk.offset], chunk.size)) return missing;
    hashes.remove_prefix(kChunkHashBytes);
  }
  return std::move(sparse.segment);
}

}  // namespace es::layers
