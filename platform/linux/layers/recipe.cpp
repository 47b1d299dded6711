#include "platform/linux/layers/recipe.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "core/base/big_endian.h"
#include "core/wire/codec.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

constexpr size_t kRecordHeaderBytes = 4 + 4;  // the size of the zstd frame, and its checksum
constexpr size_t kSummaryPositionBytes = 8;   // at the end of the file
constexpr uint32_t kExtentsPerRecord = 512;

Error damaged_recipe() { return corrupt("the recipe of a layer is damaged"); }

Result<std::string> read_exactly(int file, uint64_t position, size_t size) {
  std::string bytes(size, '\0');
  if (pread(file, bytes.data(), size, static_cast<off_t>(position)) != static_cast<ssize_t>(size))
    return damaged_recipe();
  return bytes;
}

}  // namespace

Status RecipeWriter::add_record(std::string_view content) {
  ES_ASSERT(content.size() <= kMaxRecordBytes);
  const std::string frame = zstd_compress(content);
  std::string record;
  append_big_endian(frame.size(), 4, record);
  append_big_endian(block_checksum(frame), 4, record);
  record += frame;
  ES_CHECK(space_.will_write(record.size()));
  position_ += record.size();
  return pacer_.write(file_, record);
}

Status RecipeWriter::finish(const ExtentTable& extents, RecipeSummary summary) {
  ES_CHECK(add_record({}));
  for (uint32_t number = 0, count = extents.size(); number < count;) {
    std::vector<Extent> part;
    while (number < count && part.size() < kExtentsPerRecord) part.push_back(extents.get(number++));
    summary.extent_records.push_back(position_);
    ES_CHECK(add_record(wire::encode(ExtentRecord{std::move(part)})));
  }
  std::string position;
  append_big_endian(position_, kSummaryPositionBytes, position);
  ES_CHECK(add_record(wire::encode(summary)));
  return pacer_.write(file_, position);
}

Result<Recipe> Recipe::open_unfinished(const std::string& path,
                                       std::shared_ptr<const ExtentTable> extents) {
  Recipe recipe;
  ES_TRY(recipe.file_, os::open_file(path, O_RDONLY | O_NOATIME));
  recipe.unfinished_ = std::move(extents);
  return recipe;
}

Result<Recipe> Recipe::open(const std::string& path) {
  ES_TRY(Recipe recipe, open_unfinished(path, nullptr));
  const off_t size = lseek(recipe.file_.get(), 0, SEEK_END);
  if (size < 0) return os::os_error("cannot read " + path);
  ES_TRY(const std::string end,
         read_exactly(recipe.file_.get(), static_cast<uint64_t>(size) - kSummaryPositionBytes,
                      kSummaryPositionBytes));
  uint64_t position = read_big_endian(end);
  ES_TRY(const std::string summary, recipe.read_record(position));
  ES_TRY(recipe.summary_, wire::decode<RecipeSummary>(summary));
  if (!recipe.summary_.packs.contains(recipe.summary_.pack)) return damaged_recipe();
  return recipe;
}

bool Recipe::is_linked() const {
  struct stat info{};
  return fstat(file_.get(), &info) == 0 && info.st_nlink > 0;
}

Result<std::string> Recipe::read_record(uint64_t& position) const {
  ES_TRY(const std::string header, read_exactly(file_.get(), position, kRecordHeaderBytes));
  const uint64_t size = read_big_endian(header.substr(0, 4));
  if (size > 2 * kMaxRecordBytes) return damaged_recipe();
  ES_TRY(const std::string frame,
         read_exactly(file_.get(), position + kRecordHeaderBytes, static_cast<size_t>(size)));
  if (block_checksum(frame) != read_big_endian(header.substr(4))) return damaged_recipe();
  Result<std::string> content = zstd_decompress(frame, kMaxRecordBytes);
  if (!content.ok()) return damaged_recipe();
  position += kRecordHeaderBytes + size;
  return content;
}

Status Recipe::load_extents(size_t record) {
  if (record == extent_record_) return {};
  if (record >= summary_.extent_records.size()) return damaged_recipe();
  uint64_t position = summary_.extent_records[record];
  ES_TRY(const std::string content, read_record(position));
  ES_TRY(ExtentRecord decoded, wire::decode<ExtentRecord>(content));
  extents_ = std::move(decoded.extents);
  extent_record_ = record;
  return {};
}

Result<Extent> Recipe::extent(uint32_t number) {
  if (unfinished_) return unfinished_->get(number);
  ES_CHECK(load_extents(number / kExtentsPerRecord));
  if (number % kExtentsPerRecord >= extents_.size()) return damaged_recipe();
  return extents_[number % kExtentsPerRecord];
}

Status Recipe::for_each_extent(const std::function<Status(uint32_t, const Extent&)>& visit) {
  uint32_t number = 0;
  for (size_t record = 0; record < summary_.extent_records.size(); ++record) {
    ES_CHECK(load_extents(record));
    for (const Extent& one : extents_) ES_CHECK(visit(number++, one));
  }
  return {};
}

}  // namespace es::layers
