#include "services/client/cli/site/cards.h"

#include <algorithm>
#include <cstdlib>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/identity/node_validation.h"
#include "core/model/floating_address.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli::site {

namespace {

// Leaves room for the lines of a card within the limit of edgeswarm.conf.
constexpr size_t kMaxSharedSettingsBytes = 16 << 10;

std::string ip_in(const std::string& address) { return std::string(cut_at(address, '/').first); }

std::string setting_line(std::string_view key, const std::string& value) {
  if (value.empty()) return {};
  const char* const quote = value.find('#') == value.npos ? "" : "\"";
  return std::string(key) + " = " + quote + value + quote + "\n";
}

Status check_planned_boards(const SitePlan& plan) {
  if (plan.boards.size() > config::kMaxSiteBoards)
    return invalid("a site can begin with at most " + std::to_string(config::kMaxSiteBoards) +
                   " boards; add the others with a join token");
  if (plan.manager_count > plan.boards.size())
    return invalid("there are fewer boards than managers; name more boards, or lower --managers");
  const auto floating = parse_floating_address(plan.floating_address);
  std::vector<std::string> taken{ip_in(plan.floating_address)};
  bool is_floating_on_lan = !floating.ok();
  for (const PlannedBoard& board : plan.boards) {
    const std::string ip = ip_in(board.address);
    for (const std::string& word : {board.name, ip}) {
      if (!word.empty() && std::ranges::count(taken, word) > 0)
        return invalid(word + " is used twice; each name and each address must be unique");
      taken.push_back(word);
    }
    is_floating_on_lan =
        is_floating_on_lan || ip.empty() || floating->subnet.contains(parse_ipv4(ip).value_or(0));
  }
  if (is_floating_on_lan) return {};
  return invalid("no board is in the network of the floating address " + plan.floating_address);
}

Status check_shared_settings(const SitePlan& plan) {
  config::Settings shared;
  config::apply_config(plan.shared_settings, shared);  // its errors show with the complete files
  const config::SiteSettings& site = shared.site;
  if (!shared.hostname.empty() || !shared.board.address.empty() || !shared.join_token.empty() ||
      shared.is_first_board || !site.boards.empty() || site.manager_count != 1 ||
      !site.floating_address.empty() || !site.bundle.empty() || !shared.site_name.empty())
    return invalid(
        "the settings are for all cards; remove hostname, address, join-token, first-board, and "
        "each site- key except site-wait");
  if (!plan.ssh_keys.empty() || !shared.board.ssh_keys.empty()) return {};
  return invalid("nobody could log in to the boards; make a key with ssh-keygen, or use --ssh-key");
}

Status check_card(const PlannedBoard& board, const std::string& text) {
  config::Settings settings;
  const auto errors = config::apply_config(text, settings);
  return errors.empty() ? Status()
                        : invalid("the settings for " + board.name + ": " + errors.front().message);
}

std::string_view key_of_line(std::string_view line) { return trimmed(cut_at(line, '=').first); }

std::string first_board_lines(const SitePlan& plan, const config::SiteSecret& secret) {
  std::vector<std::string> names;
  for (const PlannedBoard& board : plan.boards) names.push_back(board.name);
  return setting_line("site-boards", joined_with(names, " ")) +
         setting_line("site-managers", std::to_string(plan.manager_count)) +
         setting_line("site-floating-addr", plan.floating_address) +
         setting_line(config::kSiteBundleKey, plan.bundle_file) +
         setting_line(config::kSiteSecretKey, secret.to_string());
}

}  // namespace

// The name is also that of a directory, and of the board in multicast DNS; both may ignore case.
Result<PlannedBoard> PlannedBoard::parse(const std::string& text) {
  const KeyValue parts = split_key_value(text);
  if (!identity::check_hostname(parts.key).ok() ||
      std::ranges::any_of(parts.key, [](char c) { return c == '.' || c != lower(c); }))
    return invalid("the name of a board must have only lower-case letters, digits and '-'");
  config::Settings settings;
  const auto errors = config::apply_config("address = " + parts.value, settings);
  if (parts.has_value && (!errors.empty() || settings.board.address != parts.value))
    return invalid("the address of a board must be like 192.168.1.11/24");
  return PlannedBoard{parts.key, parts.value};
}

