#pragma once
// The files of the dashboard's page (page/), which the binary contains in compressed form.

#include <optional>
#include <string_view>

#include "services/http/message.h"

namespace es::cli {

// `path`: "/" or "/NAME". Returns nothing if there is no such file.
std::optional<http::Response> dashboard_file(std::string_view path);

}  // namespace es::cli
