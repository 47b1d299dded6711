#pragma once
// Judges sites by the files SITE.json and SITE.bundle. Anybody may have written these, so the name
// and the time of a file count, and not those in it.

#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/channel.h"

namespace es::client::fleet {

// The order is that of the list. A site has the first state that applies.
enum class SiteState : uint8_t { kInvalid, kSilent, kBroken, kBehind, kWarning, kOk };
constexpr auto enum_names(SiteState) {
  using enum SiteState;
  return std::array{EnumName{kInvalid, "invalid"}, EnumName{kSilent, "silent"},
                    EnumName{kBroken, "broken"},   EnumName{kBehind, "behind"},
                    EnumName{kWarning, "warning"}, EnumName{kOk, "ok"}};
}

// All texts are printable and short, and empty if they are unknown.
struct SiteRow {
  std::string name;
  SiteState state = SiteState::kOk;
  std::string cause = {};
  std::optional<Duration> age = {};  // of the report
  std::string sequence = {};         // "7", or "app=7,base=3" for several channels
  std::string version = {};          // the oldest of its nodes
  std::string nodes = {};            // "2/3" are ready
  std::string key_list = {};
  bool has_bundle = false;  // it was compared with its SITE.bundle
};

struct PublishedBundle {
  std::string channel;
  std::string site;  // empty: it is for any
  BundleId id;       // without its key list
};

// Reads the first bytes of a bundle. It does not check the signature, which would take seconds for
// 1,000 files. Errors: kInvalid.
Result<PublishedBundle> parse_published_bundle(std::string_view start);

struct SiteListOptions {
  std::string report_directory;
  std::string bundle_directory;
  Duration silence_timeout = hours(3);  // two reports in a row are missing
  WallTime now;
};

// Returns a row for each SITE.json, and for each SITE.bundle that was made for SITE. They are sorted
// by state, sequence and name. A bad file is a row, and no error. Errors: kNotFound, kIo and kLimit
// for the directories.
Result<std::vector<SiteRow>> list_sites(const SiteListOptions& options);

}  // namespace es::client::fleet
