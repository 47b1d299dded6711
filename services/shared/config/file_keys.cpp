// The settings that only edgeswarm.conf has. `edgeswarm provision` copies some values into the
// files of other programs, so they are checked strictly.

#include <algorithm>
#include <array>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "core/identity/node_validation.h"
#include "core/model/channel_settings.h"
#include "core/model/floating_address.h"
#include "core/model/image_reference.h"
#include "core/model/ipv4.h"
#include "core/model/site.h"
#include "services/shared/config/settings.h"
#include "services/shared/config/site_secret.h"

namespace es::config {

namespace {

Status set_if_valid(bool is_valid, const char* rule, const std::string& text, std::string& to) {
  if (!is_valid) return invalid(rule);
  to = text;
  return {};
}

Status add_if_valid(bool is_valid, const char* rule, const std::string& text,
                    std::vector<std::string>& to) {
  if (!is_valid) return invalid(rule);
  to.push_back(text);
  return {};
}

Status set_join_token(const std::string& text, Settings& to) {
  ES_CHECK(identity::JoinToken::parse(text));
  to.join_token = text;
  return {};
}

// A passphrase, or the key that wpa_passphrase(8) derives from it (IEEE 802.11, annex J.4).
Status set_wifi_password(const std::string& text, Settings& to) {
  const bool is_key =
      text.size() == 64 && text.find_first_not_of("0123456789abcdefABCDEF") == text.npos;
  // wpa_supplicant would take the rest of the line for a comment.
  if (text.find('#', text.find('"')) != text.npos)
    return invalid("cannot have '#' after a double quote; use the 64 digits from wpa_passphrase");
  return set_if_valid(is_key || text == kOpenWifi || (text.size() >= 8 && text.size() <= 63),
                      "must have 8 to 63 characters, or 64 hexadecimal digits", text,
                      to.board.wifi_password);
}

Status set_wifi_country(const std::string& text, Settings& to) {
  std::string code;
  for (const char c : text) {
    if (lower(c) >= 'a' && lower(c) <= 'z') code += static_cast<char>(lower(c) - 'a' + 'A');
  }
  return set_if_valid(text.size() == 2 && code.size() == 2, "must be two letters, such as GB", code,
                      to.board.wifi_country);
}

Status set_static_address(const std::string& text, Settings& to) {
  const auto [ip, prefix] = cut_at(text, '/');
  const uint64_t bits = parse_count(prefix).value_or(0);
  return set_if_valid(
      parse_ipv4(ip) && bits >= 1 && bits <= 31,
      "must be an IPv4 address with the length of its prefix, such as 192.168.1.10/24", text,
      to.board.address);
}

// A key is a row of strings, each after four bytes of length: its type, and one number for Ed25519 or
// several for the others (RFC 4253 section 6.6).
bool is_whole_ssh_key(std::string_view type, std::string_view key) {
  size_t count = 0;
  for (; key.size() >= 4; ++count) {
    size_t size = 0;
    for (const unsigned char byte : key.substr(0, 4)) size = size << 8 | byte;
    if (size > key.size() - 4) return false;
    key.remove_prefix(4 + size);
  }
  return key.empty() && count >= (type == "ssh-ed25519" ? 2u : 3u);
}

Status add_ssh_key(const std::string& text, Settings& to) {
  const auto words = split_nonempty(text, ' ');
  const std::string key = words.size() >= 2 ? from_base64(words[1]).value_or("") : "";
  if (key.empty() || key.find(words[0]) != 4)
    return invalid("must be the line in a file such as ~/.ssh/id_ed25519.pub");
  return add_if_valid(is_whole_ssh_key(words[0], key),
                      "the key lacks its end; copy the whole line again", text, to.board.ssh_keys);
}

// "URL" or "NAME=URL". The name becomes that of files and labels, as in check_bundle_name().
Status add_bundle_url(const std::string& text, Settings& to) {
  const bool has_name = text.find('=') < text.find(':');
  const std::string name = has_name ? std::string(trimmed(cut_at(text, '=').first)) : "default";
  const std::string url = has_name ? std::string(trimmed(cut_at(text, '=').second)) : text;
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (name.empty() || !std::ranges::all_of(name, is_allowed) || !registry::Url::parse(url).ok())
    return invalid("must be an http or https URL, or the name of its bundles, '=' and the URL");
  std::vector<std::string>& urls = to.bundle_urls[name];
  return add_if_valid(urls.size() < kMaxChannelUrls,
                      "two other lines have a URL for bundles of this name", url, urls);
}

// The label becomes a part of a path, and of a line in /etc/fstab. ext4 allows 16 bytes.
bool is_disk_label(std::string_view text) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  return !text.empty() && text.size() <= 16 && std::ranges::all_of(text, is_allowed);
}

// The name becomes a part of a path, and of a line for the firmware. The card knows which exist.
Status add_overlay(const std::string& text, Settings& to) {
  bool is_name = !text.empty();
  for (const char c : text) is_name = is_name && (is_alphanumeric(c) || c == '-' || c == '_');
  return add_if_valid(is_name, "must be one name, such as spi, 1-wire or pwm", text,
                      to.board.overlays);
}

Status set_site_boards(const std::string& text, Settings& to) {
  std::vector<std::string> names;
  for (const std::string_view name : split_nonempty(text, ' ')) {
    ES_CHECK(identity::check_hostname(name));
    names.emplace_back(name);
  }
  if (names.empty() || names.size() > kMaxSiteBoards)
    return invalid("must be 1 to " + std::to_string(kMaxSiteBoards) + " host names");
  to.site.boards = std::move(names);
  return {};
}

constexpr const char* kIpRule = "must be an address such as 192.168.1.1";

constexpr std::array kFileKeys{
    Setting{kJoinTokenKey, set_join_token},
    Setting{kFirstBoardKey, set_parsed<&Settings::is_first_board, parse_yes_or_no>},
    Setting{kSiteSecretKey,
            [](const std::string& text, Settings& to) -> Status {
              ES_CHECK(SiteSecret::parse(text));
              to.site.secret = text;
              return {};
            }},
    Setting{"site-name",
            [](const std::string& text, Settings& to) {
              return set_if_valid(
                  check_site_name(text).ok(),
                  "must have 1 to 64 letters, digits and . _ -, and begin with a letter or a digit",
                  text, to.site_name);
            }},
    Setting{"site-boards", set_site_boards},
    Setting{"site-managers",
            [](const std::string& text, Settings& to) -> Status {
              ES_TRY(to.site.manager_count, parse_manager_count(text));
              return {};
            }},
    Setting{"site-floating-addr",
            [](const std::string& text, Settings& to) -> Status {
              ES_CHECK(parse_floating_address(text));
              to.site.floating_address = text;
              return {};
            }},
    Setting{kSiteBundleKey,
            [](const std::string& text, Settings& to) {
              return set_if_valid(!text.empty() && text.find('/') == text.npos,
                                  "must be the name of a file, without a directory", text,
                                  to.site.bundle);
            }},
    Setting{"site-wait",
            [](const std::string& text, Settings& to) -> Status {
              const Duration timeout = parse_duration(text).value_or({});
              if (timeout < seconds(1) || timeout > hours(720))
                return invalid("must be a time from 1s to 720h");
              to.site.wait_timeout = timeout;
              return {};
            }},
    Setting{"advertise-addr",
            [](const std::string& text, Settings& to) {
              return set_if_valid(!text.empty(), "must be an address or the name of an interface",
                                  text, to.advertise_address);
            }},
    Setting{"root-key",
            [](const std::string& text, Settings& to) {
              return set_if_valid(is_digest(text),
                                  "must be the digest that `edgeswarm bundle key` prints", text,
                                  to.root_key);
            }},
    Setting{"bundle-key",
            [](const std::string& text, Settings& to) {
              return add_if_valid(is_digest(text),
                                  "must be the digest that `edgeswarm bundle key` prints", text,
                                  to.bundle_keys);
            }},
    Setting{"bundle-url", add_bundle_url},
    Setting{"bundle-usb", set_parsed<&Settings::allows_usb_bundles, parse_yes_or_no>},
    Setting{"status-led",
            [](const std::string& text, Settings& to) {
              return set_if_valid(!text.empty() && !text.starts_with('.') && !text.contains('/'),
                                  "must be yes, no, or the name of an LED in /sys/class/leds", text,
                                  to.status_led);
            }},
    Setting{"bundle-window", set_parsed<&Settings::bundle_window, UpdateWindow::parse>},
    Setting{"report-url",
            [](const std::string& text, Settings& to) {
              return set_if_valid(registry::Url::parse(text).ok(), "must be an http or https URL",
                                  text, to.report_url);
            }},
    Setting{"report-logs", set_parsed<&Settings::reports_logs, parse_yes_or_no>},
    Setting{"wifi-ssid",
            [](const std::string& text, Settings& to) {
              return set_if_valid(!text.empty() && text.size() <= 32, "must have 1 to 32 bytes",
                                  text, to.board.wifi_ssid);
            }},
    Setting{"wifi-password", set_wifi_password},
    Setting{"wifi-country", set_wifi_country},
    Setting{"address", set_static_address},
    Setting{"gateway",
            [](const std::string& text, Settings& to) {
              return set_if_valid(parse_ipv4(text).has_value(), kIpRule, text, to.board.gateway);
            }},
    Setting{"dns",
            [](const std::string& text, Settings& to) {
              return add_if_valid(is_numeric_ip(text), kIpRule, text, to.board.name_servers);
            }},
    Setting{"ssh-key", add_ssh_key},
    Setting{"dt-overlay", add_overlay},
    Setting{"disk-label",
            [](const std::string& text, Settings& to) {
              return add_if_valid(is_disk_label(text),
                                  "must have 1 to 16 letters, digits, '-' and '_'", text,
                                  to.board.disk_labels);
            }},
};

}  // namespace

