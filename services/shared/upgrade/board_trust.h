#pragma once
// The newest key list that a board has seen. It is a file in the data directory, so that it also
// counts without a daemon, and after the board has left its cluster. All functions block.

#include <string>
#include <string_view>

#include "services/shared/bundle/key_list.h"
#include "services/shared/config/settings.h"

namespace es::upgrade {

// Returns whom the board trusts now. If its list is damaged, or of another root key, it accepts only
// bundles with a list. `data_dir` is that of the daemon, whatever `settings` say.
bundle::Trust read_trust(const config::Settings& settings, const std::string& data_dir);

// Stores the untrusted list `text` if the board's root key has signed it, and it is newer than the
// board's. Ignores any other text. Errors: kIo.
Status store_key_list(const config::Settings& settings, const std::string& data_dir,
                      std::string_view text);

}  // namespace es::upgrade
