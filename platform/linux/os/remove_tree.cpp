#include "platform/linux/os/remove_tree.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <deque>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::os {

namespace {

// Moves a directory up into `top` and returns its new name. A name may be taken by the tree itself,
// or by a removal that was interrupted.
Result<std::string> move_up(int from, const std::string& name, int top, uint64_t& next_number) {
  for (;;) {
    std::string new_name = ".removed-" + std::to_string(next_number++);
    if (renameat(from, name.c_str(), top, new_name.c_str()) == 0) return new_name;
    if (errno != ENOTEMPTY && errno != EEXIST) return os_error("cannot move " + name);
  }
}

// Empties `top` (".") or a directory in it. Moves subdirectories that are not empty up into `top`,
// and adds their names to `pending`.
Status empty_directory(int top, const std::string& directory, uint64_t& next_number,
                       std::deque<std::string>& pending, WritePacer& pacer) {
  DirectoryReader names(
      FileHandle(openat(top, directory.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)));
  if (!names) return os_error("cannot open " + directory);
  while (const dirent* entry = names.next()) {
    std::string name = entry->d_name;
    (void)pacer.changed(top, WritePacer::Change::kRemoval);  // a full disk must not stop a removal
    if (unlinkat(names.descriptor(), name.c_str(), 0) == 0) continue;
    if (errno != EISDIR && errno != EPERM) return os_error("cannot remove " + name);
    if (unlinkat(names.descriptor(), name.c_str(), AT_REMOVEDIR) == 0) continue;
    if (errno != ENOTEMPTY && errno != EEXIST) return os_error("cannot remove " + name);
    if (directory != ".") {
      ES_TRY(name, move_up(names.descriptor(), name, top, next_number));
    }
    pending.push_back(name);
  }
  return errno == 0 ? Status() : os_error("cannot read " + directory);
}

}  // namespace

Status remove_tree(int parent, const std::string& name) {
  if (unlinkat(parent, name.c_str(), 0) == 0 || errno == ENOENT) return {};
  if (errno != EISDIR && errno != EPERM) return os_error("cannot remove " + name);
  const FileHandle top(
      openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!top) return os_error("cannot open " + name);
  uint64_t next_number = 0;
  std::deque<std::string> directories;
  WritePacer pacer;
  ES_CHECK(empty_directory(top.get(), ".", next_number, directories, pacer));
  for (; !directories.empty(); directories.pop_front()) {
    ES_CHECK(empty_directory(top.get(), directories.front(), next_number, directories, pacer));
    if (unlinkat(top.get(), directories.front().c_str(), AT_REMOVEDIR) != 0)
      return os_error("cannot remove " + directories.front());
  }
  if (unlinkat(parent, name.c_str(), AT_REMOVEDIR) != 0) return os_error("cannot remove " + name);
  return {};
}

Status remove_tree(const std::string& path) { return remove_tree(AT_FDCWD, path); }

}  // namespace es::os
