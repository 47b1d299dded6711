// Files and directories: each is read, replaced or removed as a whole.

#include "platform/linux/os/file.h"

#include <fcntl.h>
#include <malloc.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <map>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/remove_tree.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::os {

using layers::count_files;
using layers::is_root;
using layers::TempDir;

TEST_CASE("files are replaced as a whole, and never through a link") {
  const TempDir dir;
  const std::string path = dir.path() + "/file";
  REQUIRE(write_file_atomically(path, "one", 0600).ok());
  REQUIRE(symlink("/etc/passwd", (path + ".new").c_str()) == 0);
  REQUIRE(write_file_atomically(path, "two", 0600).ok());
  CHECK(read_file(path, 3).value() == "two");
  CHECK(read_file(path, 2).error().code == Errc::kLimit);
  CHECK(read_small_file(path, 2).value() == "tw");
  CHECK(read_file(path + "x", 2).error().code == Errc::kNotFound);
  CHECK(write_file_atomically(dir.path() + "/no/file", "x", 0600).error().code == Errc::kIo);
}

TEST_CASE("a new file has its mode, and no old file is overwritten") {
  const TempDir dir;
  const std::string path = dir.path() + "/file";
  const mode_t before = umask(077);
  CHECK(create_file(path, "one", 0555).ok());
  umask(before);
  struct stat info{};
  REQUIRE(stat(path.c_str(), &info) == 0);
  CHECK((info.st_mode & 07777) == 0555);
  CHECK(create_file(path, "two", 0600).error().code == Errc::kIo);
  CHECK(read_small_file(path).value() == "one");
}

TEST_CASE("reading a file takes memory for its size, not for the limit") {
  const TempDir dir;
  const std::string path = dir.path() + "/file";
  REQUIRE(write_file_atomically(path, std::string(100, 'x'), 0600).ok());
  auto bytes = read_file(path, 16 << 20);
  REQUIRE(bytes.ok());
  CHECK(*bytes == std::string(100, 'x'));
  CHECK(malloc_usable_size(bytes->data()) < 1024);
}

TEST_CASE("files without a size are read to the end or to the limit") {
  const std::string text(10'000, 'x');  // more than two chunks, but less than a pipe can hold
  for (const size_t bound : {text.size(), text.size() - 1}) {
    int ends[2];
    REQUIRE(pipe(ends) == 0);
    const FileHandle from(ends[0]);
    REQUIRE(write_all(FileHandle(ends[1]).get(), text));
    const auto bytes = read_file("/proc/self/fd/" + std::to_string(from.get()), bound);
    if (bound == text.size())
      CHECK(bytes.value() == text);
    else
      CHECK(bytes.error().code == Errc::kLimit);
  }
}

TEST_CASE("directories are created with their parents, and listed without \".\" and \"..\"") {
  const TempDir dir;
  REQUIRE(make_directories(dir.path() + "/a/b/c", 0700).ok());
  REQUIRE(make_directories(dir.path() + "/a/b/c", 0700).ok());
  REQUIRE(create_file(dir.path() + "/a/b/file", "", 0600).ok());
  CHECK(make_directories(dir.path() + "/a/b/file/d", 0700).error().code == Errc::kIo);
  std::map<std::string, bool> seen;  // name -> whether it is a directory
  DirectoryReader directory(dir.path() + "/a/b");
  REQUIRE(directory);
  while (const dirent* entry = directory.next()) seen[entry->d_name] = entry->d_type == DT_DIR;
  CHECK(errno == 0);
  CHECK(seen == std::map<std::string, bool>{{"c", true}, {"file", false}});
  DirectoryReader none(dir.path() + "/none");
  CHECK_FALSE(none);
  CHECK(none.next() == nullptr);
}

TEST_CASE("a tree of any depth is removed, and links are not followed") {
  TempDir dir;
  const std::string victim = dir.make("victim");
  std::ofstream(victim + "/file") << "stays";
  const std::string tree = dir.make("tree");
  std::filesystem::create_symlink(victim, tree + "/link");
  FileHandle at(open(tree.c_str(), O_RDONLY | O_DIRECTORY));
  for (int depth = 0; depth < 10'000; ++depth) {
    REQUIRE(mkdirat(at.get(), "d", 0700) == 0);
    REQUIRE(mkdirat(at.get(), "e", 0700) == 0);
    close(openat(at.get(), "f", O_CREAT | O_WRONLY, 0600));
    at = FileHandle(openat(at.get(), "d", O_RDONLY | O_DIRECTORY));
  }
  const FileHandle parent(open(dir.path().c_str(), O_RDONLY | O_DIRECTORY));
  const Status removed = remove_tree(parent.get(), "tree");
  CHECK_MESSAGE(removed.ok(), removed.error().message);
  CHECK(count_files(dir.path()) == 2);
  CHECK(read_small_file(victim + "/file").value() == "stays");
  CHECK(remove_tree(parent.get(), "tree").ok());
}

// As after a power cut. A later start could not find leftovers outside the tree.
TEST_CASE(
    "an interrupted removal leaves no files outside the tree, and the next one completes it") {
  if (!is_root()) return;
  TempDir dir;
  const std::string tree = dir.path() + "/tree";
  dir.make("tree/.removed-0/by/another");
  const std::string busy = dir.make("tree/a/b/c/busy");
  REQUIRE(::mount("tmpfs", busy.c_str(), "tmpfs", 0, "") == 0);
  const FileHandle mounted(open(busy.c_str(), O_PATH | O_DIRECTORY));
  CHECK_FALSE(remove_tree(tree).ok());
  CHECK(std::distance(std::filesystem::directory_iterator(dir.path()), {}) == 1);
  CHECK(std::filesystem::exists(tree));
  // Works wherever the directory has been moved to.
  CHECK(umount2(("/proc/self/fd/" + std::to_string(mounted.get())).c_str(), MNT_DETACH) == 0);
  const Status removed = remove_tree(tree);
  CHECK_MESSAGE(removed.ok(), removed.error().message);
  CHECK(std::filesystem::is_empty(dir.path()));
}

}  // namespace es::os
