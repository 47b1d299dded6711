#include "platform/linux/board/device_scan.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/hash.h"
#include "core/base/text.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::board {
namespace {

constexpr int kMaxDeviceLinks = 8;          // ends a cycle of symbolic links
constexpr int kMaxDeviceDepth = 4;          // of directories below one that a service names
constexpr size_t kMaxDeviceEntries = 4096;  // of one directory
constexpr size_t kMaxUdevNameBytes = 63;    // of a USB vendor or model
constexpr unsigned kMemoryMajor = 1;        // /dev/null, /dev/zero and the like

DeviceClass device_class_of(std::string_view path) {
  using enum DeviceClass;
  struct Prefix {
    std::string_view text;
    DeviceClass kind;
  };
  static constexpr Prefix kPrefixes[] = {{"/dev/gpio", kGpio},     {"/dev/i2c-", kI2c},
                                         {"/dev/spidev", kSpi},    {"/dev/video", kVideo},
                                         {"/dev/media", kVideo},   {"/dev/snd/", kSound},
                                         {"/dev/dri/", kDri},      {"/dev/bus/usb/", kUsb},
                                         {"/dev/rfcomm", kSerial}, {"/dev/ttyprintk", kOther}};
  for (const Prefix& prefix : kPrefixes) {
    if (path.starts_with(prefix.text)) return prefix.kind;
  }
  // /dev/tty and /dev/tty1 are consoles; each serial driver adds its own letters.
  const bool is_serial = path.starts_with("/dev/tty") && path.size() > 8 && path[8] > '9';
  return is_serial ? kSerial : kOther;
}

std::string directory_above(const std::string& path) {
  return path.substr(0, std::max<size_t>(path.rfind('/'), 1));
}

bool is_device_file(const struct stat& file) {
  return S_ISCHR(file.st_mode) || S_ISBLK(file.st_mode);
}

// Each new node in /dev has another inode number. udev sets the owner and the mode afterwards.
uint64_t instance_of(const struct stat& file) {
  Hash64 hash;
  for (const uint64_t part :
       std::array<uint64_t, 5>{file.st_rdev, file.st_ino, file.st_uid, file.st_gid, file.st_mode})
    hash.add(part);
  return hash.value();
}

// As udev writes a string of a USB device into the name of a link.
std::string udev_word(std::string_view text) {
  std::string word;
  for (const std::string_view part : split_nonempty(text, ' ')) {
    if (!word.empty()) word += '_';
    for (const char c : part) {
      const bool is_kept = is_alphanumeric(c) || std::string_view("#+-.:=@").find(c) != text.npos ||
                           static_cast<unsigned char>(c) >= 0x80;
      word += is_kept ? c : '_';
    }
  }
  return word;
}

// Adds the IDs of the USB device above `directory` in /sys, if there is one, and the by-id name.
void describe_usb(std::string directory, NodeDevice& device) {
  const Machine files;
  std::string suffix;  // the interface, and the port of a USB serial converter
  for (; directory.size() > 1 && !files.has(directory + "/idVendor");
       directory = directory_above(directory)) {
    if (const std::string port = files.text(directory + "/port_number"); !port.empty())
      suffix = "-port" + port;
    if (const std::string number = files.text(directory + "/bInterfaceNumber"); !number.empty())
      suffix.insert(0, "-if" + number);
  }
  if (directory.size() <= 1) return;
  device.vendor_id = sanitize_text(files.text(directory + "/idVendor"));
  device.product_id = sanitize_text(files.text(directory + "/idProduct"));
  std::string serial = files.text(directory + "/serial");
  // udev ignores such a serial number, too.
  if (std::ranges::any_of(serial, [](unsigned char c) { return c < ' ' || c > 0x7f || c == ','; }))
    serial.clear();
  device.serial_number = sanitize_text(serial);
  const std::string ending = serial.empty() ? "" : "_" + udev_word(serial);
  if (device.kind == DeviceClass::kUsb && !serial.empty()) {
    device.aliases.push_back("/dev/bus/usb/by-id/" + device.vendor_id + "_" + device.product_id +
                             ending);
  } else if (device.kind == DeviceClass::kSerial) {
    const auto word_or = [&](const char* file, const std::string& id) {
      const std::string text = files.text(directory + file);
      return text.empty() ? id : udev_word(text).substr(0, kMaxUdevNameBytes);
    };
    device.aliases.push_back("/dev/serial/by-id/usb-" + word_or("/manufacturer", device.vendor_id) +
                             "_" + word_or("/product", device.product_id) + ending + suffix);
  }
}

class DeviceScanner {
 public:
  explicit DeviceScanner(const DeviceScanHooks& hooks) : hooks_(hooks) {}

