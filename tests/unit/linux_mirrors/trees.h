#pragma once
// Trees for the tests of passes: random changes, and a description that shares no code with them.

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <map>
#include <thread>
#include <vector>

#include "core/base/prng.h"
#include "platform/linux/mirrors/change_tracker.h"
#include "platform/linux/mirrors/pass_receiver.h"
#include "platform/linux/mirrors/pass_sender.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::mirrors {

inline std::vector<std::string> paths_below(const std::string& root) {
  std::vector<std::string> paths{""};
  for (const auto& one : std::filesystem::recursive_directory_iterator(root))
    paths.push_back(one.path().string().substr(root.size()));
  std::ranges::sort(paths);
  return paths;
}

inline std::string describe_content(const std::string& path, off_t size) {
  std::string text = " size " + std::to_string(size) + " content " +
                     std::to_string(std::hash<std::string>()(os::read_file(path, 1 << 30).value()));
  const os::FileHandle file(open(path.c_str(), O_RDONLY));
  for (off_t at = 0; (at = lseek(file.get(), at, SEEK_DATA)) >= 0;) {
    text += " data " + std::to_string(at);
    text += "-" + std::to_string(at = lseek(file.get(), at, SEEK_HOLE));
  }
  return text;
}

// One line for each file, with all that a copy must keep.
inline std::string describe_tree(const std::string& root) {
  std::string text;
  std::map<ino_t, std::string> first_names;
  for (const std::string& name : paths_below(root)) {
    const std::string path = root + name;
    struct stat info{};
    REQUIRE(lstat(path.c_str(), &info) == 0);
    text += name + " = " + first_names.try_emplace(info.st_ino, name).first->second;
    for (const int64_t number : std::initializer_list<int64_t>{
             info.st_mode, info.st_uid, info.st_gid, info.st_mtim.tv_sec, info.st_mtim.tv_nsec})
      text += " " + std::to_string(number);
    if (S_ISREG(info.st_mode)) text += describe_content(path, info.st_size);
    if (S_ISLNK(info.st_mode)) text += " to " + std::filesystem::read_symlink(path).string();
    for (const char* attribute : {"user.a", "user.b"}) {
      char value[64];
      const ssize_t size = lgetxattr(path.c_str(), attribute, value, sizeof value);
      if (size >= 0) text += attribute + std::string(value, static_cast<size_t>(size));
    }
    text += "\n";
  }
  return text;
}

inline std::string noise(Prng& random, size_t size) {
  std::string bytes(size, '\0');
  for (size_t at = 0; at < size; at += 8) {
    const uint64_t word = random.next();
    std::copy_n(reinterpret_cast<const char*>(&word), std::min<size_t>(8, size - at), &bytes[at]);
  }
  return bytes;
}

inline void write_at(const std::string& path, off_t offset, const std::string& bytes) {
  const os::FileHandle file(open(path.c_str(), O_WRONLY | O_CREAT, 0644));
  REQUIRE(pwrite(file.get(), bytes.data(), bytes.size(), offset) ==
          static_cast<ssize_t>(bytes.size()));
}

