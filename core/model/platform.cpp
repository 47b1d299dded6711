#include "core/model/platform.h"

#include <algorithm>
#include <array>

#include "core/base/ascii.h"

namespace es {

namespace {

struct Alias {
  std::string_view name;
  std::string_view architecture;
  std::string_view variant;
};

// Names of the architectures in uname and Debian.
constexpr std::array kAliases = {
    Alias{"x86_64", "amd64", ""}, Alias{"x86-64", "amd64", ""}, Alias{"aarch64", "arm64", ""},
    Alias{"armhf", "arm", "v7"},  Alias{"armv7l", "arm", "v7"}, Alias{"armv7", "arm", "v7"},
    Alias{"armv6l", "arm", "v6"}, Alias{"armv6", "arm", "v6"},  Alias{"armv8l", "arm", "v8"},
    Alias{"armel", "arm", "v6"},
};

// Converts a platform to the names of the OCI image specification.
Platform canonical(const Platform& platform) {
  Platform out{lowered(platform.architecture), lowered(platform.os), lowered(platform.variant)};
  for (const Alias& alias : kAliases) {
    if (out.architecture != alias.name) continue;
    out.architecture = alias.architecture;
    if (out.variant.empty()) out.variant = alias.variant;
  }
  return out;
}

Platform with_version(Platform out) {
  if (out.architecture == "arm" && out.variant.empty()) out.variant = "v7";
  return out;
}

// "v6" → 6; 0 if `variant` is not an ARM version.
int arm_version(std::string_view variant) {
  return variant.size() == 2 && variant[0] == 'v' && variant[1] >= '0' && variant[1] <= '9'
             ? variant[1] - '0'
             : 0;
}

}  // namespace

bool runs_natively(const Platform& node_platform, const Platform& image_platform) {
  const Platform node = with_version(canonical(node_platform));
  const Platform image = with_version(canonical(image_platform));
  if (!image.os.empty() && image.os != node.os) return false;
  if (image.architecture.empty()) return true;
  if (image.architecture != node.architecture) return false;
  if (image.architecture != "arm") return true;
  return arm_version(image.variant) <= arm_version(node.variant);
}

std::optional<Platform> compat_platform(const Platform& node) {
  if (!node.runs_32_bit) return std::nullopt;
  if (has_architecture(node, "arm64")) return Platform{"arm", node.os, "v8"};
  if (has_architecture(node, "amd64")) return Platform{"386", node.os, ""};
  return std::nullopt;
}

bool runs(const Platform& node, const Platform& image) { return suits(node, image, {}); }

bool suits(const Platform& node, const Platform& image, const std::vector<Platform>& variants) {
  const auto is_native = [&](const Platform& one) { return runs_natively(node, one); };
  if (is_native(image)) return true;
  const std::optional<Platform> compat = compat_platform(node);
  return compat && runs_natively(*compat, image) && std::ranges::none_of(variants, is_native);
}

bool runs_any(const Platform& node, const std::vector<Platform>& images) {
  return images.empty() || std::any_of(images.begin(), images.end(),
                                       [&](const Platform& image) { return runs(node, image); });
}

bool has_architecture(const Platform& platform, std::string_view name) {
  const Platform own = with_version(canonical(platform));
  const Platform named = canonical({std::string(name), {}, {}});
  return named.architecture == own.architecture &&
         (named.variant.empty() || named.variant == own.variant);
}

std::string machine_name(const Platform& platform) {
  if (platform.architecture == "amd64") return "x86_64";
  if (platform.architecture == "arm64") return "aarch64";
  if (platform.architecture == "arm" && !platform.variant.empty())
    return "arm" + platform.variant + "l";
  return platform.architecture;
}

}  // namespace es