  void add_classes() {
    for (const std::string& path : entries_of("/dev")) add_if_classified(path);
    for (const char* directory : {"/dev/snd", "/dev/dri", "/dev/bus/usb"}) {
      for (const std::string& path : devices_below(directory, 1)) add_if_classified(path);
    }
    for (const std::string& link : entries_of("/dev/serial/by-id")) add_path(link);
  }

  void add_name(const std::string& name) {
    if (name.starts_with('/')) return add_path(name);
    const auto paths = hooks_.resolve_cdi(name);
    if (!paths) return;
    for (const std::string& path : *paths) {
      if (path.starts_with('/')) watch_links(path);
    }
    add_group(name, name, *paths);
  }

  std::vector<FoundDevice> take_devices(const std::vector<std::string>& names) {
    std::vector<FoundDevice> devices;
    for (const bool takes_named : {true, false}) {
      for (const auto& [path, found] : found_) {
        const NodeDevice& device = found.device;
        const auto is_its = [&](const std::string& name) { return device.has_name(name); };
        if (devices.size() < kMaxNodeDevices && std::ranges::any_of(names, is_its) == takes_named)
          devices.push_back(found);
      }
    }
    return devices;
  }

 private:
  // Watches the nearest directory that exists.
  void watch(std::string directory) const {
    while (directory != "/" && access(directory.c_str(), F_OK) != 0)
      directory = directory_above(directory);
    hooks_.watch(directory);
  }

  // Also the directories above, because any of them may be a link that changes.
  void watch_links(std::string path) const {
    for (int i = 0; i < kMaxDeviceLinks; ++i) {
      for (std::string above = directory_above(path); above != "/"; above = directory_above(above))
        watch(above);
      const std::string target = os::link_target(AT_FDCWD, path);
      if (target.empty()) return;
      path = target.starts_with('/') ? target : directory_above(path) + "/" + target;
    }
  }

  std::vector<std::string> entries_of(const std::string& directory) const {
    watch(directory);
    std::vector<std::string> paths;
    os::DirectoryReader reader(directory);
    while (const dirent* entry =
               reader && paths.size() < kMaxDeviceEntries ? reader.next() : nullptr)
      paths.push_back(directory + "/" + entry->d_name);
    std::ranges::sort(paths);
    return paths;
  }

  // Includes links to devices, but follows none to a directory.
  std::vector<std::string> devices_below(const std::string& directory, int depth) const {
    std::vector<std::string> devices;
    for (std::string& path : entries_of(directory)) {
      struct stat file{};
      if (lstat(path.c_str(), &file) != 0 || path == "/dev/pts" || path == "/dev/shm") continue;
      if (S_ISDIR(file.st_mode) && depth > 0) {
        for (std::string& below : devices_below(path, depth - 1))
          devices.push_back(std::move(below));
      } else if (stat(path.c_str(), &file) == 0 && is_device_file(file) &&
                 !path.starts_with("/dev/std")) {
        devices.push_back(std::move(path));
      }
    }
    return devices;
  }

  void add_if_classified(const std::string& path) {
    const DeviceClass kind = device_class_of(path);
    struct stat file{};
    if (kind == DeviceClass::kOther || lstat(path.c_str(), &file) != 0 || !is_device_file(file))
      return;
    // The 8250 driver makes nodes for ports that do not exist.
    if (path.starts_with("/dev/ttyS") && Machine().text(sysfs_of(file) + "/type") == "0") return;
    add_device(path, file, kind);
  }

