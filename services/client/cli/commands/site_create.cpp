// site create: the files for a stack of cards (docs/internals/design/boards.md#new-sites).

#include <sys/stat.h>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/model/floating_address.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/bundles/key_files.h"
#include "services/client/bundles/least_version.h"
#include "services/client/bundles/packing.h"
#include "services/client/bundles/sealed_parts.h"
#include "services/client/cli/args/alert_flags.h"
#include "services/client/cli/args/backup_flags.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/site/cards.h"
#include "services/client/cli/site/cloud_init.h"
#include "services/client/console/document.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/signing_key.h"
#include "services/client/spec/values.h"
#include "services/shared/config/config_file.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

// Must stay below the free space in the boot partition of the card image (toolchains/image).
constexpr uint64_t kMaxCardBundleBytes = 48 << 20;

struct SiteRequest {
  std::string name;
  std::string directory;
  std::string key_file;
  std::string root_key_file;
  std::string key_list_file;
  std::string settings_file;
  std::vector<std::string> ssh_key_files;
  std::vector<std::string> archives;
  std::string package;
  bundles::StackOptions stacks;
  std::optional<std::vector<schema::AlertRequest>> alerts;
  std::optional<schema::BundledSchedule> backup;
  bundle::Manifest manifest;  // of the first bundle
  site::SitePlan plan;

  bool has_bundle() const { return !stacks.files.empty() || backup; }
};

void declare_site_flags(Syntax& syntax, SiteRequest& to) {
  syntax.value("managers", "N",
               "The first 1, 3, 5 or 7 boards are managers (default 3; 1 with fewer boards)",
               [&to](const std::string& text) -> Status {
                 ES_TRY(to.plan.manager_count, config::parse_manager_count(text));
                 return {};
               });
  syntax.value("floating-addr", "CIDR", "Address at which the stacks serve",
               [&to](const std::string& text) -> Status {
                 ES_CHECK(parse_floating_address(to.plan.floating_address = text));
                 return {};
               });
  declare_stacks(syntax, to.stacks);
  declare_alerts_file(syntax, to.alerts);
  declare_bundled_schedule(syntax, to.backup);
  syntax.texts(to.archives, "i,images", "FILE",
               "Add an archive from `docker save` or in OCI format; can be repeated");
  syntax.text(to.package, "package", "PATH",
              "Debian package for Raspberry Pi OS, a directory with one for each architecture, "
              "or `none` for the experimental card image (default: download them)");
  syntax.text(to.settings_file, "settings", "FILE",
              "Lines of edgeswarm.conf for all cards, such as those for Wi-Fi");
  syntax.texts(to.ssh_key_files, "ssh-key", "FILE",
               "Public key that can log in as root; can be repeated (default: ~/.ssh/id_*.pub)");
  syntax.text(to.key_file, "k,key", "FILE",
              "Key that signs the site's bundles; made if it is missing "
              "(default ~/.config/edgeswarm/SITE.key)");
  syntax.text(to.root_key_file, "root-key", "FILE",
              "Public part of the offline key that can revoke signing keys");
  syntax.text(to.key_list_file, "key-list", "FILE",
              "Add this list of keys, from `bundle key-list`, to the first bundle");
  syntax.text(to.directory, "o,output", "DIR",
              "New directory for the files (default ~/.config/edgeswarm/SITE-cards)");
}

Status read_root_key(SiteRequest& request, const crypto::PrivateKey& signing_key) {
  std::string& root_key = request.plan.root_key;
  if (!request.root_key_file.empty()) {
    ES_TRY(root_key, bundles::read_public_key(request.root_key_file));
  }
  if (root_key == bundle::signer_of(signing_key))
    return invalid("the root key must stay offline, so it cannot sign bundles; use another --key");
  if (request.key_list_file.empty()) return {};
  ES_TRY(request.manifest.key_list, bundles::read_key_list_for(request.key_list_file, signing_key));
  if (request.manifest.key_list.root_key != root_key)
    return invalid("--root-key must name the key that has signed " + request.key_list_file);
  if (!request.has_bundle())
    return invalid("without --stack, the cards have no bundle; give --key-list to `bundle create`");
  return {};
}

void warn_of_external_objects(const Console& console, const bundles::Content& stack) {
  for (const Json& object : json::parse(stack.bytes).value_or({})) {
    const std::string kind = text_at(object, "/Kind");
    const bool is_predefined = kind == "network" && text_at(object, "/Name") == "host";
    if (!value_at(object, "/Spec").is_null() || is_predefined) continue;
    console.warn(one_line("WARNING: stack " + stack.part.name + " waits until you create the " +
                          kind + " " + text_at(object, "/Name") + " with `edgeswarm " + kind +
                          " create`") +
                 "\n");
  }
}

