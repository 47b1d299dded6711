#pragma once
// A recipe is the file that says what a layer consists of (docs/internals/formats/packed-layer.md):
// the steps that rebuild its tar archive (tar_split.h), the extents of its files (pack.h), and a
// summary. It is a list of compressed records with checksums, so a reader holds only a small part
// of it.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/layer_limits.h"
#include "platform/linux/layers/pack.h"
#include "platform/linux/os/write_pacer.h"

namespace es::layers {

// Of a record's content.
constexpr size_t kMaxRecordBytes = 256 << 10;

struct ExtentRecord {
  std::vector<Extent> extents;

  static constexpr auto kFields = field_list(field(1, "Extents", &ExtentRecord::extents));
  bool operator==(const ExtentRecord&) const = default;
};

struct RecipeSummary {
  uint64_t archive_bytes = 0;
  uint64_t content_bytes = 0;  // of its files
  PackId pack = 0;             // the layer's own
  // That pack, and those into which it redirects, with PackReader::checksum_of_tables().
  std::map<PackId, uint64_t> packs = {};
  std::vector<uint64_t> extent_records = {};  // their positions

  static constexpr auto kFields =
      field_list(field(1, "ArchiveBytes", &RecipeSummary::archive_bytes),
                 field(2, "ContentBytes", &RecipeSummary::content_bytes),
                 field(3, "Pack", &RecipeSummary::pack), field(4, "Packs", &RecipeSummary::packs),
                 field(5, "ExtentRecords", &RecipeSummary::extent_records));
  bool operator==(const RecipeSummary&) const = default;
};

// Errors: kIo, kLimit.
class RecipeWriter {
 public:
  // Pre: `file` is empty. It and `limits` outlive the writer.
  RecipeWriter(int file, const LayerLimits& limits) : file_(file), space_(file, limits) {}

  // Pre: at most kMaxRecordBytes.
  Status add_record(std::string_view content);
  // Ends the steps with an empty record, and writes the rest. Does not sync the file.
  Status finish(const ExtentTable& extents, RecipeSummary summary);

 private:
  int file_;
  SpaceGuard space_;
  os::WritePacer pacer_;
  uint64_t position_ = 0;
};

// It stays readable when its file is renamed or removed. Errors: kCorrupt.
class Recipe {
 public:
  // Further errors of these two: kNotFound, kIo.
  static Result<Recipe> open(const std::string& path);
  // For a recipe that another thread is writing. It has no summary.
  static Result<Recipe> open_unfinished(const std::string& path,
                                        std::shared_ptr<const ExtentTable> extents);

  const RecipeSummary& summary() const { return summary_; }
  // False once the file has been removed. Until then, the packs keep all that its extents name.
  bool is_linked() const;

  // Returns the content of the record at `position`, and advances that. The first one is at 0.
  Result<std::string> read_record(uint64_t& position) const;
  Result<Extent> extent(uint32_t number);
  // Calls `visit` with each extent and its number, until it fails. Pre: the recipe is finished.
  Status for_each_extent(const std::function<Status(uint32_t number, const Extent&)>& visit);

 private:
  Status load_extents(size_t record);

  os::FileHandle file_;
  RecipeSummary summary_;
  std::shared_ptr<const ExtentTable> unfinished_;
  std::vector<Extent> extents_;  // of one record
  size_t extent_record_ = SIZE_MAX;
};

}  // namespace es::layers