std::string PlannedBoard::url() const {
  return "ssh://root@" + (address.empty() ? name + ".local" : ip_in(address));
}

// Nobody may be able to log in at the site, so a stick and the LED work unless the owner says otherwise.
Result<std::string> joining_settings(const SitePlan& plan, const PlannedBoard& board) {
  ES_CHECK(check_shared_settings(plan));
  std::string text = plan.shared_settings + "\n# From `edgeswarm site create`.\n" +
                     setting_line("site-name", plan.site_name) +
                     setting_line("hostname", board.name) + setting_line("address", board.address) +
                     setting_line("bundle-key", plan.bundle_key) +
                     setting_line("root-key", plan.root_key);
  for (const std::string& key : plan.ssh_keys) text += setting_line("ssh-key", key);
  for (const std::string_view key : {"bundle-usb", "status-led"}) {
    if (!std::ranges::contains(os::text_lines(plan.shared_settings), key, key_of_line))
      text += setting_line(key, "yes");
  }
  ES_CHECK(check_card(board, text));
  return text;
}

std::string spare_settings(const std::string& card, const identity::JoinToken& token) {
  std::string text;
  for (const std::string_view line : os::text_lines(card)) {
    const std::string_view key = key_of_line(line);
    const bool is_of_first_board =
        key == config::kFirstBoardKey || (key.starts_with("site-") && key != "site-name");
    if (!is_of_first_board && key != config::kJoinTokenKey) text.append(line) += '\n';
  }
  return text + setting_line(config::kJoinTokenKey, token.to_string());
}

Status read_shared_files(const std::string& settings_file,
                         const std::vector<std::string>& ssh_key_files, SitePlan& plan) {
  if (!settings_file.empty()) {
    // The encoding is checked with the settings, as on a board, so it does not matter in a comment.
    ES_TRY(const std::string bytes, os::read_file(settings_file, kMaxSharedSettingsBytes));
    for (const std::string_view line : os::text_lines(bytes))
      plan.shared_settings.append(line) += '\n';
  }
  std::vector<std::string> paths = ssh_key_files;
  const char* const home = std::getenv("HOME");
  for (const char* type : {"ed25519", "ecdsa", "rsa"}) {
    if (home == nullptr || !ssh_key_files.empty()) break;
    const std::string path = std::string(home) + "/.ssh/id_" + type + ".pub";
    if (os::exists(path)) paths.push_back(path);
  }
  for (const std::string& path : paths) {
    ES_TRY(const std::string text, os::read_text_file(path, kMaxSharedSettingsBytes));
    const std::string key(trimmed(text));
    config::Settings settings;
    if (key.contains('\n') || !config::apply_config("ssh-key = \"" + key + "\"", settings).empty())
      return invalid(path + " must have one public key, as ~/.ssh/id_ed25519.pub has");
    plan.ssh_keys.push_back(key);
  }
  return {};
}

Result<std::vector<std::string>> card_settings(const SitePlan& plan,
                                               const config::SiteSecret& secret) {
  ES_CHECK(check_planned_boards(plan));
  std::vector<std::string> texts;
  for (const PlannedBoard& board : plan.boards) {
    ES_TRY(std::string text, joining_settings(plan, board));
    const NodeRole role =
        texts.size() < plan.manager_count ? NodeRole::kManager : NodeRole::kWorker;
    text += texts.empty() ? first_board_lines(plan, secret)
                          : setting_line(config::kJoinTokenKey, secret.token(role).to_string());
    ES_CHECK(check_card(board, text));
    texts.push_back(std::move(text));
  }
  return texts;
}

}  // namespace es::client::cli::site
