#include "services/onboard/updater/stored_channels.h"

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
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

Status store_channels(const std::string& data_dir, const std::vector<Channel>& rows) {
  StoredChannelsFile file;
  for (const Channel& row : rows) {
    ChannelSettings settings = row.settings;
    settings.window.clear();
    if (settings != ChannelSettings()) file.channels[row.name] = std::move(settings);
  }
  if (file.channels == read_stored_channels(data_dir)) return {};
  return os::write_file_atomically(config::stored_channels_in(data_dir), wire::encode(file), 0600);
}

}  // namespace es::client::channel
