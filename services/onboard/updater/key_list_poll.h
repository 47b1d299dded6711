#pragma once
// Asks the URLs of edgeswarm.conf for a newer key list. A thief's bundle can change the URLs and the
// window of a channel, and keep its manager busy, so this depends on nothing that a bundle can set.

#include <string>

#include "services/onboard/updater/channels.h"

namespace es::client::channel {

// Does nothing on a board without a root key. The timer asks a URL only if that is due, which it notes
// in `cache_directory`. A server that fails is no error: it may be long gone. Errors: kIo.
Status poll_key_lists(EngineClient& engine, const ChannelOptions& options,
                      const std::string& cache_directory, WallTime now);

}  // namespace es::client::channel
