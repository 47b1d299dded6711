// A write with O_DIRECT, as MariaDB makes them, sets the ctime when it is submitted. A card may
// complete it many seconds later, and nothing marks the file then.

// This comes first, because other tests in this translation unit need it, and glibc before 2.36
// cannot compile it after <linux/aio_abi.h>.
#include <sys/mount.h>

#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include <future>

#include "tests/unit/linux_mirrors/trees.h"

namespace es::mirrors {
namespace {

// An ext4 on a loop device, mounted at `path` for the lifetime of this object.
class LoopMount {
 public:
  LoopMount(const std::string& image, const std::string& size, std::string path)
      : path_(std::move(path)),
        is_mounted_(std::system(("mkfs.ext4 -q -b 4096 -O ^has_journal " + image + " " + size +
                                 " >/dev/null && mount -o loop,noatime " + image + " " + path_)
                                    .c_str()) == 0) {}
  ~LoopMount() {
    if (is_mounted_) CHECK(std::system(("umount " + path_).c_str()) == 0);
  }
  bool is_mounted() const { return is_mounted_; }

 private:
  const std::string path_;
  const bool is_mounted_;
};

// An asynchronous write of one page with O_DIRECT.
class DirectWrite {
 public:
  DirectWrite() { REQUIRE(syscall(SYS_io_setup, 1, &context_) == 0); }
  ~DirectWrite() { syscall(SYS_io_destroy, context_); }

  bool submit(int file, off_t offset) {
    iocb request{};
    request.aio_fildes = static_cast<uint32_t>(file);
    request.aio_lio_opcode = IOCB_CMD_PWRITE;
    request.aio_buf = reinterpret_cast<uintptr_t>(page_);
    request.aio_nbytes = sizeof page_;
    request.aio_offset = offset;
    iocb* requests[] = {&request};
    return syscall(SYS_io_submit, context_, 1, requests) == 1;
  }
  bool wait() {
    io_event event{};
    return syscall(SYS_io_getevents, context_, 1, 1, &event, nullptr) == 1 && event.res > 0;
  }

 private:
  alignas(4'096) char page_[4'096] = "a new row";
  aio_context_t context_ = 0;
};

// The disk of the volume stalls, because its image lies on a file system that is frozen.
void check_stalled_write(off_t size, Duration settling_delay) {
  if (!layers::is_root()) return;
  MirroredTree tree;
  tree.settling_delay = settling_delay;
  const std::string backing_path = tree.directory.make("backing");
  const LoopMount backing(tree.directory.path() + "/image", "64M", backing_path);
  if (skipped_unless(backing.is_mounted(), "needs mkfs.ext4 and loop devices")) return;
  const LoopMount volume(backing_path + "/image", "32M", tree.source);
  REQUIRE(volume.is_mounted());

  Prng random(1);
  const std::string table = tree.source + "/table";
  write_at(table, 0, noise(random, static_cast<size_t>(size)));
  const os::FileHandle file(open(table.c_str(), O_RDWR | O_DIRECT));
  REQUIRE(fallocate(file.get(), 0, size, 1 << 16) == 0);
  REQUIRE(syncfs(file.get()) == 0);
  REQUIRE(tree.pass() == "ok");

  const os::FileHandle frozen(open(backing_path.c_str(), O_RDONLY));
  DirectWrite row;
  REQUIRE(ioctl(frozen.get(), FIFREEZE, 0) == 0);
  auto passes = std::async(std::launch::async, [&] {
    if (!row.submit(file.get(), size)) return false;
    const Instant settled = os::steady_now() + settling_delay;
    while (os::steady_now() < settled && tree.pass() == "ok") continue;
    return tree.pass() == "ok" && tree.pass() == "ok";
  });
  passes.wait_for(std::chrono::seconds(20));  // a read that misses the cache stalls, too
  REQUIRE(ioctl(frozen.get(), FITHAW, 0) == 0);
  REQUIRE(passes.get());
  REQUIRE(row.wait());

  REQUIRE(tree.pass() == "ok");
  CHECK((os::read_file(tree.mirror.data_path() + "/table", 1 << 30).value() ==
         os::read_file(table, 1 << 30).value()));
}

TEST_CASE("slow: a direct write to a small file is mirrored, although the disk has stalled") {
  check_stalled_write(128 << 10, kSettlingDelay);
}

TEST_CASE("slow: a direct write to reserved space of a tracked file may outlast every delay") {
  check_stalled_write(2 << 20, Duration());
}

}  // namespace
}  // namespace es::mirrors
