#include "services/shared/upgrade/board_trust.h"

#include <fcntl.h>
#include <sys/file.h>

#include "core/model/key_list.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::upgrade {

namespace {

// The name of a series has no dot.
constexpr const char* kKeyListFile = "/bundles/keys.list";

}  // namespace

bundle::Trust read_trust(const config::Settings& settings, const std::string& data_dir) {
  auto text = os::read_file(data_dir + kKeyListFile, kMaxKeyListBytes);
  if (settings.root_key.empty() || (!text.ok() && text.error().code == Errc::kNotFound))
    return {settings.bundle_keys, settings.root_key};
  return {{},
          settings.root_key,
          bundle::parse_key_list(std::move(text).value_or(""), settings.root_key).value_or({})};
}

Status store_key_list(const config::Settings& settings, const std::string& data_dir,
                      std::string_view text) {
  if (settings.root_key.empty()) return {};
  const auto list = bundle::parse_key_list(text, settings.root_key);
  if (!list.ok()) return {};
  // The daemon and a command may each have a list, and the older one must not be written last.
  const std::string directory = data_dir + "/bundles";
  ES_CHECK(os::make_directories(directory, 0700));
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX) != 0) return os::os_error("cannot lock " + directory);
  if (list->version <= read_trust(settings, data_dir).key_list.version) return {};
  return os::write_file_atomically(data_dir + kKeyListFile, list->text, 0600);
}

}  // namespace es::upgrade
