#pragma once
// Segments, chunk lists and frames: how the tar archive of a layer travels
// (docs/internals/formats/layer-delta.md).
//
// A chunk is a part of a regular file's content. A segment is a part of the tar archive that
// consists of whole chunks and of the bytes between them. A frame is a compressed segment, from
// which the chunks that the receiver has may be left out. It names those chunks, so it can be
// decoded, stored and passed on without any other message.
//
// All functions may be called from any thread. They take milliseconds, so not from the loop.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::layers {

// These three are part of the protocol. A file is cut at each multiple of kFileChunkBytes; a rest
// below kMinFileChunkBytes is not a chunk, because its name would cost about as much.
constexpr size_t kFileChunkBytes = 64 << 10;
constexpr size_t kMinFileChunkBytes = 32;
// Segment N ends at the offset (N + 1) * kSegmentBytes, or at the end of the chunk that is there.
constexpr size_t kSegmentBytes = 1 << 20;

constexpr size_t kMaxSegmentBytes = kSegmentBytes + kFileChunkBytes;
// Each file has a tar header of 512 bytes, so real segments have about half of this at most.
constexpr size_t kMaxSegmentChunks = kMaxSegmentBytes / 512;
constexpr size_t kChunkHashBytes = 8;
// Data that cannot be compressed grows by less than 1 %.
constexpr size_t kMaxFrameBytes = kMaxSegmentBytes + kMaxSegmentBytes / 64;

// Returns how many bytes at the start of a part of a file are not in its chunk. They are the header
// of a compiled Python module, which has a time, and so changes with each installation (PEP 552).
constexpr size_t kPycHeaderBytes = 16;
size_t chunk_header_bytes(std::string_view part);

// XXH64. It does not resist attacks: only the diff ID proves that a layer is correct.
uint64_t chunk_hash(std::string_view bytes);

struct Segment {
  struct Chunk {
    uint32_t offset = 0;  // in `bytes`
    uint32_t size = 0;
  };
  std::string bytes;          // at most kMaxSegmentBytes; only the last segment can be empty
  std::vector<Chunk> chunks;  // ascending; decode_frame() leaves it empty
  bool is_last = false;

  // Adds the chunks of the bytes from `offset` to `end`. Pre: they have been read from one file, and begin
  // and end at borders of its chunks.
  void add_chunks(size_t offset, size_t end);
};

// The hashes of the segment's chunks, big-endian. Empty if it has none.
std::string chunk_list(const Segment& segment);

// Chunks that the receiver of a frame has.
class KnownChunks {
 public:
  virtual ~KnownChunks() = default;
  virtual bool contains(uint64_t hash) const = 0;

  // Returns `omitted` for encode_frame(): a bitmap in which bit i % 8 of byte i / 8 stands for
  // chunk i of the list. It has no trailing zero bytes, so it is empty if no chunk is known, and
  // equal sets give equal bitmaps. Accepts any input; ignores chunks beyond kMaxSegmentChunks.
  std::string select(std::string_view chunk_list) const;
};

// Compresses the segment without the chunks in the bitmap `omitted`; bits without a chunk are
// ignored. Returns at most kMaxFrameBytes. Needs about 2 MiB meanwhile, the segment included.
// If the segment's chunk `list` is given, the bytes of the omitted chunks do not matter.
std::string encode_frame(Segment segment, std::string_view omitted = {},
                         std::string_view list = {});

// A frame that is decoded without its omitted chunks.
struct SparseSegment {
  Segment segment;         // its `chunks` are the omitted ones, and consist of zeros
  std::string chunk_list;  // their hashes
};
// Errors: kInvalid if the frame is damaged.
Result<SparseSegment> decode_sparse_frame(std::string_view frame);

// Returns one zstd frame that states its content size.
std::string zstd_compress(std::string_view bytes);
// Errors: kInvalid if `frame` is no such frame, or has more than `max_bytes` of content.
Result<std::string> zstd_decompress(std::string_view frame, size_t max_bytes);

class ChunkReader;

// Returns the segment of an untrusted frame. `chunks` supplies the omitted chunks, and may be null.
// Errors: kInvalid if the frame is damaged; kNotFound if an omitted chunk is not in the index, or
// is no longer on the disk as it was. Then a frame without omissions helps.
Result<Segment> decode_frame(std::string_view frame, ChunkReader* chunks);

}  // namespace es::layers
