#include "platform/linux/mirrors/open_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cctype>
#include <cstdio>
#include <set>

#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

// For the 262,144 mappings that Elasticsearch asks for.
constexpr size_t kMaxMapsBytes = 64 << 20;

class OpenFileSearch {
 public:
  OpenFileSearch(uint64_t device, const OpenFileVisitor& visit) : device_(device), visit_(visit) {}

  Status search(const std::string& process) {
    os::DirectoryReader descriptors(process + "/fd");
    if (!descriptors) return is_beyond_reach() ? Status() : os::os_error("cannot read " + process);
    bool has_descriptors = false;
    while (const dirent* one = descriptors.next()) {
      has_descriptors = true;
      // The mode of the link is that of the descriptor.
      if (struct stat link{};
          fstatat(descriptors.descriptor(), one->d_name, &link, AT_SYMLINK_NOFOLLOW) == 0 &&
          (link.st_mode & S_IWUSR) != 0)
        examine(process + "/fd/" + one->d_name);
    }
    ES_CHECK(search_mappings(process));
    return has_descriptors ? Status() : search_other_thread(process);
  }

 private:
  // It has ended, or it is no task, because the daemon may examine those.
  static bool is_beyond_reach() { return errno == ENOENT || errno == ESRCH || errno == EACCES; }

  // A process whose first thread has ended shows its files only in the others.
  Status search_other_thread(const std::string& process) {
    for (const std::string& thread : os::list_names(process + "/task").value_or({})) {
      if ("/proc/" + thread != process && os::exists("/proc/" + thread + "/fd/0"))
        return search("/proc/" + thread);
    }
    return {};
  }

  // Any shared mapping counts, because mprotect(2) can make it writable.
  Status search_mappings(const std::string& process) {
    const Result<std::string> maps = os::read_small_file(process + "/maps", kMaxMapsBytes);
    if (!maps.ok()) return is_beyond_reach() ? Status() : maps.error();
    for (const std::string_view line : split_nonempty(*maps, '\n')) {
      const size_t space = line.find(' ');
      if (line.substr(space + 1).substr(3, 1) != "s") continue;
      // The names of the links lack the leading zeros.
      const auto address = [&](size_t from, size_t to) {
        const size_t first = std::min(line.find_first_not_of('0', from), to - 1);
        return std::string(line.substr(first, to - first));
      };
      const size_t dash = line.find('-');
      examine(process + "/map_files/" + address(0, dash) + "-" + address(dash + 1, space));
    }
    return {};
  }

  // The file may be on a server that hangs, so only the cache is asked.
  void examine(const std::string& link) {
    struct statx info{};
    if (statx(AT_FDCWD, link.c_str(), AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &info) == 0 &&
        S_ISREG(info.stx_mode) && makedev(info.stx_dev_major, info.stx_dev_minor) == device_ &&
        seen_.insert(info.stx_ino).second)
      visit_(info.stx_ino, link);
  }

  const uint64_t device_;
  const OpenFileVisitor& visit_;
  std::set<uint64_t> seen_;
};

}  // namespace

Status visit_open_files(uint64_t device, const OpenFileVisitor& visit) {
  OpenFileSearch search(device, visit);
  os::DirectoryReader processes("/proc");
  while (const dirent* one = processes ? processes.next() : nullptr) {
    if (std::isdigit(static_cast<unsigned char>(one->d_name[0])) != 0)
      ES_CHECK(search.search(std::string("/proc/") + one->d_name));
  }
  return errno == 0 ? Status() : os::os_error("cannot read /proc");
}

bool OpenInodes::contains(uint64_t device, uint64_t inode) {
  const auto [found, is_new] = by_device_.try_emplace(device, std::set<uint64_t>());
  std::optional<std::set<uint64_t>>& inodes = found->second;
  const auto add = [&](uint64_t one, const std::string&) { inodes->insert(one); };
  if (is_new && !visit_open_files(device, add).ok()) inodes.reset();
  return !inodes || inodes->contains(inode);
}

}  // namespace es::mirrors
