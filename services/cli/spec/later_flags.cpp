#include <array>

#include "services/cli/spec/flag.h"

namespace es::cli {

namespace {

constexpr std::string_view kSecrets = "secrets are not supported yet; use --env or --mount";
constexpr std::string_view kConfigs = "configs are not supported yet; use --env or --mount";
constexpr std::string_view kWindows = "not supported: applies only to Windows containers";

constexpr std::array kCreateLater{
    LaterFlag{"secret", kSecrets},
    LaterFlag{"config", kConfigs},
    LaterFlag{"credential-spec", kWindows},
    LaterFlag{"isolation", kWindows},
};

constexpr std::array kUpdateLater{
    LaterFlag{"secret-add", kSecrets},      LaterFlag{"secret-rm", kSecrets},
    LaterFlag{"config-add", kConfigs},      LaterFlag{"config-rm", kConfigs},
    LaterFlag{"credential-spec", kWindows}, LaterFlag{"isolation", kWindows},
};

}  // namespace

std::span<const LaterFlag> later_create_flags() { return kCreateLater; }
std::span<const LaterFlag> later_update_flags() { return kUpdateLater; }

}  // namespace es::cli
