// Layers: unpacking files and whiteouts, and refusing hostile archives.

#include <doctest.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include "tests/unit/linux_layers/stored_layers.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {

namespace {

struct stat stat_of(const std::string& path) {
  struct stat info{};
  CHECK(lstat(path.c_str(), &info) == 0);
  return info;
}

bool is_whiteout(const std::string& path) {
  const struct stat info = stat_of(path);
  return S_ISCHR(info.st_mode) && info.st_rdev == makedev(0, 0);
}

std::string attribute(const std::string& path, const char* name) {
  char value[64];
  const ssize_t length = lgetxattr(path.c_str(), name, value, sizeof value);
  return length < 0 ? std::string() : std::string(value, static_cast<size_t>(length));
}

}  // namespace

TEST_CASE("a layer is unpacked with all attributes") {
  if (!is_root()) return;
  TempDir dir;
  const std::string long_name = "usr/share/" + std::string(120, 'n') + "/Főtanúsítvány.crt";
  const std::string capability(
      "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00", 20);
  TarBuilder tar;
  tar.directory("./", 0755).directory("usr/", 0750).file("usr/bin/su", "program", 04755);
  tar.add({.name = "home/me/file", .mode = 0600, .uid = 1000, .gid = 100}, "mine");
  tar.symlink("bin", "usr/bin")
      .symlink("etc/mtab", "/proc/mounts")
      .add({.name = "usr/bin/sudo", .type = '1', .target = "usr/bin/su", .mode = 04755});
  tar.file(long_name, "certificate").add({.name = "run/pipe", .type = '6', .mode = 0622});
  tar.pax({{"SCHILY.xattr.security.capability", capability},
           {"SCHILY.xattr.user.note", "x"},
           {"SCHILY.xattr.trusted.overlay.opaque", "y"}});
  tar.file("usr/bin/ping", "ping", 0755);
  tar.file("large", std::string(3'000'000, 'l'));

  const auto stats = unpack(tar.finish(), dir.path());
  REQUIRE_MESSAGE(stats.ok(), stats.error().message);
  CHECK(stats->entries == 11);
  CHECK(stats->content_bytes == 3'000'000 + 7 + 4 + 11 + 4);
  CHECK((stat_of(dir.path() + "/usr/bin/su").st_mode & 07777) == 04755);
  CHECK(stat_of(dir.path() + "/usr/bin/su").st_nlink == 2);
  CHECK(stat_of(dir.path() + "/usr/bin/su").st_mtime == 1'700'000'000);
  CHECK((stat_of(dir.path() + "/usr").st_mode & 07777) == 0750);
  CHECK(stat_of(dir.path() + "/home/me/file").st_uid == 1000);
  CHECK(stat_of(dir.path() + "/home/me/file").st_gid == 100);
  CHECK(S_ISFIFO(stat_of(dir.path() + "/run/pipe").st_mode));
  CHECK(std::filesystem::read_symlink(dir.path() + "/etc/mtab") == "/proc/mounts");
  CHECK(read_file(dir.path() + "/" + long_name) == "certificate");
  CHECK(read_file(dir.path() + "/large").size() == 3'000'000);
  CHECK(attribute(dir.path() + "/usr/bin/ping", "security.capability") == capability);
  CHECK(attribute(dir.path() + "/usr/bin/ping", "user.note") == "x");
  CHECK(attribute(dir.path() + "/usr/bin/ping", "trusted.overlay.opaque").empty());
}

TEST_CASE("a device node is for root alone, unless every user has that device") {
  if (!is_root()) return;
  TempDir dir;
  TarBuilder tar;
  tar.add({"null", '3', "", 0666, 1000, 100, 1, 3})
      .add({"mem", '3', "", 0666, 1000, 100, 1, 1})
      .add({"ram", '4', "", 0666, 1000, 100, 1, 3})
      .add({"link", '1', "mem", 0666, 1000, 100});
  REQUIRE(unpack(tar.finish(), dir.path()).ok());
  CHECK(stat_of(dir.path() + "/null").st_mode == (S_IFCHR | 0666));
  CHECK(stat_of(dir.path() + "/null").st_rdev == makedev(1, 3));
  CHECK(stat_of(dir.path() + "/mem").st_mode == (S_IFCHR | 0600));
  CHECK(stat_of(dir.path() + "/mem").st_uid == 0);
  CHECK(stat_of(dir.path() + "/ram").st_mode == (S_IFBLK | 0600));
}

TEST_CASE("links are followed inside the layer, and a hard link to one changes nothing outside") {
  if (!is_root()) return;
  TempDir dir;
  const std::string outside = dir.make("outside");
  const std::string layer = dir.make("layer");
  const mode_t mode = stat_of(outside).st_mode;
  TarBuilder tar;
  tar.directory(outside).symlink("out", outside).file("out/new/a", "a").hard_link("h", "out");
  tar.symlink("up", "../..").file("up/b", "b").file("nowhere/../c", "c");
  REQUIRE(unpack(tar.finish(), layer).ok());
  CHECK(read_file(layer + outside + "/new/a") == "a");
  CHECK(read_file(layer + "/b") == "b");
  CHECK(read_file(layer + "/c") == "c");
  CHECK(stat_of(layer + outside).st_mtime == 1'700'000'000);
  CHECK(std::filesystem::is_empty(outside));
  CHECK(stat_of(outside).st_mode == mode);
}

TEST_CASE("whiteouts become what overlayfs understands") {
  if (!is_root()) return;
  TempDir dir;
  TarBuilder tar;
  tar.file("a/.wh.gone", "").file("b/.wh..wh..opq", "").file("b/new", "n");
  tar.file(".wh.replaced", "")
      .directory("replaced")
      .file("replaced/own", "o");  // deleted from the lower layers, and created again here
  // Created here, and then deleted from the lower layers.
  tar.directory("hidden").file("hidden/own", "o").file(".wh.hidden", "");
  tar.file("kept", "k").file(".wh.kept", "");
  tar.add({.name = "char", .type = '3'}).file(".wh..wh.plnk", "");
  const auto stats = unpack(tar.finish(), dir.path());
  REQUIRE_MESSAGE(stats.ok(), stats.error().message);
  CHECK(is_whiteout(dir.path() + "/a/gone"));
  CHECK(attribute(dir.path() + "/b", "trusted.overlay.opaque") == "y");
  CHECK(attribute(dir.path() + "/replaced", "trusted.overlay.opaque") == "y");
  CHECK(attribute(dir.path() + "/hidden", "trusted.overlay.opaque") == "y");
  CHECK(read_file(dir.path() + "/hidden/own") == "o");
  CHECK(read_file(dir.path() + "/kept") == "k");
  CHECK(is_whiteout(dir.path() + "/char"));
  CHECK_FALSE(std::filesystem::exists(dir.path() + "/.wh..wh.plnk"));
}

TEST_CASE("the last entry of a name counts") {
  if (!is_root()) return;
  TempDir dir;
  TarBuilder tar;
  tar.file("a", "first").file("a", "second").symlink("b", "a").file("b", "file now");
  tar.directory("c")
      .file("c/inside", "i")
      .file("c", "no directory any more")
      .directory("d", 0700)
      .directory("d", 0711);
  REQUIRE(unpack(tar.finish(), dir.path()).ok());
  CHECK(read_file(dir.path() + "/a") == "second");
  CHECK(read_file(dir.path() + "/b") == "file now");
  CHECK(read_file(dir.path() + "/c") == "no directory any more");
  CHECK((stat_of(dir.path() + "/d").st_mode & 0777) == 0711);
}

TEST_CASE("hostile layers are refused with a clear error, and nothing outside is touched") {
  if (!is_root()) return;
  std::string deep;
  for (int i = 0; i < 10'000; ++i) deep += "d/";
  std::string deep_but_short;
  for (int i = 0; i < 300; ++i) deep_but_short += "d/";
  TempDir dir;
  const std::string outside = dir.make("outside");
  std::ofstream(outside + "/victim") << "untouched";
  struct Case {
    const char* name;
    TarBuilder tar;
    const char* expected;
  };
  const Case cases[] = {
      {"traversal", TarBuilder().file("../victim", "x"), "\"..\""},
      {"traversal in the middle", TarBuilder().directory("a").file("a/../../victim", "x"),
       "\"..\""},
      {"through an absolute symlink", TarBuilder().symlink("out", outside).file("out/victim", "x"),
       "symbolic link"},
      {"through a relative symlink",
       TarBuilder().symlink("a/out", "../../outside").file("a/out/victim", "x"), "symbolic link"},
      {"a directory through a symlink", TarBuilder().symlink("out", outside).directory("out/made"),
       "symbolic link"},
      {"a link through a symlink", TarBuilder().symlink("out", outside).symlink("out/made", "x"),
       "symbolic link"},
      {"a whiteout through a symlink",
       TarBuilder().symlink("out", outside).file("out/.wh.victim", ""), "symbolic link"},
      {"opaque through a symlink",
       TarBuilder().symlink("out", outside).file("out/.wh..wh..opq", ""), "symbolic link"},
      {"a hard link out", TarBuilder().hard_link("h", "../outside/victim"), "\"..\""},
      {"an absolute hard link", TarBuilder().hard_link("h", outside + "/victim"), "does not exist"},
      {"a hard link through a symlink",
       TarBuilder().symlink("out", outside).hard_link("h", "out/victim"), "symbolic link"},
      {"a hard link to a directory", TarBuilder().directory("f").hard_link("h", "f"), "hard link"},
      {"a hard link to itself", TarBuilder().file("h", "x").hard_link("h", "h"), "hard link"},
      {"a hard link to a whiteout", TarBuilder().file(".wh.w", "").hard_link("h", "w"),
       "hard link"},
      {"a whiteout of nothing", TarBuilder().file(".wh.", ""), "whiteout"},
      {"a whiteout of the parent", TarBuilder().file("a/.wh...", ""), "whiteout"},
      {"a file as a parent", TarBuilder().file("f", "x").file("f/g", "x"), "through a file"},
      {"a fifo as a parent", TarBuilder().add({.name = "p", .type = '6'}).file("p/g", "x"),
       "through a file"},
      {"the root as a file", TarBuilder().file(".", "x"), "root"},
      {"a path of 20,000 bytes", TarBuilder().file(deep + "f", "x"), "too long"},
      {"a path of 300 parts", TarBuilder().file(deep_but_short + "f", "x"), "parts"},
      {"a name of 300 bytes", TarBuilder().file(std::string(300, 'n'), "x"), "too long"},
      {"garbage", TarBuilder(), "tar archive"},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name));
    const std::string directory = "layer" + std::to_string(&one - cases);
    const bool garbage = std::string_view(one.name) == "garbage";
    const auto stats =
        unpack(garbage ? std::string(5000, 'g') : one.tar.finish(), dir.make(directory));
    REQUIRE_FALSE(stats.ok());
    CHECK(stats.error().code == Errc::kInvalid);
    const bool has_expected = stats.error().message.find(one.expected) != std::string::npos;
    CHECK_MESSAGE(has_expected, stats.error().message);
    CHECK(stats.error().message.size() < 400);
    CHECK(read_file(outside + "/victim") == "untouched");
    CHECK(count_files(outside) == 1);
  }
}

TEST_CASE("the limits for a layer hold") {
  if (!is_root()) return;
  TempDir dir;
  TarBuilder many;
  for (int i = 0; i < 200; ++i) many.file("f" + std::to_string(i), "x");
  auto stats = unpack(many.finish(), dir.make("many"), {.max_entries = 100});
  REQUIRE_FALSE(stats.ok());
  CHECK(stats.error().code == Errc::kLimit);

  stats = unpack(TarBuilder().file("f", std::string(2'000'000, 'x')).finish(), dir.make("large"),
                 {.max_bytes = 1'000'000});
  REQUIRE_FALSE(stats.ok());
  CHECK(stats.error().code == Errc::kLimit);

  stats = unpack(TarBuilder().file("f", "x").finish(), dir.make("full"),
                 {.min_free_bytes = uint64_t{1} << 60});
  REQUIRE_FALSE(stats.ok());
  CHECK(stats.error().code == Errc::kLimit);
  CHECK(stats.error().message.find("full") != std::string::npos);
}

TEST_CASE("a truncated tar gives an error or complete entries, never half a file") {
  if (!is_root()) return;
  TarBuilder builder;
  for (int i = 0; i < 8; ++i) builder.file("f" + std::to_string(i), std::string(1000, 'x'));
  const std::string tar = builder.finish();
  for (size_t cut = 0; cut < tar.size(); cut += 97) {
    CAPTURE(cut);
    TempDir dir;
    const auto stats = unpack(tar.substr(0, cut), dir.path());
    if (!stats.ok()) continue;
    for (const auto& file : std::filesystem::directory_iterator(dir.path()))
      CHECK(file.file_size() == 1000);
  }
}

}  // namespace es::layers
