#include "services/onboard/updater/stored_channels.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/shared/config/settings.h"

namespace es::client::channel {

namespace {

constexpr size_t kMaxStoredChannelsBytes = 2 << 20;

struct StoredChannelsFile {
  StoredChannels channels = {};

  static constexpr auto kFields = field_list(field(1, "Channels", &StoredChannelsFile::channels));
};

}  // namespace

StoredChannels read_stored_channels(const std::string& data_dir) {
  const std::string bytes =
      os::read_file(config::stored_channels_in(data_dir), kMaxStoredChannelsBytes).value_or("");
  return wire::decode<StoredChannelsFile>(bytes).value_or({}).channels;
}

std::vector<Channel> stored_rows(const std::string& data_dir) {
  std::vector<Channel> rows;
  for (const auto& [name, settings] : read_stored_channels(data_dir))
    rows.push_back({.name = name, .settings = settings});
  return rows;
}

Status store_channels(const std::string& data_dir, const std::vector<Channel>& rows,
                      const std::string& memory_dir) {
  StoredChannelsFile file;
  for (const Channel& row : rows) {
    ChannelSettings settings = row.settings;
    settings.window.clear();
    if (settings != ChannelSettings()) file.channels[row.name] = std::move(settings);
  }
  const std::string path = config::stored_channels_in(data_dir);
  const std::string target = memory_dir.empty() ? "" : config::stored_channels_in(memory_dir);
  const bool is_in_place = os::link_target(AT_FDCWD, path.c_str()) == target;
  if (file.channels == read_stored_channels(data_dir) && (is_in_place || file.channels.empty()))
    return {};
  ES_CHECK(os::write_file_atomically(target.empty() ? path : target, wire::encode(file), 0600));
  if (target.empty() || is_in_place) return {};
  ES_CHECK(os::remove_file(path));
  return symlink(target.c_str(), path.c_str()) == 0 ? Status()
                                                    : os::os_error("cannot link " + path);
}

}  // namespace es::client::channel