// An archive for several platforms may have one image for all of them, or one for each.
void warn_of_other_processors(const Console& console, const bundles::Content& content) {
  std::vector<std::string> others;
  for (const Platform& one : content.images.platforms) {
    if (!one.architecture.empty() && !one.architecture.starts_with("arm"))
      others.push_back(platform_text(one));
  }
  const bool has_arm = others.size() < content.images.platforms.size();
  if (others.empty() || (has_arm && content.images.names.size() < 2)) return;
  console.warn(one_line("WARNING: " + content.part.name + " (" +
                        joined_with(content.images.names, ", ") + ") has an image for " +
                        joined_with(others, ", ") +
                        ", which no card can run; build for linux/arm64 or linux/arm/v7") +
               "\n");
}

Result<std::vector<bundles::Content>> pack_site(const Console& console,
                                                const SiteRequest& request) {
  ES_TRY(auto contents, bundles::pack_stacks(console, request.stacks, request.key_file));
  for (const std::string& path : request.archives) {
    ES_TRY(contents.emplace_back(), bundles::pack_images(path));
  }
  for (const bundles::Content& content : contents) {
    if (content.part.kind == bundle::PartKind::kStack) warn_of_external_objects(console, content);
    warn_of_other_processors(console, content);
  }
  ES_CHECK(bundles::check_images_of_stacks(console, contents));
  if (request.alerts) contents.push_back(bundles::pack_alerts(*request.alerts));
  if (request.backup) contents.push_back(bundles::pack_backup_schedule(*request.backup));
  return contents;
}

struct CardFiles {
  std::vector<site::BootFiles> own = {};  // for each board of the plan
  site::BootFiles packages = {};          // for all of them
};

Result<CardFiles> card_files(const Console& console, const SiteRequest& request,
                             const std::vector<std::string>& settings) {
  CardFiles files;
  for (const std::string& text : settings) {
    files.own.emplace_back() = site::cloud_init_files(text);
    files.own.back()["edgeswarm.conf"] = text;
  }
  config::Settings first;
  config::apply_config(settings.front(), first);
  if (!first.board.wifi_ssid.empty() && first.board.wifi_country.empty())
    console.warn("WARNING: without wifi-country, the boards cannot use all channels of Wi-Fi\n");
  ES_TRY(files.packages, site::package_files(console, request.package));
  for (const auto& [name, bytes] : files.packages) {
    if (name.ends_with("_amd64.deb"))
      console.warn("WARNING: no Raspberry Pi can run " + one_line(name) + "\n");
  }
  return files;
}

// Returns what the user must do with the files.
Result<std::string> write_site_files(const SiteRequest& request, const CardFiles& cards,
                                     const std::vector<bundles::Content>& contents,
                                     const crypto::PrivateKey& key) {
  const site::SitePlan& plan = request.plan;
  std::string text =
      cards.packages.empty()
          ? "Flash the card image, and copy edgeswarm.conf and any bundle of each directory\n"
            "to one card's EDGESWARM. Raspberry Pi OS needs all files and a package.\n\n"
          : "Flash Raspberry Pi OS Lite, and copy the files of each directory to one card's\n"
            "bootfs. The experimental card image needs only edgeswarm.conf and the bundle,\n"
            "in EDGESWARM.\n\n";
  for (size_t i = 0; i < plan.boards.size(); ++i) {
    const std::string directory = request.directory + "/" + plan.boards[i].name;
    ES_CHECK(os::make_directories(directory, 0700));
    for (const site::BootFiles* files : {&cards.own[i], &cards.packages}) {
      for (const auto& [name, bytes] : *files)
        ES_CHECK(os::write_file_atomically(directory + "/" + name, bytes, 0600));
    }
    text += "    " + one_line(directory) +
            (i == 0                   ? " (first board)\n"
             : i < plan.manager_count ? " (manager)\n"
                                      : " (worker)\n");
  }
  if (contents.empty()) return text;
  uint64_t size_bytes = 0;
  for (const bundles::Content& content : contents) size_bytes += content.part.size_bytes;
  const bool fits = size_bytes <= kMaxCardBundleBytes;
  const std::string path =
      request.directory + "/" + (fits ? plan.boards[0].name + "/" : "") + plan.bundle_file;
  ES_CHECK(bundles::write_bundle(path, request.manifest, contents, key));
  if (fits) return text;
  return text + "\nThe bundle has " + human_size(size_bytes) +
         ", and does not fit on a card. Copy it to the top of\na USB stick, and plug that into " +
         plan.boards[0].name + ":\n\n    " + one_line(path) + "\n";
}

Status add_site_context(const SiteRequest& request, const config::SiteSecret& secret) {
  ES_TRY(Contexts contexts, Contexts::load());
  for (const site::PlannedBoard& board : request.plan.boards)
    contexts.endpoints[request.name].push_back(board.url());
  contexts.pins[request.name].has_new_boards = true;
  contexts.pins[request.name].proof = layers::digest_of(crypto::manager_proof(secret.ca_key));
  contexts.current = request.name;
  return contexts.save();
}

