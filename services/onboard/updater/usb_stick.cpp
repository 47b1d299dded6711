#include "services/onboard/updater/usb_stick.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <sys/file.h>
#include <cerrno>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/shared/config/settings.h"

namespace es::client::channel {

namespace {

constexpr size_t kMaxUsbDevices = 64;
// This is MS_NOSYMFOLLOW, which older C libraries lack. Kernels before 5.10 ignore it.
constexpr unsigned long kMountFollowsNoLinks = 256;

// The kernel refuses O_EXCL for a device that is mounted in any namespace, or is a part of another
// device, and for a disk with such a partition.
bool is_device_in_use(const std::string& device) {
  const os::FileHandle file(
      open(("/dev/" + device).c_str(), O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC));
  return !file && errno == EBUSY;
}

std::set<std::string> usb_devices() {
  std::set<std::string> found;
  os::DirectoryReader devices("/dev");
  while (devices && found.size() < kMaxUsbDevices) {
    const dirent* const entry = devices.next();
    if (entry == nullptr) break;
    if (std::string_view(entry->d_name).starts_with("sd")) found.insert(entry->d_name);
  }
  return found;
}

std::set<std::string> unused_usb_devices() {
  std::set<std::string> found = usb_devices();
  std::erase_if(found, [](const std::string& name) {
    return is_device_in_use(name.substr(0, name.find_first_of("0123456789"))) ||
           is_device_in_use(name);
  });
  return found;
}

// The kernel makes a new file in /dev for each insertion.
std::string insertion_of(const std::string& device) {
  struct stat file{};
  return stat(("/dev/" + device).c_str(), &file) == 0 ? std::to_string(file.st_ino) : "";
}

// Despite MS_SILENT, the driver logs three errors for any other disk, and the log may be on the card.
bool has_exfat_signature(const std::string& device) {
  return os::read_small_file("/dev/" + device, 11).value_or("").ends_with("EXFAT   ");
}

}  // namespace

Result<std::vector<std::unique_ptr<UsbStick>>> UsbStick::find(const std::string& file_name,
                                                              const std::string& run_dir) {
  std::vector<std::unique_ptr<UsbStick>> sticks;
  // A new program that continues a command inherits the mounts of the old one.
  os::DirectoryReader earlier(run_dir + "/usb.sticks");
  for (const dirent* entry; earlier && (entry = earlier.next()) != nullptr;)
    UsbStick(entry->d_name, run_dir).detach();
  const std::set<std::string> devices = unused_usb_devices();
  if (devices.empty()) return sticks;
  // As a slave, the namespace keeps nothing mounted that the daemon unmounts.
  if (unshare(CLONE_NEWNS) != 0 || mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0)
    return os::os_error("cannot look for a USB stick");
  for (const std::string& device : devices) {
    std::unique_ptr<UsbStick> stick(new UsbStick(device, run_dir));
    ES_CHECK(os::make_directories(stick->mount_point_, 0700));
    if (!stick->attach(false) || !stick->has_file(file_name)) continue;
    stick->lock_ = os::FileHandle(
        open(config::stick_lock_in(run_dir).c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
    flock(stick->lock_.get(), LOCK_SH);
    sticks.push_back(std::move(stick));
  }
  return sticks;
}

bool UsbStick::may_exist() { return !unused_usb_devices().empty(); }

std::set<std::string> UsbStick::insertions() {
  std::set<std::string> all;
  for (const std::string& device : usb_devices()) all.insert(insertion_of(device));
  return all;
}

UsbStick::UsbStick(std::string device, const std::string& directory)
    : device_(std::move(device)),
      mount_point_(directory + "/usb.sticks/" + device_),
      insertion_(insertion_of(device_)) {}

UsbStick::~UsbStick() { detach(); }

bool UsbStick::has_file(const std::string& file_name) const {
  struct stat file{};
  return lstat(path_of(file_name).c_str(), &file) == 0 && S_ISREG(file.st_mode);
}

// Without `noload`, ext4 replays its journal even in a read-only mount. Without `errors`, its
// superblock could ask for a kernel panic.
bool UsbStick::attach(bool is_writable) const {
  unsigned long flags = MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_SILENT | kMountFollowsNoLinks;
  if (!is_writable) flags |= MS_RDONLY;
  const auto mount_as = [&](const char* type, const char* options) {
    return mount(("/dev/" + device_).c_str(), mount_point_.c_str(), type, flags, options) == 0;
  };
  if (has_exfat_signature(device_)) return mount_as("exfat", nullptr);
  if (mount_as("vfat", nullptr)) return true;
  // The search ends at a stick that is write-protected, so that errno says this.
  if (errno == EROFS || errno == EACCES) return false;
  return mount_as("ext4", is_writable ? "errors=remount-ro" : "errors=remount-ro,noload");
}

void UsbStick::detach() const { umount2(mount_point_.c_str(), MNT_DETACH); }

Status UsbStick::write(const std::map<std::string, std::string>& files) {
  detach();
  // Another disk may have the name of the device by now.
  if (insertion_of(device_) != insertion_) return unavailable("the USB stick was pulled");
  if (!attach(true)) return os::os_error("cannot write to the USB stick");
  Status written;
  for (const auto& [name, bytes] : files) {
    if (written.ok()) written = os::write_file_atomically(path_of(name), bytes, 0644);
  }
  detach();
  return written;
}

}  // namespace es::client::channel
