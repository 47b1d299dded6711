// A path inside a root stays there, whether the kernel resolves it or open_inside() opens each part
// itself (before Linux 5.6). Both find the same files.

#include "platform/linux/os/open_inside.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <fstream>

#include "doctest/doctest.h"

namespace es::os {

namespace {

struct Root {
  Root() {
    char name[] = "/tmp/edgeswarm-inside-XXXXXX";
    REQUIRE(mkdtemp(name) != nullptr);
    outside = name;
    std::filesystem::create_directories(path() + "/etc/deep");
    std::ofstream(outside + "/secret") << "secret";
    std::ofstream(path() + "/etc/file") << "inside";
    directory = FileHandle(::open(path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    REQUIRE(directory);
  }
  ~Root() { std::filesystem::remove_all(outside); }

  std::string path() const { return outside + "/root"; }
  void link(const std::string& name, const std::string& target) const {
    std::filesystem::create_symlink(target, path() + "/" + name);
  }
  // Returns the file's text or the error.
  std::string read(const std::string& name, Resolver resolver, Links links) const {
    const FileHandle file = open_inside(directory.get(), name, O_RDONLY, links, resolver);
    if (!file) return strerrorname_np(errno);
    char text[64];
    const ssize_t size = ::read(file.get(), text, sizeof text);
    return size < 0 ? strerrorname_np(errno) : std::string(text, static_cast<size_t>(size));
  }

  std::string outside;
  FileHandle directory;
};

constexpr Resolver kBoth[] = {Resolver::kKernel, Resolver::kStepByStep};

}  // namespace

TEST_CASE("how paths in a root are resolved, with and without openat2") {
  const Root root;
  root.link("near", "etc/file");
  root.link("etc/beside", "file");
  root.link("absolute", "/etc/file");
  root.link("directory", "/etc/deep/");
  root.link("on", "directory/../beside");  // ".." of the link's target, not of the link
  root.link("out", "../../../../../../etc/file");
  root.link("spy", "../secret");
  root.link("spy-absolute", root.outside + "/secret");
  root.link("loop", "loop");
  root.link("ping", "pong");
  root.link("pong", "/ping");
  root.link("link-1", "etc/file");
  for (size_t i = 2; i <= kMaxLinks + 1; ++i)
    root.link("link-" + std::to_string(i), "link-" + std::to_string(i - 1));
  struct Case {
    const char* path;
    const char* followed;
    const char* refused;
  };
  for (const Resolver resolver : kBoth) {
    CAPTURE(static_cast<int>(resolver));
    for (const Case& one : {
             Case{"etc/file", "inside", "inside"},
             Case{"/etc/file", "inside", "inside"},
             Case{"//etc/./deep/..//file", "inside", "inside"},
             Case{"../etc/file", "inside", "inside"},
             Case{"etc/../../../etc/file", "inside", "inside"},
             Case{"", "EISDIR", "EISDIR"},
             Case{"..", "EISDIR", "EISDIR"},
             Case{"etc/", "EISDIR", "EISDIR"},
             Case{"etc/file/", "ENOTDIR", "ENOTDIR"},
             Case{"etc/file/.", "ENOTDIR", "ENOTDIR"},
             Case{"etc/file/../file", "ENOTDIR", "ENOTDIR"},
             Case{"nowhere", "ENOENT", "ENOENT"},
             Case{"nowhere/../etc/file", "ENOENT", "ENOENT"},
             Case{"near", "inside", "ELOOP"},
             Case{"near/", "ENOTDIR", "ELOOP"},
             Case{"etc/beside", "inside", "ELOOP"},
             Case{"absolute", "inside", "ELOOP"},
             Case{"directory", "EISDIR", "ELOOP"},
             Case{"directory/../file", "inside", "ELOOP"},
             Case{"on", "inside", "ELOOP"},
             Case{"out", "inside", "ELOOP"},
             Case{"spy", "ENOENT", "ELOOP"},
             Case{"spy-absolute", "ENOENT", "ELOOP"},
             Case{"../secret", "ENOENT", "ENOENT"},
             Case{"loop", "ELOOP", "ELOOP"},
             Case{"ping", "ELOOP", "ELOOP"},
             Case{"link-40", "inside", "ELOOP"},
             Case{"link-41", "ELOOP", "ELOOP"},
         }) {
      CAPTURE(one.path);
      CHECK(root.read(one.path, resolver, Links::kFollowed) == one.followed);
      CHECK(root.read(one.path, resolver, Links::kRefused) == one.refused);
    }
  }
}

// Only for the step-by-step resolver: the kernel needs no descriptors for the directories in a
// path.
TEST_CASE("a path that is too deep is refused, and \"..\" reduces the depth") {
  const Root root;
  std::string deep;
  for (size_t i = 0; i < kMaxDepth; ++i) deep += "d/";
  std::filesystem::create_directories(root.path() + "/" + deep + "d");
  std::string zigzag;
  for (size_t i = 0; i < 2 * kMaxDepth; ++i) zigzag += "d/../";
  const auto read = [&](const std::string& path) {
    return root.read(path, Resolver::kStepByStep, Links::kFollowed);
  };
  CHECK(read(deep) == "EISDIR");
  CHECK(read(deep + "d/") == "ENAMETOOLONG");
  CHECK(read(zigzag + "etc/file") == "inside");
}

}  // namespace es::os
