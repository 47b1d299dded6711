#pragma once
// Platform: the machine code that a node can run, with the names of the OCI image specification
// ("amd64", "arm64", "arm" with variant "v6" or "v7").

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"

namespace es {

struct Platform {
  std::string architecture;
  std::string os;
  std::string variant;  // "v6", "v7", "v8" for arm; else empty
  // Only of a 64-bit node: its kernel and processor also run 32-bit programs.
  bool runs_32_bit = false;

  static constexpr auto kFields = field_list(
      field(1, "Architecture", &Platform::architecture), field(2, "OS", &Platform::os),
      field(3, "Variant", &Platform::variant), field(4, "Runs32Bit", &Platform::runs_32_bit));
  bool operator==(const Platform&) const = default;
};

// True if `image` is for the architecture of a node of platform `node`. Empty parts of the image's
// platform match anything. 32-bit ARM: a board runs its own and lower versions (a v7 board runs v6,
// but not the other way round). The default is v7, as in the OCI image specification.
bool runs_natively(const Platform& node, const Platform& image);

// The 32-bit platform that a 64-bit node runs besides its own: arm/v8 or 386.
std::optional<Platform> compat_platform(const Platform& node);

// True if the node runs the image natively, or as its compat_platform().
bool runs(const Platform& node, const Platform& image);

// Like runs(), but false for a 32-bit image if the node runs one of `variants` natively. These are
// the platforms of the image's index or archive.
bool suits(const Platform& node, const Platform& image, const std::vector<Platform>& variants);

// True if the node runs one of the image's platforms, or if the image names none.
bool runs_any(const Platform& node, const std::vector<Platform>& images);

// True if `name` is one of the names of the platform's architecture. "arm64" and "aarch64" are the
// same, and "armv7l" is v7 of "arm".
bool has_architecture(const Platform& platform, std::string_view name);

// uname's name for the architecture, as Docker shows it for nodes: "x86_64", "aarch64", "armv7l".
std::string machine_name(const Platform& platform);

// "linux/arm/v7", as Docker writes it.
inline std::string platform_text(const Platform& platform) {
  return platform.os + "/" + platform.architecture +
         (platform.variant.empty() ? "" : "/" + platform.variant);
}

}  // namespace es
