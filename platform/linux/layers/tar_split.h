#pragma once
// Tar-split metadata turns an unpacked layer into its tar archive again, byte for byte. So a node
// can pass a layer on under its digest without storing it twice. The idea is that of
// github.com/vbatts/tar-split; the format is not.
//
// The metadata is a list of steps: the sizes of a text (2 bytes) and of the output (6 bytes), then
// the text. If the highest bit is set, the text is the path of a file with the output. Otherwise,
// the output is the text and zeros.

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/file_handle.h"

namespace es::layers {

// Passes on a tar archive, and writes its tar-split metadata. Errors: kIo, kLimit.
class TarSplitWriter final : public ByteSource {
 public:
  TarSplitWriter(ByteSource& tar, os::FileHandle file) : tar_(&tar), file_(std::move(file)) {}

  Result<std::string_view> next() override;
  // These bytes of the archive will be in the layer's file `path`. Call it before reading them.
  void add_file(const std::string& path, uint64_t offset, uint64_t size);

  // Called before `bytes` bytes of metadata are written; may be empty. next() returns its error.
  std::function<Status(uint64_t bytes)> before_write;

 private:
  void describe_until(uint64_t offset);
  void add_step(uint64_t flags, std::string_view text, uint64_t size);

  ByteSource* tar_;
  os::FileHandle file_;
  std::string_view chunk_;  // the last one
  uint64_t chunk_offset_ = 0;
  uint64_t described_ = 0;  // offset; may be beyond the chunk
  std::string steps_;       // not written yet
  uint64_t written_bytes_ = 0;
};

// Reads the steps of tar-split metadata, and opens the files that they name.
class TarSplitReader {
 public:
  struct Step {
    bool is_file = false;
    std::string text;
    uint64_t size = 0;  // of the output
  };

  // Errors: kNotFound, kIo.
  static Result<TarSplitReader> open(const std::string& directory, const std::string& tar_split);

  // Returns false at the end. Errors: kCorrupt.
  Result<bool> next(Step& step);
  // Of the next step, in bytes.
  uint64_t position() const { return position_; }
  void seek(uint64_t position);
  // Returns an empty handle unless `path` is a regular file inside the layer, and has content.
  os::FileHandle open_file(const std::string& path) const;

 private:
  os::FileHandle directory_;
  std::unique_ptr<FILE, int (*)(FILE*)> file_{nullptr, std::fclose};
  uint64_t position_ = 0;
};

// The tar archive of an unpacked layer. It is wrong if a later entry has replaced a file, or if the
// disk has changed one, so compare its digest. Errors: kNotFound, kCorrupt, kIo.
class LayerArchive final : public ByteSource {
 public:
  struct Sizes {
    uint64_t archive_bytes = 0;
    uint64_t content_bytes = 0;  // of its files
  };

  static Result<std::unique_ptr<LayerArchive>> open(const std::string& directory,
                                                    const std::string& tar_split);

  // All chunks but the last have wire::kBlobChunkBytes.
  Result<std::string_view> next() override;
  // Skips that many bytes, or the rest, without reading files. Returns what it has skipped.
  Result<Sizes> skip(uint64_t bytes);

 private:
  Result<bool> find_step();
  Status read_step(char* to, size_t size);

  TarSplitReader steps_;
  TarSplitReader::Step step_;
  uint64_t done_bytes_ = 0;  // of `step_`
  os::FileHandle file_;      // of `step_`
  std::string chunk_;
};

}  // namespace es::layers
