#pragma once
// The request that loads an image archive, and its answer.

#include <string_view>

#include "services/cli/console.h"
#include "services/http/client.h"

namespace es::cli {

// The caller adds the archive to upload.
http::ClientRequest load_request(bool quiet);

// `lines`: the daemon's answer, with one JSON object per line. Errors: the one in the answer.
Status print_load_answer(const Console& console, std::string_view lines, bool quiet);

}  // namespace es::cli