// Few names, so that one kind of file often replaces another. Many of these calls fail.
inline void mutate(const std::string& root, Prng& random, int count) {
  const auto below = [&](uint64_t limit) { return static_cast<long>(random.next() % limit); };
  const auto any_path = [&] {
    constexpr const char* kNames[] = {"/a", "/a.b", "/b", "/c"};
    std::string path = root + kNames[below(4)];
    while (std::filesystem::is_directory(std::filesystem::symlink_status(path)) && below(4) > 0)
      path += kNames[below(4)];
    return path;
  };
  for (int i = 0; i < count; ++i) {
    const std::string one = any_path();
    const std::string other = any_path();
    const char* const path = one.c_str();
    const long what = below(18);
    const os::FileHandle file(
        what < 6 ? open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0644) : -1);
    const std::string bytes =
        below(2) == 0 ? noise(random, 1 + below(20'000)) : std::string(9'000, 'x');
    const timespec times[] = {{1, 2}, {below(1 << 30) - 1000, below(1'000'000'000)}};
    [[maybe_unused]] long result = 0;
    if (what < 4) result = pwrite(file.get(), bytes.data(), bytes.size(), below(100'000));
    if (what == 4) result = ftruncate(file.get(), below(150'000));
    if (what == 5)
      fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, below(80'000),
                below(30'000));
    if (what == 6 || what == 7) mkdir(path, 0750);
    if (what == 8 || what == 9) rename(path, other.c_str());
    if (what == 10) REQUIRE(os::remove_tree(one).ok());
    if (what == 11 || what == 12) result = link(path, other.c_str());
    if (what == 13)
      result = below(3) == 0 ? mkfifo(path, 0600) : symlink(below(2) == 0 ? "/none" : "none", path);
    if (what == 14)
      result = lchown(path, static_cast<uid_t>(below(3)), static_cast<gid_t>(below(3)));
    if (what == 15) chmod(path, static_cast<mode_t>(below(010000) | 0700));
    if (what == 16) utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW);
    const char* const attribute = below(2) == 0 ? "user.a" : "user.b";
    if (what == 17 && lremovexattr(path, attribute) != 0)
      lsetxattr(path, attribute, bytes.data(), 1, 0);
  }
}

// Renames some directories, also to the names that others have just left. Many of these calls fail.
inline void shuffle_directories(const std::string& root, Prng& random) {
  for (std::string vacated = "/d"; random.below(5) > 0;) {
    std::vector<std::string> all = paths_below(root);
    std::erase_if(all, [&](const std::string& one) {
      return !std::filesystem::is_directory(std::filesystem::symlink_status(root + one));
    });
    const std::string from = all[random.below(all.size())];
    const std::string to = random.below(2) == 0 ? vacated
                                                : all[random.below(all.size())] + "/" +
                                                      static_cast<char>('a' + random.below(4));
    if (!from.empty() && rename((root + from).c_str(), (root + to).c_str()) == 0) vacated = from;
    if (random.below(4) == 0) mkdir((root + vacated).c_str(), 0700);
    mutate(root, random, 2);
  }
}

struct SocketPair {
  SocketPair() {
    int ends[2];
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    near = os::FileHandle(ends[0]);
    far = os::FileHandle(ends[1]);
  }
  os::FileHandle near;
  os::FileHandle far;
};

struct FakeWriters final : Writers {
  Duration pause_limit() const override { return seconds(60); }
  Result<std::optional<Instant>> pause() override {
    ++pauses;
    if (before_pause) before_pause();
    return std::optional(deadline);
  }
  Status resume() override { return resumed; }

  std::function<void()> before_pause;
  Instant deadline = kNever;
  Status resumed;
  int pauses = 0;
};

// A volume and its mirror.
struct MirroredTree {
  // Returns the sender's error, or "ok".
  std::string pass() {
    SocketPair sockets;
    std::thread receiver([&] {
      received = receive(sockets.far.get()).value_or({});
      sockets.far = {};
    });
    const Result<SentPass> result = send(sockets.near.get());
    sockets.near = {};
    receiver.join();
    if (result.ok()) sent = *result;
    sent_bytes = result.ok() ? result->sent_bytes : 0;
    return result.ok() ? "ok" : result.error().message;
  }
  Result<ReceivedPass> receive(int socket) const {
    const auto open = [this](const MirrorIds& ids) -> Result<MirrorGroup> {
      const MirrorGroup named(disk, ids);
      if (!is_recovered) ES_CHECK(named.recover(cancellation));
      return named;
    };
    return receive_pass(socket, {}, open, [] {}, cancellation);
  }
  PassSource pass_source() {
    return {source, [this] { return origin; }, index,   settling_delay, comparison_time, comparison,
            id,     stamp_directory,           at_boot, sends_index,    is_move};
  }
  Result<SentPass> send(int socket) {
    ES_TRY(const auto all, send_pass(socket, {pass_source()}, writers, cancellation));
    return all.front();
  }
  MirrorState state() const { return MirrorStates(group.states().value())[id]; }
  bool is_complete() const { return state().is_complete(); }
  std::string original() const { return describe_tree(source); }
  std::string copy() const { return describe_tree(mirror.data_path()); }

  layers::TempDir directory;
  std::string source = directory.make("source");
  std::string disk = directory.make("disk");
  VolumeMirrorId id{{0, 1}};
  MirrorGroup group{disk, {id}};
  MirrorDirectory mirror = group.directory_of(id);
  Origin origin{{"db", {}, {}}, {}, WallTime{1}};
  FakeWriters writers;
  TreeIndex index;
  Duration settling_delay = kSettlingDelay;
  os::Cancellation cancellation;
  Duration comparison_time;
  uint64_t comparison = 0;
  bool is_recovered = false;
  bool is_move = false;
  bool sends_index = false;
  std::string stamp_directory;
  std::shared_ptr<const BootDirectories> at_boot;
  SentPass sent;  // of the last pass that has succeeded
  uint64_t sent_bytes = 0;
  ReceivedPass received;
};

}  // namespace es::mirrors
