#include "platform/linux/volumes/tmpfs.h"

#include <sys/mount.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/mount_calls.h"
#include "platform/linux/os/os_error.h"

namespace es::volumes {

Result<os::FileHandle> new_tmpfs(const std::string& options) {
  constexpr std::pair<std::string_view, unsigned> kFlags[] = {{"nosuid", MOUNT_ATTR_NOSUID},
                                                              {"nodev", MOUNT_ATTR_NODEV},
                                                              {"noexec", MOUNT_ATTR_NOEXEC},
                                                              {"noatime", MOUNT_ATTR_NOATIME},
                                                              {"exec", 0},
                                                              {"ro", 0}};  // attach() handles "ro"
  const os::FileHandle context(os::fsopen("tmpfs", FSOPEN_CLOEXEC));
  if (!context) return os::os_error("cannot create a tmpfs");
  unsigned flags = 0;
  for (const std::string_view option : split_nonempty(options, ',')) {
    const auto* flag = std::ranges::find(kFlags, option, [](const auto& one) { return one.first; });
    const auto [key, value, has_value] = split_key_value(option);
    if (flag != std::end(kFlags))
      flags |= flag->second;
    else if (os::fsconfig(context.get(), has_value ? FSCONFIG_SET_STRING : FSCONFIG_SET_FLAG,
                          key.c_str(), has_value ? value.c_str() : nullptr, 0) != 0)
      return invalid("invalid option for a tmpfs: " + shortened(option));
  }
  const bool is_made = os::fsconfig(context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) == 0;
  os::FileHandle mounted(is_made ? os::fsmount(context.get(), FSMOUNT_CLOEXEC, flags) : -1);
  if (!mounted) return os::os_error("cannot create a tmpfs");
  return mounted;
}

}  // namespace es::volumes
