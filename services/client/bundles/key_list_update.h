#pragma once
// Takes the key list from a bundle. This comes before all else, and does not depend on the rest of
// the bundle: the list has its own signature.

#include <string>
#include <string_view>

#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/config/settings.h"

namespace es::client::bundles {

// Returns the cluster's list, which may be none. Errors: those of the daemon; kCorrupt.
Result<bundle::KeyList> fetch_key_list(EngineClient& engine);

// Has the daemon take the list `text`, if it is valid and newer; a manager passes it on to the
// cluster. Errors: those of the daemon.
Status offer_key_list(EngineClient& engine, std::string_view text);

// On a board: takes a newer list from `start`, the untrusted first bytes of a bundle, and returns
// whom the board trusts afterwards. It needs no daemon. Errors: kIo, only without one.
Result<bundle::Trust> update_trust(EngineClient& engine, const config::Settings& settings,
                                   std::string_view start);

// Calls update_trust() for a file, and opens it. Errors: those of BundleFile::open().
Result<bundle::BundleFile> open_trusted(EngineClient& engine, const config::Settings& settings,
                                        const std::string& path);

}  // namespace es::client::bundles