Result<bool> parse_yes_or_no(const std::string& text) {
  if (text != "yes" && text != "no") return invalid("must be yes or no");
  return text == "yes";
}

Result<size_t> parse_manager_count(const std::string& text) {
  if (text != "1" && text != "3" && text != "5" && text != "7")
    return invalid("must be 1, 3, 5 or 7");
  return static_cast<size_t>(text.front() - '0');
}

std::span<const Setting> file_keys() { return kFileKeys; }

std::vector<const char*> drop_conflicting_settings(Settings& settings) {
  std::vector<const char*> messages;
  BoardSettings& board = settings.board;
  SiteSettings& site = settings.site;
  if (!site.secret.empty() && (settings.is_first_board || !settings.join_token.empty())) {
    messages.push_back("site-secret excludes join-token and first-board; keep only one of them");
    site.secret.clear();
    settings.is_first_board = false;
    settings.join_token.clear();
  }
  if (site.boards.empty() && !(site.secret.empty() && site.bundle.empty())) {
    messages.push_back("site-secret and site-bundle need site-boards");
    site = {};
  }
  if (settings.is_first_board && !settings.join_token.empty()) {
    messages.push_back("a board cannot have both join-token and first-board; remove one of them");
    settings.is_first_board = false;
    settings.join_token.clear();
  }
  // After a wrong password, the board must not join any open network with that name.
  if (board.wifi_ssid.empty() != board.wifi_password.empty()) {
    messages.push_back(
        "Wi-Fi needs both wifi-ssid and wifi-password, which is \"none\" for an open network");
    board.wifi_ssid.clear();
    board.address.clear();  // it was meant for the Wi-Fi, and a cable must still work
  } else if (board.address.empty() && !board.gateway.empty()) {
    messages.push_back("gateway has no effect without address");
  }
  return messages;
}

}  // namespace es::config
