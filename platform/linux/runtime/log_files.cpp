#include "platform/linux/runtime/log_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::runtime {

namespace {

constexpr std::string_view kSegmentPrefix = "log.";
constexpr size_t kSegmentNameDigits = 16;
constexpr const char* kLostEndFile = "/lost";

// Returns the size of the file up to and including its last newline. Errors: kNotFound, kIo.
Result<uint64_t> complete_bytes(const std::string& path) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY));
  char block[8 << 10];
  for (off_t end = lseek(file.get(), 0, SEEK_END); end > 0;) {
    const off_t begin = std::max<off_t>(end - static_cast<off_t>(sizeof block), 0);
    const ssize_t size = pread(file.get(), block, static_cast<size_t>(end - begin), begin);
    if (size < 0) return os::os_error("cannot read " + path);
    const size_t newline = std::string_view(block, static_cast<size_t>(size)).rfind('\n');
    if (newline != std::string_view::npos) return static_cast<uint64_t>(begin) + newline + 1;
    end = begin;
  }
  return uint64_t{0};
}

}  // namespace

std::vector<uint64_t> segment_starts(const std::string& directory) {
  std::vector<uint64_t> starts;
  os::DirectoryReader names(directory);
  while (const dirent* entry = names.next()) {
    std::string_view name = entry->d_name;
    if (!name.starts_with(kSegmentPrefix)) continue;
    name.remove_prefix(kSegmentPrefix.size());
    if (name.size() != kSegmentNameDigits) continue;
    if (const auto start = whole_number<uint64_t>(name, 16)) starts.push_back(*start);
  }
  std::sort(starts.begin(), starts.end());
  return starts;
}

std::string segment_path(const std::string& directory, uint64_t start) {
  return directory + "/" + std::string(kSegmentPrefix) + hex_text(start, kSegmentNameDigits);
}

Result<uint64_t> log_end(const std::string& directory) {
  const std::vector<uint64_t> starts = segment_starts(directory);
  if (starts.empty()) return uint64_t{0};
  const Result<uint64_t> bytes = complete_bytes(segment_path(directory, starts.back()));
  // The shim may have removed the file meanwhile.
  if (!bytes.ok() && bytes.error().code != Errc::kNotFound) return bytes.error();
  return starts.back() + (bytes.ok() ? *bytes : 0);
}

bool has_lost_end(const std::string& directory) { return os::exists(directory + kLostEndFile); }

Status repair_log(const std::string& directory) {
  const std::vector<uint64_t> starts = segment_starts(directory);
  if (starts.empty()) return {};
  const std::string path = segment_path(directory, starts.back());
  ES_TRY(const uint64_t bytes, complete_bytes(path));
  struct stat info{};
  if (stat(path.c_str(), &info) == 0 && static_cast<uint64_t>(info.st_size) == bytes) return {};
  if (truncate(path.c_str(), static_cast<off_t>(bytes)) != 0)
    return os::os_error("cannot truncate " + path);
  if (!has_lost_end(directory)) ES_CHECK(os::create_file(directory + kLostEndFile, {}, 0640));
  return {};
}

// A log that does not begin at offset 0 has lost its beginning.
Status discard_log(const std::string& directory) {
  ES_TRY(const uint64_t end, log_end(directory));
  if (os::exists(directory)) ES_CHECK(os::remove_tree(directory));
  ES_CHECK(os::make_directories(directory, 0700));
  ES_CHECK(os::create_file(segment_path(directory, std::max<uint64_t>(end, 1)), {}, 0640));
  return {};
}

}  // namespace es::runtime
