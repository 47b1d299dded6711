#pragma once
// A manager keeps the URLs that bundles have given its channels in a file, for the times without a
// leader or without a daemon.

#include <map>
#include <string>
#include <vector>

#include "core/model/channel.h"

namespace es::client::channel {

using StoredChannels = std::map<std::string, ChannelSettings>;  // by the name of the channel

// A file that is missing or damaged counts as empty.
StoredChannels read_stored_channels(const std::string& data_dir);
// Returns the same as rows that have nothing but their settings.
std::vector<Channel> stored_rows(const std::string& data_dir);
// Writes nothing if the file has these URLs. Errors: kIo.
// `memory_dir`: unless it is empty, the file goes there, and the card has only a link. A manager with
// autolock uses that, because URLs may have passwords.
Status store_channels(const std::string& data_dir, const std::vector<Channel>& rows,
                      const std::string& memory_dir);

}  // namespace es::client::channel
