#pragma once
// A manager's side of a stick in a worker (docs/internals/formats/bundle.md#from-a-worker). The worker is
// trusted no more than a web server.

#include <string>

namespace es::client::channel {

// The process wire::kStickProcessName. `config_path` may be empty. Returns its exit code.
int serve_stick_of_worker(const std::string& endpoint, const std::string& config_path);

}  // namespace es::client::channel