  static std::string sysfs_of(const struct stat& file) {
    return std::string(S_ISCHR(file.st_mode) ? "/sys/dev/char/" : "/sys/dev/block/") +
           std::to_string(major(file.st_rdev)) + ":" + std::to_string(minor(file.st_rdev));
  }

  NodeDevice& add_device(const std::string& path, const struct stat& file, DeviceClass kind) {
    const auto [entry, is_new] = found_.try_emplace(path);
    NodeDevice& device = entry->second.device;
    if (!is_new) return device;
    entry->second = {{path, kind}, instance_of(file)};
    describe_usb(os::resolved_path(sysfs_of(file)), device);
    if (kind == DeviceClass::kSerial && S_ISCHR(file.st_mode) &&
        major(file.st_rdev) != kMemoryMajor)
      serial_paths_.try_emplace(file.st_rdev, path);
    return device;
  }

  static void add_alias(NodeDevice& device, const std::string& name) {
    if (!device.has_name(name)) device.aliases.push_back(name);
  }

  void add_path(const std::string& name) {
    watch_links(name);
    const std::string path = os::resolved_path(name);
    struct stat file{};
    if (path.empty() || stat(path.c_str(), &file) != 0) return;
    if (S_ISDIR(file.st_mode)) {
      const std::vector<std::string> devices = devices_below(path, kMaxDeviceDepth);
      if (!devices.empty()) add_group(path, name, devices);
      return;
    }
    if (!is_device_file(file)) return;
    // A second node for a serial device is another name of it.
    const bool is_second =
        S_ISCHR(file.st_mode) && !found_.contains(path) && serial_paths_.contains(file.st_rdev);
    NodeDevice& device = is_second ? found_.at(serial_paths_.at(file.st_rdev)).device
                                   : add_device(path, file, device_class_of(path));
    if (device_class_of(name) == DeviceClass::kSerial || name.starts_with("/dev/serial") ||
        name.find("/serial/by-") != name.npos || path.starts_with("/dev/pts/"))
      device.kind = DeviceClass::kSerial;
    // Sticks of one model without serial numbers have the same by-id name. The link decides.
    for (auto& [other_path, other] : found_) {
      if (&other.device != &device) std::erase(other.device.aliases, name);
    }
    add_alias(device, name);
  }

  // A directory or a CDI name uses the serial ones among its devices. It changes with any of them,
  // unless they are really in the directory, which a container then shares (runtime/devices.cpp).
  void add_group(const std::string& path, const std::string& name,
                 const std::vector<std::string>& members) {
    const auto is_inside = [&](const std::string& one) {
      return os::resolved_path(one).starts_with(path + "/");
    };
    const bool is_shared = path != "/dev" && std::ranges::all_of(members, is_inside);
    Hash64 instance;
    struct stat file{};
    if (is_shared && stat(path.c_str(), &file) == 0) instance.add(file.st_ino);
    for (const std::string& member : members) {
      if (stat(member.c_str(), &file) != 0) continue;
      if (!is_shared) instance.add(instance_of(file));
      const auto known = found_.find(os::resolved_path(member));
      if (known != found_.end() && known->second.device.kind == DeviceClass::kSerial)
        add_alias(known->second.device, name);
    }
    FoundDevice& group = found_[path];
    group.device.path = path;
    group.instance = instance.value();
    add_alias(group.device, name);
  }

  const DeviceScanHooks& hooks_;
  std::map<std::string, FoundDevice> found_;      // by path
  std::map<uint64_t, std::string> serial_paths_;  // by device number
};

}  // namespace

DeviceScan scan_devices(std::vector<std::string> names, const DeviceScanHooks& hooks) {
  DeviceScanner scanner(hooks);
  scanner.add_classes();
  for (const std::string& name : names) scanner.add_name(name);
  return {scanner.take_devices(names), std::move(names)};
}

}  // namespace es::board
