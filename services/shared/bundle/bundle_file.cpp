#include "services/shared/bundle/bundle_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/model/image_reference.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::bundle {

namespace {

class FileBlocks final : public layers::BlockSource {
 public:
  FileBlocks(os::FileHandle file, uint64_t offset, Error mismatch)
      : file_(std::move(file)), offset_(offset), mismatch_(std::move(mismatch)) {}

  Status fetch(std::vector<layers::Block> /*blocks*/) override { return {}; }
  Result<std::string> read(const layers::Block& block) override {
    std::string bytes(block.size_bytes, '\0');
    const auto at = static_cast<off_t>(offset_ + block.offset);
    const ssize_t size = pread(file_.get(), bytes.data(), bytes.size(), at);
    if (size < 0) return os::os_error("cannot read the bundle");
    bytes.resize(static_cast<size_t>(size));
    // No block has only zeros, and hashing the holes of a download would take seconds.
    const bool is_hole = !bytes.empty() && bytes == std::string(bytes.size(), '\0');
    if (is_hole || !block.matches(bytes)) return mismatch_;
    return bytes;
  }

 private:
  os::FileHandle file_;
  uint64_t offset_;
  Error mismatch_;
};

}  // namespace

Result<std::string> part_file_name(const Part& part) {
  if (!is_digest(part.digest)) return invalid("a part of the bundle has an invalid digest");
  return part.digest.substr(sizeof "sha256");
}

Result<std::string> shared_path(const Part& part) {
  const auto is_allowed = [](char c) {
    return is_alphanumeric(c) || c == '-' || c == '_' || c == '.' || c == '/';
  };
  if (part.directory.starts_with('/') || !std::ranges::all_of(part.directory, is_allowed))
    return invalid(
        "the path from a bundle to its shared directory may have only letters, digits, '-', '_', "
        "'.' and '/'");
  ES_TRY(const std::string name, part_file_name(part));
  return part.directory == "." ? name : part.directory + "/" + name;
}

Result<layers::Block> root_block(const Part& part) {
  const std::string bytes = from_base64(part.root).value_or("");
  std::string_view rest = bytes;
  return layers::Block::take(rest);
}

std::unique_ptr<layers::BlockSource> blocks_in_file(os::FileHandle file, uint64_t offset,
                                                    Error mismatch) {
  return std::make_unique<FileBlocks>(std::move(file), offset, std::move(mismatch));
}

Result<BundleFile> BundleFile::open(const std::string& path, const Trust* trust) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY));
  ES_TRY(const std::string start, os::read_rest(file.get(), path, kMaxHeaderBytes));
  auto header = parse_header(start, trust);
  if (!header.ok()) return prefixed(path + " ", header.error());
  const off_t size = lseek(file.get(), 0, SEEK_END);
  if (size < 0) return invalid(path + " must be a regular file");
  uint64_t rest = static_cast<uint64_t>(size) - header->size_bytes;
  for (const Part& part : header->manifest.parts) {
    if (part.bytes_in_bundle() > rest) return corrupt(path + " is incomplete; copy it again");
    rest -= part.bytes_in_bundle();
  }
  if (rest != 0) return corrupt(path + " is damaged or was changed: it has bytes after its end");
  std::string text = start.substr(0, header->size_bytes);
  return BundleFile(path, std::move(*header), std::move(text), nullptr);
}

Status BundleFile::verify() const {
  for (const Part& part : parts()) ES_CHECK(verify(part));
  return {};
}

Status BundleFile::verify(const Part& part) const {
  if (is_remote()) return {};
  ES_TRY(const auto source, read(part));
  return layers::skip_all(*source);
}

uint64_t BundleFile::offset_of(const Part& part) const {
  uint64_t offset = header_.size_bytes;
  for (const Part* before = parts().data(); before != &part; ++before)
    offset += before->bytes_in_bundle();
  return offset;
}

Error BundleFile::mismatch(const Part& part) const {
  if (is_remote()) return {Errc::kIo, "the download of " + part.name + " has changed on the disk"};
  return corrupt(path_ + " is damaged or was changed: " +
                 (part.is_shared() ? shared_path(part).value_or("") : part.name) +
                 " does not match its digest");
}

Result<os::FileHandle> BundleFile::open_part(const Part& part) const {
  if (is_remote()) {
    ES_TRY(const std::string name, part_file_name(part));
    return os::open_file(fetcher_->directory() + "/" + name, O_RDONLY);
  }
  if (part.is_shared()) {
    ES_TRY(const std::string name, shared_path(part));
    const std::string path = path_.substr(0, path_.rfind('/') + 1) + name;
    // A stick may have a pipe there, or a link to a device.
    if (struct stat info{}; stat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode))
      return corrupt(path_ + " is incomplete without its shared file " + name + "; copy that, too");
    return os::open_file(path, O_RDONLY | O_NONBLOCK);
  }
  ES_TRY(os::FileHandle file, os::open_file(path_, O_RDONLY));
  if (lseek(file.get(), static_cast<off_t>(offset_of(part)), SEEK_SET) < 0)
    return os::os_error("cannot read " + path_);
  return file;
}

Status BundleFile::fetch(const Part& part) const {
  return is_remote() ? fetcher_->fetch_part(part, offset_of(part)) : Status();
}

bool BundleFile::lacks(const Part& part) const {
  const auto file = open_part(part);
  if (!file.ok()) return is_remote();
  const auto start = os::read_rest(file->get(), path_, 512);
  return start.ok() && start->find_first_not_of('\0') == std::string::npos;
}

Result<std::unique_ptr<layers::ByteSource>> BundleFile::read(const Part& part) const {
  ES_CHECK(fetch(part));
  ES_TRY(os::FileHandle file, open_part(part));
  return std::unique_ptr<layers::ByteSource>(std::make_unique<layers::VerifiedSource>(
      std::make_unique<layers::FilePart>(std::move(file), part.size_bytes), part.digest,
      mismatch(part)));
}

class BundleFile::Blocks final : public layers::BlockSource {
 public:
  Blocks(const BundleFile& bundle, const Part& part) : bundle_(bundle), part_(part) {}

  Status fetch(std::vector<layers::Block> blocks) override {
    if (!bundle_.is_remote()) return {};
    return bundle_.fetcher_->fetch_blocks(part_, bundle_.offset_of(part_), std::move(blocks));
  }

  Result<std::string> read(const layers::Block& block) override {
    if (!stored_) {
      ES_TRY(os::FileHandle file, bundle_.open_part(part_));
      const auto offset = static_cast<uint64_t>(lseek(file.get(), 0, SEEK_CUR));
      stored_ = blocks_in_file(std::move(file), offset, bundle_.mismatch(part_));
    }
    return stored_->read(block);
  }

 private:
  const BundleFile& bundle_;
  const Part& part_;
  std::unique_ptr<layers::BlockSource> stored_;
};

std::unique_ptr<layers::BlockSource> BundleFile::blocks(const Part& part) const {
  return std::make_unique<Blocks>(*this, part);
}

}  // namespace es::bundle
