#include <array>

#include "core/model/volume_mirror.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

template <const char* const& kLabel>
Status set_mirror_label(Json& spec, const std::string& text) {
  ES_CHECK(check_mirror_label(kLabel, text));
  spec["Labels"][kLabel] = text;
  return {};
}

constexpr std::array kMirrorFlags{
    SpecFlag{"mirror", "DURATION",
             "Keep a copy of its volumes, of at most this age, on another node, or off",
             set_mirror_label<kMirrorLabel>},
    SpecFlag{"failover", "DURATION",
             "Go on with that copy when its node or disk is lost for this long, or off",
             set_mirror_label<kFailoverLabel>},
};

}  // namespace

std::span<const SpecFlag> mirror_flags() { return kMirrorFlags; }

}  // namespace es::cli
