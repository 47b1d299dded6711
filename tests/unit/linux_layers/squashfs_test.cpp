// The kernel and unsquashfs read from a pack what the plain directory of the same layer has.

#include <doctest.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <cstdlib>
#include <map>
#include <set>

#include "core/base/text.h"
#include "platform/linux/layers/pack_mount.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_layers/stored_layers.h"

namespace es::layers {

namespace {

namespace fs = std::filesystem;

std::string describe_xattrs(const fs::path& path) {
  std::string names(4096, '\0');
  names.resize(static_cast<size_t>(
      std::max<ssize_t>(llistxattr(path.c_str(), names.data(), names.size()), 0)));
  std::map<std::string, std::string> sorted;
  for (const std::string_view name : split_nonempty(names, '\0')) {
    std::string value(4096, '\0');
    const ssize_t size =
        lgetxattr(path.c_str(), std::string(name).c_str(), value.data(), value.size());
    if (name != "security.selinux")
      sorted[std::string(name)] = value.substr(0, static_cast<size_t>(size));
  }
  std::string text;
  for (const auto& [name, value] : sorted) text += " " + name + "=" + value;
  return text;
}

// Returns one line for each path. Each file is also looked up by its name.
std::set<std::string> describe(const std::string& root) {
  std::set<std::string> lines;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(root)) {
    struct stat info{};
    CHECK(lstat(entry.path().c_str(), &info) == 0);
    std::string line = entry.path().string().substr(root.size());
    // Some file systems count no links of directories.
    for (const uint64_t number : std::initializer_list<uint64_t>{
             info.st_mode, info.st_uid, info.st_gid, info.st_rdev,
             static_cast<uint64_t>(info.st_mtime), S_ISDIR(info.st_mode) ? 0 : info.st_nlink})
      line += " " + std::to_string(number);
    if (S_ISREG(info.st_mode)) line += " " + digest_of(read_file(entry.path()));
    if (S_ISLNK(info.st_mode)) line += " -> " + fs::read_symlink(entry.path()).string();
    lines.insert(line + describe_xattrs(entry.path()));
  }
  return lines;
}

std::string random_content(Prng& random) {
  constexpr size_t kBlock = kPackBlockBytes;
  constexpr size_t kSizes[] = {
      0, 1, 31, 700, 9'000, kBlock - 1, kBlock, kBlock + 1, 3 * kBlock + 77};
  const size_t size = kSizes[random.next() % (random.next() % 8 == 0 ? 9 : 5)];
  std::string content;
  while (content.size() < size) {
    const uint64_t kind = random.next() % 3;
    const size_t part = std::min(kBlock, size - content.size());
    content +=
        kind == 0 ? incompressible(random.next(), part) : std::string(part, kind == 1 ? 'x' : '\0');
  }
  return content;
}

// Names repeat, so that entries replace each other. An entry that the tree refuses is left out.
std::string random_layer(uint64_t seed) {
  Prng random(seed);
  const auto pick = [&](size_t count) { return static_cast<uint32_t>(random.next() % count); };
  std::vector<std::string> directories{""};
  std::vector<std::string> files;
  TarBuilder tar;
  for (uint32_t count = pick(seed % 5 == 0 ? 3'000 : 150), number = 0; number < count; ++number) {
    const std::string parent = directories[pick(2) == 0 ? 0 : pick(directories.size())];
    const std::string name =
        std::string(1 + pick(pick(4) == 0 ? 200 : 3), static_cast<char>('a' + pick(3))) +
        std::to_string(pick(count));
    TarBuilder::Header header{
        .name = parent + name, .mode = pick(010000), .uid = pick(3) * 70'000, .gid = pick(2'000)};
    if (pick(6) == 0)
      tar.pax({{"SCHILY.xattr.user.note", std::string(1 + pick(900), 'n')},
               {"SCHILY.xattr.trusted.mark", pick(2) == 0 ? "" : name}});
    const uint32_t kind = pick(16);
    if (kind < 2 && parent.size() < 600) {
      header.type = '5';
      directories.push_back((header.name += ".d") + "/");
    } else if (kind == 2) {
      header.type = '2';
      header.target = std::string(1 + pick(99), 't');
    } else if (kind == 3 && !files.empty()) {
      header.type = '1';
      header.name += ".link" + std::to_string(number);
      header.target = files[pick(files.size())];
    } else if (kind == 4) {
      header.type = "346"[pick(3)];
      header.device_major = 1 + pick(4'000);
      header.device_minor = pick(1 << 20);
    } else if (kind == 5) {
      header.name = parent + (pick(4) == 0 ? ".wh..wh..opq" : ".wh." + name);
    }
    if (header.type != '5' && kind != 5) files.push_back(header.name);
    tar.add(header, header.type == '0' ? random_content(random) : "");
  }
  return tar.finish();
}

void check_random_layers(uint64_t first_seed, uint64_t count) {
  if (!is_root()) return;
  const bool has_unsquashfs =
      !skipped_unless(std::system("command -v unsquashfs >/dev/null") == 0, "needs unsquashfs");
  for (uint64_t seed = first_seed; seed < first_seed + count; ++seed) {
    CAPTURE(seed);
    StoredLayers layers;
    if (skipped_unless(layers.store.can_mount_packs(), "needs loop devices and SquashFS")) return;
    const std::string tar = random_layer(seed);
    const std::string diff_id = layers.add(tar, {.min_mounted_bytes = UINT64_MAX});
    CHECK((layers.archive(diff_id) == tar));
    const auto expected =
        describe(layers.store.layers_dir() + "/" + LayerStore::layer_name(diff_id));
    const std::string point = layers.directory.path() + "/point";
    const auto mount = PackMount::mount(layers.pack_path(diff_id), point, [] { return false; });
    REQUIRE_MESSAGE(mount.ok(), mount.error().message);
    CHECK((describe(point + "/tree") == expected));
    if (!has_unsquashfs) continue;
    const std::string copy = layers.directory.path() + "/copy";
    REQUIRE(std::system(
                ("unsquashfs -q -n -p 1 -d " + copy + " " + layers.pack_path(diff_id)).c_str()) ==
            0);
    CHECK((describe(copy + "/tree") == expected));
  }
}

}  // namespace

TEST_CASE("random trees are the same in a pack and in a directory") { check_random_layers(0, 8); }

// With zstd's checksum, Linux 7.3 fails on those that end just after the border of a page.
TEST_CASE("slow: the kernel reads full blocks that end at any offset in a page") {
  if (!is_root()) return;
  StoredLayers layers;
  if (skipped_unless(layers.store.can_mount_packs(), "needs loop devices and SquashFS")) return;
  const std::string content(4096 * kPackBlockBytes, 'x');
  const std::string diff_id = layers.add(TarBuilder().file("file", content).finish());
  const std::string point = layers.directory.path() + "/point";
  const auto mount = PackMount::mount(layers.pack_path(diff_id), point, [] { return false; });
  CHECK((os::read_file(point + "/tree/file", content.size()).value_or("") == content));
}

TEST_CASE("slow: many random trees are the same in a pack and in a directory") {
  check_random_layers(100, 100);
}

}  // namespace es::layers
