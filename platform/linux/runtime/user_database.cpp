#include "platform/linux/runtime/user_database.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

constexpr size_t kMaxDatabaseBytes = 1 << 20;         // bounds the memory for an untrusted file
constexpr uint32_t kMaxId = (uint32_t{1} << 31) - 1;  // Docker's limit

std::optional<uint32_t> parse_id(std::string_view text) {
  const auto id = whole_number<uint32_t>(text);
  return id > kMaxId ? std::nullopt : id;
}

// Removes the part up to `separator` from `text` and returns it.
std::string_view take(std::string_view& text, char separator) {
  const auto [part, rest] = cut_at(text, separator);
  text = rest;
  return part;
}

// passwd(5) "name:password:uid:gid:gecos:home:shell" and group(5) "name:password:gid:members" have
// the same first three fields.
struct Entry {
  std::string_view name;
  uint32_t id = 0;
  std::string_view rest;
};

// Removes the lines up to the next valid one from `database`, and returns that one.
std::optional<Entry> take_entry(std::string_view& database) {
  while (!database.empty()) {
    std::string_view line = take(database, '\n');
    const std::string_view name = take(line, ':');
    take(line, ':');
    const auto id = parse_id(take(line, ':'));
    if (id && !name.empty()) return Entry{name, *id, line};
  }
  return std::nullopt;
}

// Digits are never a name, because an image could otherwise turn the user 1000 into root.
std::optional<Entry> find_entry(std::string_view database, std::string_view wanted) {
  const bool is_number = wanted.find_first_not_of("0123456789") == wanted.npos;
  const auto number = parse_id(wanted);
  while (const auto entry = take_entry(database)) {
    if (is_number ? entry->id == number : entry->name == wanted) return entry;
  }
  return std::nullopt;
}

bool has_member(std::string_view members, std::string_view name) {
  while (!members.empty()) {
    if (take(members, ',') == name) return true;
  }
  return false;
}

Result<uint32_t> group_id(std::string_view wanted, std::string_view database) {
  if (const auto number = parse_id(wanted)) return *number;
  if (const auto entry = find_entry(database, wanted)) return entry->id;
  return invalid("unable to find group " + std::string(wanted) +
                 ": no matching entries in group file");
}

}  // namespace

Result<ContainerUser> resolve_user(std::string_view user, const std::vector<std::string>& groups,
                                   std::string_view passwd, std::string_view group) {
  auto [user_part, group_part] = cut_at(user, ':');
  if (user_part.empty()) user_part = "0";

  ContainerUser result;
  std::string_view name;
  if (const auto entry = find_entry(passwd, user_part)) {
    std::string_view rest = entry->rest;
    name = entry->name;
    result.uid = entry->id;
    result.gid = parse_id(take(rest, ':')).value_or(0);
    take(rest, ':');
    if (const std::string_view home = take(rest, ':'); !home.empty()) result.home = home;
  } else if (const auto number = parse_id(user_part)) {
    result.uid = *number;
  } else {
    return invalid("unable to find user " + std::string(user_part) +
                   ": no matching entries in passwd file");
  }

  if (!group_part.empty()) {
    ES_TRY(result.gid, group_id(group_part, group));
  } else if (!name.empty()) {
    for (std::string_view rest = group; const auto entry = take_entry(rest);) {
      if (has_member(entry->rest, name)) result.additional_gids.push_back(entry->id);
    }
  }
  for (const std::string& extra : groups) {
    ES_TRY(const uint32_t gid, group_id(extra, group));
    result.additional_gids.push_back(gid);
  }
  auto& gids = result.additional_gids;
  // Includes the main group. Otherwise, a set-group-id program could leave it, and read files that
  // are denied to this group (CVE-2022-36109).
  gids.push_back(result.gid);
  std::sort(gids.begin(), gids.end());
  gids.erase(std::unique(gids.begin(), gids.end()), gids.end());
  return result;
}

std::optional<uint32_t> find_host_group(std::string_view group) {
  const auto id =
      group_id(group, os::read_small_file("/etc/group", kMaxDatabaseBytes).value_or(""));
  return id.ok() ? std::optional(*id) : std::nullopt;
}

std::vector<std::string> with_host_groups(std::vector<std::string> groups,
                                          const std::vector<std::string>& host_groups) {
  for (const std::string& name : host_groups) {
    const auto id = find_host_group(name);
    groups.push_back(id ? std::to_string(*id) : name);
  }
  return groups;
}

Result<std::string> read_file_in_root(const std::string& rootfs, const char* path,
                                      os::Resolver resolver) {
  const os::FileHandle root(open(rootfs.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return os::os_error("cannot open the root file system " + rootfs);
  // Checks the type of the file before it opens it: a FIFO would block the daemon, and opening a
  // device may start it (watchdog(4) resets the board).
  const os::FileHandle found =
      os::open_inside(root.get(), path, O_PATH, os::Links::kFollowed, resolver);
  if (!found) {
    if (errno == ENOENT || errno == ENOTDIR) return std::string();
    return os::os_error("cannot open " + rootfs + path);
  }
  struct stat info{};
  if (fstat(found.get(), &info) != 0 || !S_ISREG(info.st_mode)) return std::string();
  const os::FileHandle file(open(found.proc_path().c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return os::os_error("cannot open " + rootfs + path);
  return os::read_rest(file.get(), rootfs + path, kMaxDatabaseBytes);
}

Result<ContainerUser> resolve_user_in(const std::string& rootfs, std::string_view user,
                                      const std::vector<std::string>& groups) {
  ES_TRY(const std::string passwd, read_file_in_root(rootfs, "/etc/passwd"));
  ES_TRY(const std::string group, read_file_in_root(rootfs, "/etc/group"));
  return resolve_user(user, groups, passwd, group);
}

}  // namespace es::runtime
