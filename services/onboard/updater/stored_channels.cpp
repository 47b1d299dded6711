#include "services/onboard/updater/stored_channels.h"

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::client::channel {

namespace {

constexpr size_t kMaxStoredChannelsBytes = 2 << 20;

struct StoredChannelsFile {
  StoredChannels channels = {};

  static constexpr auto kFields = field_list(field(1, "Channels", &StoredChannelsFile::channels));
};

std::string stored_channels_path(const std::string& data_dir) { return data_dir + "/channel-urls"; }

}  // namespace

StoredChannels read_stored_channels(const std::string& data_dir) {
  const std::string bytes =
      os::read_file(stored_channels_path(data_dir), kMaxStoredChannelsBytes).value_or("");
  return wire::decode<StoredChannelsFile>(bytes).value_or({}).channels;
}

Status store_channels(const std::string& data_dir, const std::vector<Channel>& rows) {
  StoredChannelsFile file;
  for (const Channel& row : rows) {
    ChannelSettings settings = row.settings;
    settings.window.clear();
    if (settings != ChannelSettings()) file.channels[row.name] = std::move(settings);
  }
  if (file.channels == read_stored_channels(data_dir)) return {};
  return os::write_file_atomically(stored_channels_path(data_dir), wire::encode(file), 0600);
}

}  // namespace es::client::channel
