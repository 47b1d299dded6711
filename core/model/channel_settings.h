#pragma once
// ChannelSettings: what bundles have put in the place of the managers' bundle-url and bundle-window
// (docs/internals/design/bundles.md#channels). A URL may have a password, so no status, log or
// report shows one.

#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"

namespace es {

constexpr size_t kMaxChannelUrls = 2;
constexpr size_t kMaxChannelSettingBytes = 2'048;  // of a URL, or of the window
constexpr size_t kMaxNodesToRemove = 64;           // by one bundle
// This window is always open.
constexpr const char* kAnyHour = "any";

// The settings of a channel that its bundles have changed.
struct ChannelSettings {
  std::vector<std::string> urls = {};  // in use; empty: those of each manager's edgeswarm.conf
  // What the last bundle with URLs has asked for, until each has served a valid file.
  std::vector<std::string> next_urls = {};
  std::string window = {};  // as bundle-window, or `any`; empty: that of edgeswarm.conf
  // These were in use under an older key list. They may be a thief's, or the only ones that still
  // work, so they are asked last, and only until another URL has served a valid file.
  std::vector<std::string> former_urls = {};

  // Returns the URLs in use, the other next ones, and the other former ones. `card_urls` are those of
  // edgeswarm.conf.
  std::vector<std::string> urls_to_ask(const std::vector<std::string>& card_urls) const;
  // Returns true if `url` is asked only because it is a former one.
  bool is_last_resort(const std::string& url, const std::vector<std::string>& card_urls) const;
  // Records that `url` has served a valid file. A new URL replaces one that is no longer wanted.
  void confirm(const std::string& url, const std::vector<std::string>& card_urls);

  static constexpr auto kFields = field_list(
      field(1, "URLs", &ChannelSettings::urls), field(2, "NextURLs", &ChannelSettings::next_urls),
      field(3, "Window", &ChannelSettings::window),
      field(20, "FormerURLs", &ChannelSettings::former_urls));
  bool operator==(const ChannelSettings&) const = default;
};

// Checks only the limits. Errors: kInvalid.
Status check_channel_settings(const ChannelSettings& settings);

}  // namespace es
