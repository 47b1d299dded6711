// site spare: the files for a card that takes the place of a board (docs/guide/sites/offline.md).

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/manager_policy.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/bundles/key_files.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/cli/site/cards.h"
#include "services/client/cli/site/cloud_init.h"
#include "services/client/console/document.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/retired_tokens.h"
#include "services/client/engine/signing_key.h"
#include "services/shared/bundle/manifest.h"
#include "services/shared/config/config_file.h"
#include "services/shared/schema/overview.h"

namespace es::client::cli {

namespace {

constexpr size_t kMaxCardSettingsBytes = 64 << 10;

struct SpareRequest {
  std::string site;
  site::PlannedBoard board;
  std::string cards;
  std::string token_file;
  std::string directory;
  std::string package;
  // These take the place of the cards' files.
  std::string settings_file;
  std::vector<std::string> ssh_key_files;
  std::string key_file;
  std::string root_key_file;

  std::string card_directory() const { return cards + "/" + board.name; }
};

struct SpareToken {
  identity::JoinToken token;
  std::string origin;
  std::string node_id = {};  // of the board that the spare replaces, if the site has told it
};

void declare_spare_flags(Syntax& syntax, SpareRequest& to) {
  syntax.text(to.cards, "cards", "DIR",
              "The files of `site create` (default ~/.config/edgeswarm/SITE-cards)");
  syntax.text(to.token_file, "token-file", "FILE",
              "Take the join token from this file if the site cannot be reached");
  syntax.text(to.directory, "o,output", "DIR",
              "New directory for the files (default ~/.config/edgeswarm/SITE-spare-BOARD)");
  syntax.text(to.package, "package", "PATH", "As for `site create` (default: that of the cards)");
  syntax.text(to.settings_file, "settings", "FILE",
              "Without the cards' files: as for `site create`");
  syntax.texts(to.ssh_key_files, "ssh-key", "FILE", "Likewise");
  syntax.text(to.key_file, "k,key", "FILE", "Likewise");
  syntax.text(to.root_key_file, "root-key", "FILE", "Likewise");
}

Error only_manager(const SpareRequest& request) {
  return precondition(request.board.name +
                      " is the site's only manager, so a spare would find no cluster; "
                      "flash a card without a token, and run `edgeswarm restore` with a backup");
}

// A token decides the role, and the cluster may have changed the roles since the cards were made.
Result<SpareToken> token_of_site(Call& call, const SpareRequest& request) {
  call.context = request.site;
  ES_CHECK(select_manager(call));
  EngineClient engine(call.endpoint);
  engine.set_accepts_stale(true);
  ES_TRY(const auto overview, read_as<schema::Overview>(engine.get("/edgeswarm/v1/overview")));
  const auto node =
      std::ranges::find(overview.nodes, request.board.name, &schema::NodeOverview::name);
  if (node == overview.nodes.end())
    return precondition("the site has no board " + request.board.name +
                        "; see `edgeswarm --context " + request.site + " node ls`");
  const auto is_manager = [](const schema::NodeOverview& one) {
    return one.role != schema::Role::kWorker;
  };
  if (is_manager(*node) && std::ranges::count_if(overview.nodes, is_manager) == 1)
    return only_manager(request);
  ES_TRY(const Json swarm, engine.get("/swarm"));
  const bool takes_manager_token = is_manager(*node) || is_manager_candidate(node->labels);
  ES_TRY(auto token,
         identity::JoinToken::parse(
             text_at(swarm, takes_manager_token ? "/JoinTokens/Manager" : "/JoinTokens/Worker")));
  return SpareToken{std::move(token), "the site", node->id.to_string()};
}

Result<SpareToken> token_of_files(const SpareRequest& request, const config::Settings& card,
                                  const Error& site_error) {
  const Result<std::vector<std::string>> endpoints =
      Contexts::load().value_or({}).endpoints_of(request.site);
  if ((!card.site.secret.empty() && card.site.manager_count == 1) ||
      (endpoints.ok() && endpoints->size() == 1 && card.join_token.empty() &&
       card.site.secret.empty()))
    return only_manager(request);
  if (!request.token_file.empty()) {
    ES_TRY(const std::string text, os::read_text_file(request.token_file, os::kSmallFileBytes));
    const auto token = identity::JoinToken::parse(text);
    if (!token.ok()) return prefixed(request.token_file + ": ", token.error());
    return SpareToken{*token, request.token_file};
  }
  if (const auto secret = config::SiteSecret::parse(card.site.secret); secret.ok())
    return SpareToken{secret->token(NodeRole::kManager), request.cards};
  if (const auto token = identity::JoinToken::parse(card.join_token); token.ok())
    return SpareToken{*token, request.cards};
  return unavailable(
      "a spare needs a join token, but " + request.card_directory() +
      " has none, and the site cannot be reached; name a file with the output of `edgeswarm "
      "join-token -q manager` or `worker` in --token-file. The site's error: " +
      site_error.message);
}

Result<SpareToken> find_token(Call& call, const SpareRequest& request,
                              const std::string& card_text) {
  config::Settings card;
  config::apply_config(card_text, card);
  Result<SpareToken> current = token_of_site(call, request);
  if (!current.ok() && current.error().code == Errc::kPrecondition) return current.error();
  Result<SpareToken> stored =
      token_of_files(request, card, current.ok() ? Error() : current.error());
  if (current.ok()) {
    if (stored.ok() && stored->token.role == current->token.role &&
        stored->token.secret != current->token.secret)
      note_retired_token(stored->token.secret);
    return current;
  }
  if (!stored.ok() || !is_retired_token(stored->token.secret)) return stored;
  return precondition(
      "the token in " + stored->origin +
      " has been replaced, so the site would refuse the spare; run this on the site's network, "
      "or name a file with the present token in --token-file");
}

Result<std::string> settings_from_flags(const SpareRequest& request) {
  site::SitePlan plan;
  plan.site_name = request.site;
  ES_CHECK(site::read_shared_files(request.settings_file, request.ssh_key_files, plan));
  const std::string key_file = request.key_file.empty()
                                   ? user_config_directory() + "/" + request.site + ".key"
                                   : request.key_file;
  if (!os::exists(key_file))
    return not_found("neither " + request.card_directory() + " nor " + key_file +
                     " exists; check the names, or use --cards or --key");
  ES_TRY(const crypto::PrivateKey key, read_signing_key(key_file));
  plan.bundle_key = bundle::signer_of(key);
  if (!request.root_key_file.empty()) {
    ES_TRY(plan.root_key, bundles::read_public_key(request.root_key_file));
  }
  return site::joining_settings(plan, request.board);
}

// Returns the text of the board's first card, or one like it.
Result<std::string> original_settings(const Console& console, const SpareRequest& request) {
  const std::string path = request.card_directory() + "/edgeswarm.conf";
  if (os::exists(path)) {
    if (!request.settings_file.empty() || !request.ssh_key_files.empty() ||
        !request.key_file.empty() || !request.root_key_file.empty() ||
        !request.board.address.empty())
      return invalid("the spare gets the settings of " + path +
                     "; edit that file, and name no others");
    return os::read_file(path, kMaxCardSettingsBytes);
  }
  ES_TRY(std::string text, settings_from_flags(request));
  if (request.settings_file.empty())
    console.warn(
        "WARNING: the cards' files are gone, so the spare has none of their settings. If the\n"
        "site has Wi-Fi, static addresses or a disk, repeat what `site create` was given.\n");
  return text;
}

Result<site::BootFiles> spare_packages(const Console& console, const SpareRequest& request) {
  if (!request.package.empty() || !os::exists(request.card_directory()))
    return site::package_files(console, request.package);
  site::BootFiles files;
  os::DirectoryReader reader(request.card_directory());
  while (const dirent* const entry = reader ? reader.next() : nullptr) {
    const std::string name = entry->d_name;
    if (name.starts_with('.') || !name.ends_with(".deb")) continue;
    ES_TRY(const site::BootFiles one,
           site::package_files(console, request.card_directory() + "/" + name));
    files.insert(one.begin(), one.end());
  }
  return files;
}

std::string spare_advice(const SpareRequest& request, const SpareToken& found) {
  const std::string text =
      "Flash a card as for `site create`, and copy these files to it:\n\n    " +
      one_line(request.directory) + "\n\nThen delete them: they have a join token, from " +
      one_line(found.origin) + ".\n";
  if (found.token.role == NodeRole::kManager)
    return text + "The spare takes the place of " + request.board.name +
           " once that has been down for the cluster's\n"
           "--manager-replace-delay, which is ten minutes by default.\n";
  return text +
         "A worker's spare gets its name when the old node is removed. For the same visit,\nadd "
         "`--remove-node " +
         (found.node_id.empty() ? "ID` to `bundle create`, with the ID in the site's report.\n"
                                : found.node_id + "` to `bundle create`.\n");
}

Status write_spare(Call& call, const SpareRequest& request) {
  if (os::exists(request.directory))
    return invalid(request.directory + " exists; remove it, or choose another --output");
  ES_TRY(const std::string card, original_settings(call.console, request));
  ES_TRY(const SpareToken found, find_token(call, request, card));
  const std::string settings = site::spare_settings(card, found.token);
  ES_TRY(site::BootFiles files, spare_packages(call.console, request));
  files.merge(site::cloud_init_files(settings));
  files["edgeswarm.conf"] = settings;
  ES_CHECK(os::make_directories(request.directory, 0700));
  for (const auto& [name, bytes] : files)
    ES_CHECK(os::write_file_atomically(request.directory + "/" + name, bytes, 0600));
  call.console.out(spare_advice(request, found));
  return {};
}

}  // namespace

Result<int> site_spare(Call& call) {
  SpareRequest request;
  Syntax syntax(call, {"site spare shop pi-2", "site spare --token-file manager.token shop pi-2"});
  declare_spare_flags(syntax, request);
  auto& words = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;
  if (const Status valid = check_context_name(request.site = words[0]); !valid.ok())
    return syntax.usage_error("\"" + words[0] + "\": " + valid.error().message);
  const auto board = site::PlannedBoard::parse(words[1]);
  if (!board.ok()) return syntax.usage_error("\"" + words[1] + "\": " + board.error().message);
  request.board = *board;
  const std::string start = user_config_directory() + "/" + request.site;
  if (request.cards.empty()) request.cards = start + "-cards";
  if (request.directory.empty()) request.directory = start + "-spare-" + request.board.name;
  ES_CHECK(write_spare(call, request));
  return kExitSuccess;
}

}  // namespace es::client::cli
