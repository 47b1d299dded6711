#include "platform/linux/layers/tar_split.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/wire/image_exchange.h"
#include "platform/linux/layers/object_store.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

constexpr uint64_t kFileStep = 0x8000;  // the highest bit of the text's size
// Bounds what a hostile layer can write outside its files. Leaves about one tar header for each of
// LayerLimits::max_entries.
constexpr uint64_t kMaxTarSplitBytes = 512 << 20;
// This many zeros end the text of a step. Must exceed the 8 bytes that a new step costs.
constexpr char kZeroRun[12] = {};

}  // namespace

Result<std::string_view> TarSplitWriter::next() {
  describe_until(chunk_offset_ + chunk_.size());
  chunk_offset_ += std::exchange(chunk_, {}).size();
  written_bytes_ += steps_.size();
  if (written_bytes_ > kMaxTarSplitBytes)
    return over_limit("the layer has more than 512 MiB outside its regular files");
  if (before_write) ES_CHECK(before_write(steps_.size()));
  if (!os::write_all(file_.get(), std::exchange(steps_, {}))) return os::os_error("cannot write");
  ES_TRY(chunk_, tar_->next());
  return chunk_;
}

void TarSplitWriter::add_file(const std::string& path, uint64_t offset, uint64_t size) {
  const bool is_here = offset >= described_ && offset <= chunk_offset_ + chunk_.size();
  if (!is_here || size == 0 || size >> 48 != 0) return;
  describe_until(offset);
  add_step(kFileStep, path, size);
}

void TarSplitWriter::describe_until(uint64_t offset) {
  while (described_ < offset) {
    const std::string_view rest =
        chunk_.substr(described_ - chunk_offset_, std::min(offset - described_, kFileStep - 1));
    const std::string_view text = rest.substr(0, rest.find({kZeroRun, sizeof kZeroRun}));
    add_step(0, text, std::min(rest.find_first_not_of('\0', text.size()), rest.size()));
  }
}

void TarSplitWriter::add_step(uint64_t flags, std::string_view text, uint64_t size) {
  append_big_endian(flags | text.size(), 2, steps_);
  append_big_endian(size, 6, steps_);
  steps_ += text;
  described_ += size;
}

Result<TarSplitReader> TarSplitReader::open(const std::string& directory,
                                            const std::string& tar_split) {
  TarSplitReader reader;
  ES_TRY(reader.directory_, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  reader.file_.reset(std::fopen(tar_split.c_str(), "re"));
  if (reader.file_) return reader;
  if (errno != ENOENT) return os::os_error("cannot open " + tar_split);
  return not_found("the tar-split metadata of a layer is missing; load or pull the image again");
}

Result<bool> TarSplitReader::next(Step& step) {
  char head[8] = {};
  const size_t got = std::fread(head, 1, sizeof head, file_.get());
  if (got == 0 && std::feof(file_.get()) != 0) return false;
  const uint64_t first = read_big_endian({head, 2});
  step.is_file = first >= kFileStep;
  step.text.resize(first % kFileStep);
  step.size = read_big_endian({head + 2, 6});
  position_ += sizeof head + step.text.size();
  if (got == sizeof head &&
      std::fread(step.text.data(), 1, step.text.size(), file_.get()) == step.text.size())
    return true;
  return corrupt("the tar-split metadata of a layer is damaged");
}

void TarSplitReader::seek(uint64_t position) {
  position_ = position;
  fseeko(file_.get(), static_cast<off_t>(position), SEEK_SET);
}

// A later entry may have replaced the file by a link, a fifo, or the device node of this node's
// disk. Even opening a device can have effects, so the type is checked first.
os::FileHandle TarSplitReader::open_file(const std::string& path) const {
  const os::FileHandle found = os::open_inside(directory_.get(), path, O_PATH, os::Links::kRefused);
  struct stat info{};
  if (!found || fstat(found.get(), &info) != 0 || !S_ISREG(info.st_mode) || info.st_size == 0)
    return {};
  constexpr int kFlags = O_RDONLY | O_NOATIME | O_CLOEXEC;
  os::FileHandle file(::open(found.proc_path().c_str(), kFlags));
  const std::string object = object_of(file.get());
  if (object.empty()) return file;
  return os::FileHandle(openat(directory_.get(), object.c_str(), kFlags));
}

Result<std::unique_ptr<LayerArchive>> LayerArchive::open(const std::string& directory,
                                                         const std::string& tar_split) {
  auto archive = std::make_unique<LayerArchive>();
  ES_TRY(archive->steps_, TarSplitReader::open(directory, tar_split));
  return archive;
}

// Returns false at the end.
Result<bool> LayerArchive::find_step() {
  if (done_bytes_ < step_.size) return true;
  step_.size = done_bytes_ = 0;
  file_ = {};
  return steps_.next(step_);
}

// Pre: `to` is filled with zeros.
Status LayerArchive::read_step(char* to, size_t size) {
  const uint64_t offset = std::exchange(done_bytes_, done_bytes_ + size);
  if (!step_.is_file) {
    if (offset < step_.text.size()) step_.text.copy(to, size, offset);
    return {};
  }
  if (!file_) file_ = steps_.open_file(step_.text);
  if (pread(file_.get(), to, size, static_cast<off_t>(offset)) == static_cast<ssize_t>(size))
    return {};
  return corrupt("cannot read " + step_.text + " in a layer");
}

Result<std::string_view> LayerArchive::next() {
  chunk_.assign(wire::kBlobChunkBytes, '\0');
  size_t filled = 0;
  while (filled < chunk_.size()) {
    ES_TRY(const bool has_more, find_step());
    if (!has_more) break;
    const auto size =
        static_cast<size_t>(std::min<uint64_t>(chunk_.size() - filled, step_.size - done_bytes_));
    ES_CHECK(read_step(chunk_.data() + filled, size));
    filled += size;
  }
  return std::string_view(chunk_.data(), filled);
}

Result<LayerArchive::Sizes> LayerArchive::skip(uint64_t bytes) {
  Sizes skipped;
  while (skipped.archive_bytes < bytes) {
    ES_TRY(const bool has_more, find_step());
    if (!has_more) break;
    const uint64_t size = std::min(bytes - skipped.archive_bytes, step_.size - done_bytes_);
    done_bytes_ += size;
    skipped.archive_bytes += size;
    if (step_.is_file) skipped.content_bytes += size;
  }
  return skipped;
}

}  // namespace es::layers