// Each run makes another CA, so the cards of two runs would never form one cluster.
Status check_site_is_new(const SiteRequest& request, const std::string& public_file) {
  ES_TRY(const Contexts contexts, Contexts::load());
  if (contexts.endpoints.contains(request.name))
    return invalid("the context " + request.name +
                   " exists, and new cards could not join its boards; choose another name, or run "
                   "`edgeswarm context rm " +
                   request.name + "` and write all cards again");
  if (os::exists(request.directory))
    return invalid(request.directory +
                   " exists; choose another --output, or remove it and write all cards again");
  if (os::exists(public_file))
    return invalid(public_file +
                   " exists, and bundles for the site of this name need it; choose another name, "
                   "or remove it and write all cards again");
  return {};
}

// Writes nothing until all input has proved to be valid.
Status create_site(const Console& console, SiteRequest& request) {
  site::SitePlan& plan = request.plan;
  const std::string own_directory = user_config_directory();
  if (own_directory.empty()) return invalid("cannot store the context, because $HOME is not set");
  if (request.directory.empty()) request.directory = own_directory + "/" + request.name + "-cards";
  if (request.key_file.empty()) request.key_file = own_directory + "/" + request.name + ".key";
  const std::string public_file = own_directory + "/" + request.name + ".pub";
  ES_CHECK(check_site_is_new(request, public_file));
  ES_CHECK(site::read_shared_files(request.settings_file, request.ssh_key_files, plan));
  // A key that exists is never replaced, because boards may trust it.
  ES_TRY(const crypto::PrivateKey key, os::exists(request.key_file)
                                           ? read_signing_key(request.key_file)
                                           : crypto::PrivateKey::generate());
  plan.bundle_key = bundle::signer_of(key);
  ES_CHECK(read_root_key(request, key));
  const config::SiteSecret secret = config::SiteSecret::generate(console.now());
  if (request.has_bundle()) plan.bundle_file = request.name + ".bundle";
  ES_TRY(const auto settings, site::card_settings(plan, secret));
  ES_TRY(auto contents, pack_site(console, request));
  const bundle::Recipient recipient{request.name, secret.site_key.public_key};
  request.manifest.name = config::kSiteSeries;
  request.manifest.sequence = kFirstBundleSequence;
  ES_CHECK(bundles::set_least_version(request.manifest, contents));
  ES_CHECK(bundles::address_to_site(recipient, key, request.manifest, contents));
  ES_TRY(const CardFiles cards, card_files(console, request, settings));

  ES_CHECK(os::make_directories(own_directory, 0700));
  if (!os::exists(request.key_file)) {
    ES_CHECK(write_signing_key(request.key_file, key));
    console.err("Created the new signing key " + one_line(request.key_file) + ".\n");
  }
  if (mkdir(request.directory.c_str(), 0700) != 0)
    return os::os_error("cannot create " + request.directory);
  ES_TRY(const std::string advice, write_site_files(request, cards, contents, key));
  ES_CHECK(os::write_file_atomically(public_file, recipient.to_string() + "\n", 0644));
  ES_CHECK(add_site_context(request, secret));
  console.out(advice + "\nSwitch the boards on in any order. The current context is now " +
              request.name +
              ".\nMake spares with `edgeswarm site spare`. When the site runs, delete\n" +
              one_line(request.directory) + ": it has the key of the CA.\nKeep " +
              one_line(request.key_file) +
              ", which signs the site's updates.\nMake them with `bundle create --site " +
              one_line(public_file) + "`.\n");
  return {};
}

}  // namespace

Result<int> site_create(Call& call) {
  SiteRequest request;
  request.plan.manager_count = 0;
  Syntax syntax(call, {"site create -s shop=compose.yaml -i app.tar shop pi-1 pi-2 pi-3",
                       "site create --settings wifi.conf barn a=10.0.0.2/24 b=10.0.0.3/24"});
  declare_site_flags(syntax, request);
  auto& words = syntax.arguments(2, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  request.name = words.front();
  if (const Status valid = check_context_name(request.name); !valid.ok())
    return syntax.usage_error("\"" + request.name + "\": " + valid.error().message);
  site::SitePlan& plan = request.plan;
  plan.site_name = request.name;
  request.stacks.is_sealed = true;
  for (size_t i = 1; i < words.size(); ++i) {
    const auto board = site::PlannedBoard::parse(words[i]);
    if (!board.ok()) return syntax.usage_error("\"" + words[i] + "\": " + board.error().message);
    plan.boards.push_back(*board);
  }
  if (request.stacks.files.empty() && !request.archives.empty())
    return syntax.usage_error("--images needs a stack; use --stack NAME=FILE");
  if (!request.has_bundle() && request.alerts)
    return syntax.usage_error("--alerts needs a stack; use --stack NAME=FILE");
  if (request.backup &&
      std::ranges::count(plan.boards, request.backup->node, &site::PlannedBoard::name) == 0)
    return syntax.usage_error("--backup must name one of the boards with its --node");
  if (plan.manager_count == 0) plan.manager_count = plan.boards.size() < 3 ? 1 : 3;
  ES_CHECK(create_site(call.console, request));
  return kExitSuccess;
}

}  // namespace es::client::cli
