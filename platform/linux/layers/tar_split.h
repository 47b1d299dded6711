#pragma once
// Tar-split metadata turns a stored layer into its tar archive again, byte for byte. So a node
// can pass a layer on under its digest without storing it twice. The idea is that of
// github.com/vbatts/tar-split; the format is not.
//
// The metadata is a list of steps in the first records of a recipe: the sizes of a text (2 bytes)
// and of the output (6 bytes), then the text. If the highest bit is set, the output is a file, and
// the text is the number of its first extent. Otherwise, the output is the text and zeros.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/recipe.h"

namespace es::layers {

// The archive of a layer may have twice LayerLimits::max_bytes, which leaves room for its headers.
constexpr uint64_t kMaxArchiveBytes = uint64_t{16} << 30;

// Passes on a tar archive, and writes its tar-split metadata. Errors: kIo, kLimit.
class TarSplitWriter final : public ByteSource {
 public:
  // Pre: `max_bytes` of the archive is at most kMaxArchiveBytes.
  TarSplitWriter(ByteSource& tar, RecipeWriter& recipe, uint64_t max_bytes)
      : tar_(&tar), recipe_(&recipe), max_bytes_(max_bytes) {}

  Result<std::string_view> next() override;
  // These bytes of the archive will be in consecutive extents. Call it before reading them.
  void add_file(uint32_t first_extent, uint64_t offset, uint64_t size);
  // Of the archive, so far.
  uint64_t bytes() const { return chunk_offset_ + chunk_.size(); }

 private:
  void describe_until(uint64_t offset);
  void add_step(uint64_t flags, std::string_view text, uint64_t size);
  void end_record();
  Status write_records();

  ByteSource* tar_;
  RecipeWriter* recipe_;
  uint64_t max_bytes_;
  std::string_view chunk_;  // the last one
  uint64_t chunk_offset_ = 0;
  uint64_t described_ = 0;            // offset; may be beyond the chunk
  std::string steps_;                 // of the next record
  std::vector<std::string> records_;  // not written yet
  uint64_t step_bytes_ = 0;           // of all steps
};

// Reads the steps of tar-split metadata, and their output. Errors: kCorrupt, kIo.
class TarSteps {
 public:
  struct Step {
    bool is_file = false;
    std::string text;
    uint64_t size = 0;  // of the output
  };
  struct Position {
    uint64_t record = 0;
    size_t offset = 0;  // in its content
  };

  virtual ~TarSteps() = default;
  // Returns false at the end.
  virtual Result<bool> next(Step& step) = 0;
  // Of the next step.
  Position position() const { return position_; }
  void seek(Position position) { position_ = position; }
  // Copies `size` bytes of the step's output, from `offset` on. Pre: `to` is filled with zeros.
  Status read(const Step& step, uint64_t offset, char* to, size_t size);
  // Frees all buffers, and the descriptors of the files with contents.
  virtual void release_buffers() = 0;

 protected:
  virtual Status read_file(const Step& step, uint64_t offset, char* to, size_t size) = 0;

  Position position_;
};

// Appends the encoding of a step. Pre: its text has less than 32 KiB.
void append_step(const TarSteps::Step& step, std::string& to);
// Decodes the step at the start of `bytes`, and returns the size of its encoding. Errors: kCorrupt.
Result<size_t> parse_step(std::string_view bytes, TarSteps::Step& step);

// The steps in a recipe. Errors: those of Recipe and PackReader.
class TarSplitReader final : public TarSteps {
 public:
  TarSplitReader(Recipe recipe, std::string packs_dir)
      : recipe_(std::move(recipe)), packs_(std::move(packs_dir)) {}

  Result<bool> next(Step& step) override;
  void release_buffers() override;

 private:
  Status read_file(const Step& step, uint64_t offset, char* to, size_t size) override;

  Recipe recipe_;
  PackReader packs_;
  std::string record_;
  uint64_t record_position_ = UINT64_MAX;
  uint64_t record_end_ = 0;
};

// The tar archive of a stored layer. Errors: kCorrupt, kIo.
class LayerArchive final : public ByteSource {
 public:
  explicit LayerArchive(std::unique_ptr<TarSteps> steps) : steps_(std::move(steps)) {}

  // All chunks but the last have wire::kBlobChunkBytes.
  Result<std::string_view> next() override;

 private:
  std::unique_ptr<TarSteps> steps_;
  TarSteps::Step step_;
  uint64_t done_bytes_ = 0;  // of `step_`
  std::string chunk_;
};

}  // namespace es::layers
