#include "platform/linux/layers/layer_recipe.h"

#include <fcntl.h>

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/wire/image_exchange.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

constexpr uint64_t kFileStep = 0x8000;
constexpr uint64_t kMaxRecipeBytes = 512 << 20;
constexpr char kManyZeros[12] = {};  // worth a new step

}  // namespace

Result<std::string_view> RecipeWriter::next() {
  describe_until(piece_offset_ + piece_.size());
  piece_offset_ += std::exchange(piece_, {}).size();
  written_bytes_ += steps_.size();
  if (written_bytes_ > kMaxRecipeBytes)
    return Error{Errc::kLimit, "the layer has more than 512 MiB outside its regular files"};
  if (before_write) ES_CHECK(before_write(steps_.size()));
  if (!os::write_all(file_.get(), std::exchange(steps_, {}))) return os::os_error("cannot write");
  ES_TRY(piece_, tar_->next());
  return piece_;
}

void RecipeWriter::note_file(const std::string& path, uint64_t offset, uint64_t size) {
  const bool is_here = offset >= described_ && offset <= piece_offset_ + piece_.size();
  if (!is_here || size == 0 || size >> 48 != 0) return;
  describe_until(offset);
  add_step(kFileStep, path, size);
}

void RecipeWriter::describe_until(uint64_t offset) {
  while (described_ < offset) {
    const std::string_view rest =
        piece_.substr(described_ - piece_offset_, std::min(offset - described_, kFileStep - 1));
    const std::string_view text = rest.substr(0, rest.find({kManyZeros, sizeof kManyZeros}));
    add_step(0, text, std::min(rest.find_first_not_of('\0', text.size()), rest.size()));
  }
}

void RecipeWriter::add_step(uint64_t flags, std::string_view text, uint64_t size) {
  append_big_endian(flags | text.size(), 2, steps_);
  append_big_endian(size, 6, steps_);
  steps_ += text;
  described_ += size;
}

Result<std::unique_ptr<LayerArchive>> LayerArchive::open(const std::string& directory,
                                                         const std::string& recipe) {
  auto archive = std::make_unique<LayerArchive>();
  ES_TRY(archive->directory_, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  archive->recipe_.reset(std::fopen(recipe.c_str(), "re"));
  if (archive->recipe_) return archive;
  if (errno != ENOENT) return os::os_error("cannot open " + recipe);
  return not_found("an older version of edgeswarm has stored this image; load or pull it again");
}

// Returns false at the end.
Result<bool> LayerArchive::find_step() {
  if (step_.done < step_.size) return true;
  char head[8] = {};
  const size_t got = std::fread(head, 1, sizeof head, recipe_.get());
  if (got == 0 && std::feof(recipe_.get()) != 0) return false;
  const uint64_t first = read_big_endian({head, 2});
  step_ = {first >= kFileStep,
           std::string(first % kFileStep, '\0'),
           read_big_endian({head + 2, 6}),
           0,
           {}};
  if (got == sizeof head &&
      std::fread(step_.text.data(), 1, step_.text.size(), recipe_.get()) == step_.text.size())
    return true;
  return corrupt("the recipe of a layer is damaged");
}

// Pre: `to` is filled with zeros.
Status LayerArchive::read_step(char* to, size_t size) {
  const uint64_t offset = std::exchange(step_.done, step_.done + size);
  if (!step_.is_file) {
    if (offset < step_.text.size()) step_.text.copy(to, size, offset);
    return {};
  }
  // A later entry may have replaced the file by a link or a fifo.
  if (!step_.file)
    step_.file = os::open_inside(directory_.get(), step_.text, O_RDONLY | O_NONBLOCK | O_NOATIME,
                                 os::Links::kRefused);
  if (pread(step_.file.get(), to, size, static_cast<off_t>(offset)) == static_cast<ssize_t>(size))
    return {};
  return corrupt("cannot read " + step_.text + " in a layer");
}

Result<std::string_view> LayerArchive::next() {
  piece_.assign(wire::kBlobPieceBytes, '\0');
  size_t filled = 0;
  while (filled < piece_.size()) {
    ES_TRY(const bool has_more, find_step());
    if (!has_more) break;
    const auto size =
        static_cast<size_t>(std::min<uint64_t>(piece_.size() - filled, step_.size - step_.done));
    ES_CHECK(read_step(piece_.data() + filled, size));
    filled += size;
  }
  return std::string_view(piece_.data(), filled);
}

Result<LayerArchive::Sizes> LayerArchive::skip(uint64_t bytes) {
  Sizes skipped;
  while (skipped.archive_bytes < bytes) {
    ES_TRY(const bool has_more, find_step());
    if (!has_more) break;
    const uint64_t size = std::min(bytes - skipped.archive_bytes, step_.size - step_.done);
    step_.done += size;
    skipped.archive_bytes += size;
    if (step_.is_file) skipped.content_bytes += size;
  }
  return skipped;
}

}  // namespace es::layers
