#include "services/cli/site/bundle_finder.h"

#include <sched.h>
#include <sys/mount.h>

#include <climits>
#include <cstdlib>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"

namespace es::cli::site {

namespace {

// On the card image, /etc/edgeswarm.conf is a link into the boot partition.
std::string real_directory_of(const std::string& file) {
  char resolved[PATH_MAX];
  const std::string path = realpath(file.c_str(), resolved) != nullptr ? resolved : file;
  return path.substr(0, path.rfind('/'));
}

bool mount_stick(const std::string& device, const std::string& target) {
  constexpr auto kFlags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_SILENT;
  for (const char* type : {"vfat", "exfat", "ext4"}) {
    if (mount(device.c_str(), target.c_str(), type, kFlags, nullptr) == 0) return true;
  }
  return false;
}

}  // namespace

// As a slave, the namespace keeps nothing mounted that the daemon unmounts.
Status BundleFinder::prepare_mount_point(const std::string& path) {
  if (!has_namespace_ &&
      (unshare(CLONE_NEWNS) != 0 || mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0))
    return os::os_error("cannot look for a USB stick");
  has_namespace_ = true;
  umount2(path.c_str(), MNT_DETACH);  // it fails unless an earlier stick is there
  return os::make_directories(path, 0700);
}

Result<es::bundle::BundleFile> BundleFinder::find() {
  const std::string& name = settings_.site.bundle;
  const auto open_in = [&](const std::string& directory) {
    return es::bundle::BundleFile::open(directory + "/" + name, &settings_.bundle_keys);
  };
  auto found = open_in(real_directory_of(settings_.config_file));
  const std::string target = settings_.run_dir + "/usb-stick";
  os::DirectoryReader devices("/dev");
  for (const dirent* device; !found.ok() && devices && (device = devices.next()) != nullptr;) {
    if (!std::string_view(device->d_name).starts_with("sd")) continue;
    ES_CHECK(prepare_mount_point(target));
    if (!mount_stick(std::string("/dev/") + device->d_name, target)) continue;
    auto on_stick = open_in(target);
    if (on_stick.ok() || on_stick.error().code != Errc::kNotFound) found = std::move(on_stick);
  }
  if (found.ok()) return found;
  if (has_namespace_) ES_CHECK(prepare_mount_point(target));
  if (found.error().code != Errc::kNotFound) return found;
  return not_found(name + " is not on the card; plug in a USB stick that has it");
}

}  // namespace es::cli::site
