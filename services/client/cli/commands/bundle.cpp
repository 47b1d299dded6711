#include <sys/stat.h>

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "services/client/bundles/bundle_settings.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/delta.h"
#include "services/client/bundles/image_packing.h"
#include "services/client/bundles/key_files.h"
#include "services/client/bundles/least_version.h"
#include "services/client/bundles/packing.h"
#include "services/client/bundles/private_values.h"
#include "services/client/bundles/sealed_parts.h"
#include "services/client/cli/args/alert_flags.h"
#include "services/client/cli/args/backup_flags.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/onboard.h"
#include "services/client/cli/remote/run_on_board.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/table.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"
#include "services/client/engine/signing_key.h"
#include "services/client/stack/bind_sources.h"
#include "services/shared/config/config_file.h"
#include "services/shared/upgrade/board_trust.h"

namespace es::client::cli {

namespace {

// A release has its crun beside edgeswarm.
Status add_programs(const std::vector<std::string>& programs, const std::vector<std::string>& cruns,
                    std::vector<bundles::Content>& contents) {
  for (const std::string& path : programs) {
    ES_TRY(contents.emplace_back(), bundles::pack_program(path));
    if (!cruns.empty()) continue;
    auto crun = bundles::pack_crun(
        runtime::crun_path_for(path.find('/') == path.npos ? "./" + path : path), contents);
    if (crun.ok()) contents.push_back(std::move(*crun));
  }
  for (const std::string& path : cruns) {
    ES_TRY(bundles::Content crun, bundles::pack_crun(path, contents));
    contents.push_back(std::move(crun));
  }
  return {};
}

Status add_systems(const std::vector<std::string>& paths, std::vector<bundles::Content>& contents) {
  for (const std::string& path : paths) {
    ES_TRY(bundles::Content system, bundles::pack_system(path));
    for (const bundles::Content& other : contents) {
      if (other.part.kind == system.part.kind && other.part.platforms == system.part.platforms)
        return invalid(path + " is for the same processor as " + other.part.name +
                       "; give only one of them");
    }
    contents.push_back(std::move(system));
  }
  return {};
}

// What a bundle has because it is for one site.
struct SiteFlags {
  bundle::Recipient recipient;
  std::string own_key_file;  // where `site create` has put the key that this site trusts
  std::optional<std::vector<schema::AlertRequest>> alerts;
  std::optional<schema::BundledSchedule> backup;

  void declare(Syntax& syntax, bundles::StackOptions& stacks) {
    syntax.value("site", "SITE.pub|NAME",
                 "Only this site takes the bundle; with its key, stacks and secrets are sealed",
                 [this, &stacks](const std::string& text) -> Status {
                   ES_TRY(recipient, bundles::read_recipient(text));
                   stacks.is_sealed = !recipient.public_key.empty();
                   if (text.ends_with(".pub"))
                     own_key_file = text.substr(0, text.rfind('.')) + ".key";
                   return {};
                 });
    declare_alerts_file(syntax, alerts);
    declare_bundled_schedule(syntax, backup);
  }

  // Returns nothing if there is no key. A list of keys replaces the one that the cards trust.
  std::string key_file_for(const std::string& key_list_file) const {
    if (key_list_file.empty() && os::exists(own_key_file)) return own_key_file;
    return os::exists(default_key_file()) ? default_key_file() : "";
  }

  void add_parts(std::vector<bundles::Content>& contents) const {
    if (alerts) contents.push_back(bundles::pack_alerts(*alerts));
    if (backup) contents.push_back(bundles::pack_backup_schedule(*backup));
  }

  void warn_if_unsealed(const Console& console, const bundles::StackOptions& stacks) const {
    if (recipient.name.empty() || stacks.is_sealed || stacks.files.empty()) return;
    console.warn("WARNING: anybody can read the stacks; to seal them, use --site SITE.pub\n");
  }
};

void declare_series(Syntax& syntax, bundle::Manifest& manifest) {
  syntax.value("name", "NAME", "Name of the bundle's channel (default \"default\")",
               [&manifest](const std::string& text) {
                 manifest.name = text;
                 return bundle::check_bundle_name(text);
               });
  syntax.text(manifest.min_version, "min-version", "VERSION",
              "Least edgeswarm for the stacks (default: MAJOR.MINOR of this one)");
  syntax.value("sequence", "N",
               "Sequence number in the channel; boards reject older bundles (default: Unix time)",
               [&manifest](const std::string& text) -> Status {
                 ES_TRY(manifest.sequence, parse_count(text));
                 return {};
               });
}

void declare_site_changes(Syntax& syntax, bundle::Manifest& to) {
  syntax.flag(to.prunes, "prune", "Remove the stacks of this channel that the bundle lacks");
  syntax.texts(to.urls, "url", "URL", "Move the channel to this URL once that works; up to two");
  syntax.value("window", "HOURS", "Replace the channel's bundle-window; \"any\" removes it",
               [&to](const std::string& text) -> Status {
                 if ((to.window = text) != kAnyHour) ES_CHECK(UpdateWindow::parse(text));
                 return {};
               });
  syntax.value("remove-node", "ID", "Remove this node if it is down; can be repeated",
               [&to](const std::string& text) -> Status {
                 const auto id = NodeId::parse(text);
                 if (!id) return invalid("must be the whole ID of a node, as in the site's report");
                 to.removed_nodes.push_back(*id);
                 return {};
               });
  syntax.value("repair", "COMMAND",
               "Run once: \"promote VOLUME@MARK\", \"restore latest VOLUME@MARK...\" or \"move "
               "VOLUME@MARK NODE\", with the marks of the site's report; can be repeated",
               [&to](const std::string& text) -> Status {
                 ES_TRY(const VolumeRepair repair, VolumeRepair::parse(text));
                 to.repairs.push_back(repair.to_string());
                 return {};
               });
}

// The error of a flag would quote its value, and a URL may be secret.
Status check_site_changes(const Console& console, const bundle::Manifest& manifest,
                          bool has_stacks) {
  ES_CHECK(bundles::check_settings(manifest));
  if (manifest.prunes && !has_stacks)
    console.warn("WARNING: a bundle without stacks removes none, even with --prune\n");
  for (const std::string& text : manifest.urls) {
    ES_TRY(const registry::Url url, registry::Url::parse(text));
    if (!url.user_info.empty())
      console.warn("WARNING: whoever gets this file can read the password for " + url.host + "\n");
  }
  return {};
}

std::string site_change_lines(const bundle::Manifest& manifest, size_t column) {
  std::string text = manifest.prunes ? pretty_line(0, "Prune", "yes", column) : "";
  for (const std::string& url : manifest.urls)
    text +=
        pretty_line(0, "Server", one_line(registry::Url::parse(url).value_or({}).origin()), column);
  if (!manifest.window.empty()) text += pretty_line(0, "Window", one_line(manifest.window), column);
  for (const NodeId id : manifest.removed_nodes)
    text += pretty_line(0, "Remove", "node " + id.to_string(), column);
  for (const std::string& repair : manifest.repairs)
    text += pretty_line(0, "Repair", one_line(repair), column);
  return text;
}

std::string site_line(const bundle::Manifest& manifest, size_t column) {
  if (manifest.site.empty()) return {};
  return pretty_line(0, "Site", one_line(manifest.site), column) +
         pretty_line(0, "Sealed", manifest.site_key.empty() ? "no" : one_line(manifest.site_key),
                     column);
}

std::string key_list_lines(const bundle::KeyList& list, size_t column) {
  if (list.version == 0) return {};
  std::string text = "\nKey list " + std::to_string(list.version) + "\n" +
                     pretty_line(0, "Root", list.root_key, column);
  for (const std::string& key : list.keys) text += pretty_line(0, "Trusts", key, column);
  return text;
}

std::string bundle_text(const bundle::Header& header, size_t columns) {
  Table table{{{"PART"}, {"NAME", 10}, {"SIZE"}, {"PLATFORMS", 20}}, {}, {}};
  for (const bundle::Part& part : header.manifest.parts) {
    std::vector<std::string> platforms;
    for (const Platform& platform : part.platforms) platforms.push_back(platform_text(platform));
    table.rows.push_back({std::string(to_string(part.kind)),
                          part.version.empty() ? part.name : part.version,
                          human_size(part.size_bytes), joined_with(platforms, ", ")});
  }
  std::string shared;
  for (const bundle::Part& part : header.manifest.parts) {
    if (part.is_shared()) shared += bundle::shared_path(part).value_or("") + "\n";
  }
  const std::string base = one_line(header.manifest.base);
  const std::string least = one_line(header.manifest.min_version);
  constexpr size_t kColumn = 9;  // a digest then fits into 80 columns
  return pretty_line(
             0, "Name",
             header.manifest.name + ", sequence " + std::to_string(header.manifest.sequence),
             kColumn) +
         (base.empty() ? "" : pretty_line(0, "Base", base, kColumn)) +
         site_line(header.manifest, kColumn) + site_change_lines(header.manifest, kColumn) +
         (least.empty() ? "" : pretty_line(0, "Needs", "edgeswarm " + least, kColumn)) +
         pretty_line(0, "Digest", header.digest, kColumn) +
         pretty_line(0, "Key", header.signer, kColumn) +
         key_list_lines(header.manifest.key_list, kColumn) + "\n" + table.render(columns) +
         (shared.empty() ? "" : "\nShared files:\n" + shared);
}

Result<int> apply_over_ssh(const Call& call, const ApplyRequest& request) {
  const std::string& source = request.source;
  const std::string& config = request.config_path;
  const std::string flags =
      std::string(request.reapplies ? " --again" : "") + (request.is_local ? " --local" : "") +
      (request.is_scheduled ? " --scheduled" : "") + (request.is_dry_run ? " --dry-run" : "") +
      (request.name.empty() ? "" : " --name " + request.name);
  if (request.has_url()) {
    ES_TRY(const registry::Url url, registry::Url::parse(source));
    if (!url.user_info.empty())
      return invalid(
          "the board's log of sudo would show the password; put the URL into "
          "bundle-url on the board, and leave it out here");
    return run_on_board(call, flags + " " + shell_quoted(source), config);
  }
  if (source.empty()) return run_on_board(call, flags, config);
  // Before a long copy; the board checks the key.
  ES_TRY(const auto file, bundle::BundleFile::open(source));
  if (std::ranges::any_of(file.parts(), &bundle::Part::is_shared))
    return invalid(source +
                   " has its images in other files; give its URL, or create it without --shared");
  return run_on_board(call, flags, config, source);
}

// After a forgotten flag, the last word may be a key or an archive. The suffix alone is enough, so
// that a damaged file on a server does not hold up the next release.
Status check_bundle_may_replace(const std::string& path) {
  struct stat status{};
  const bool has_data = stat(path.c_str(), &status) == 0 && status.st_size > 0;
  if (!has_data || path.ends_with(".bundle") || bundle::BundleFile::open(path).ok()) return {};
  return invalid(path + " exists, and is not a bundle; choose another file");
}

void declare_stack_contents(Syntax& syntax, bundles::StackOptions& stacks) {
  syntax.flag(stacks.has_public_values, bundles::kPublicValuesFlag + 2,
              "No variable and no key in the stacks is a secret");
  declare_bind_options(syntax, stacks.binds);
  syntax.flag(
      stacks.binds.is_forced, "force",
      "Let a service start without its data, and remove the files that a directory has lost");
}

}  // namespace

Result<int> bundle_key(Call& call) {
  Syntax syntax(call, {"bundle key >> /media/boot/edgeswarm.conf"});
  auto& paths = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (paths.empty() && user_config_directory().empty())
    return syntax.usage_error("missing FILE, and $HOME is not set");
  if (paths.empty()) paths.push_back(default_key_file());

  if (!os::exists(paths[0]) &&
      std::ranges::count(split_nonempty("ls list show inspect create add rm", ' '), paths[0]) > 0)
    return syntax.usage_error("it has no subcommands; for a file, write ./" + paths[0]);
  const bool is_new = !os::exists(paths[0]);
  ES_TRY(const std::string line, bundles::key_setting(call.console, paths[0]));
  if (is_new) {
    ES_TRY(const crypto::PrivateKey key, read_signing_key(paths[0]));
    ES_CHECK(bundles::write_public_key(paths[0] + ".pub", key));
  }
  // The file to which this is appended may lack its last line feed.
  call.console.out((call.console.is_terminal ? "" : "\n") + line + "\n");
  return kExitSuccess;
}

Result<int> bundle_create(Call& call) {
  bundle::Manifest manifest{
      "default", static_cast<uint64_t>(call.console.now().ns / seconds(1).ns), {}};
  std::string key_file, key_list_file, base_file, shared_directory;
  std::vector<std::string> archives;
  std::vector<std::string> programs, cruns, systems;
  bundles::StackOptions stacks;
  Syntax syntax(call, {"bundle create -i app.tar -s shop=compose.yaml a.bundle",
                       "bundle create -p build/aarch64/edgeswarm b.bundle"});
  syntax.text(key_file, "k,key", "FILE",
              "Sign with this key (default: SITE.key, or ~/.config/edgeswarm/bundle.key)");
  syntax.text(key_list_file, "key-list", "FILE", "Add this list of keys, from `bundle key-list`");
  syntax.texts(archives, "i,images", "FILE",
               "Add an archive from `docker save` or in OCI format; can be repeated");
  syntax.texts(programs, "p,program", "FILE",
               "Add an edgeswarm executable; repeat for each architecture");
  syntax.texts(cruns, "crun", "FILE",
               "Add this crun, instead of those beside the executables; can be repeated");
  syntax.texts(systems, "system", "FILE",
               "Add a system for the card image; repeat for each architecture");
  declare_stacks(syntax, stacks);
  SiteFlags site;
  site.declare(syntax, stacks);
  declare_site_changes(syntax, manifest);
  declare_stack_contents(syntax, stacks);
  syntax.text(base_file, "base", "FILE", "Leave out the image data that this earlier bundle has");
  syntax.text(shared_directory, "shared", "DIR",
              "Put the images into this directory, for many bundles; publish it with them");
  declare_series(syntax, manifest);
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (key_file.empty()) key_file = site.key_file_for(key_list_file);
  if (key_file.empty())
    return syntax.usage_error("missing key; use --key FILE, or run `edgeswarm bundle key`");
  if (archives.empty() && programs.empty() && stacks.files.empty() && systems.empty() &&
      !site.alerts && !site.backup && !manifest.has_settings() && manifest.repairs.empty())
    return syntax.usage_error(
        "the bundle would be empty; use --images, --stack, --program or --system");
  if (!base_file.empty() && archives.empty() && stacks.files.empty())
    return syntax.usage_error("--base applies only to images; use --images, or leave it out");
  if (!base_file.empty() && !shared_directory.empty())
    return syntax.usage_error("--shared is for channels, which need no --base; leave one out");

  ES_CHECK(check_bundle_may_replace(paths[0]));
  ES_CHECK(check_site_changes(call.console, manifest, !stacks.files.empty()));
  ES_TRY(const crypto::PrivateKey key, read_signing_key(key_file));
  ES_TRY(manifest.key_list, bundles::read_key_list_for(key_list_file, key));
  bundles::SharedDirectory shared;
  if (!shared_directory.empty()) {
    ES_TRY(shared, bundles::SharedDirectory::open(shared_directory, paths[0], key));
    stacks.shared = &shared;
  }
  ES_TRY(auto contents, bundles::pack_stacks(call.console, stacks, key_file));
  ES_CHECK(add_programs(programs, cruns, contents));
  ES_CHECK(add_systems(systems, contents));
  for (const std::string& path : archives) {
    ES_TRY(contents.emplace_back(), bundles::pack_images(path, stacks.shared));
  }
  ES_CHECK(bundles::check_images_of_stacks(call.console, contents));
  ES_CHECK(bundles::set_least_version(manifest, contents));
  if (!base_file.empty()) ES_CHECK(bundles::make_deltas(base_file, manifest, contents));
  site.warn_if_unsealed(call.console, stacks);
  site.add_parts(contents);
  ES_CHECK(bundles::address_to_site(site.recipient, key, manifest, contents));
  ES_CHECK(bundles::write_bundle(paths[0], std::move(manifest), contents, key));
  ES_TRY(const auto written, bundle::BundleFile::open(paths[0]));
  bundles::warn_of_old_program(call.console, written.header().manifest);
  call.console.out(written.header().digest + "\n");
  return kExitSuccess;
}

Result<int> bundle_inspect(Call& call) {
  std::string config;
  Syntax syntax(call, {"bundle inspect /mnt/a.bundle"});
  declare_config(syntax, config);
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const auto file, bundle::BundleFile::open(paths[0]));
  ES_CHECK(file.verify());
  call.console.out(bundle_text(
      file.header(), call.console.is_terminal ? static_cast<size_t>(call.console.columns) : 0));
  const auto settings = read_settings_leniently(call.console, config);
  if (config.empty() || !settings.ok()) return kExitSuccess;
  const bundle::Trust trust = upgrade::read_trust(*settings, settings->data_dir);
  const auto accepted = trust.check(file.header().signer, file.header().manifest.key_list.text);
  if (!accepted.ok())
    call.console.warn("WARNING: " +
                      one_line(trust.root_key.empty() ? config + " does not trust this key"
                                                      : paths[0] + " " + accepted.error().message) +
                      "\n");
  return kExitSuccess;
}

Result<int> bundle_apply(Call& call) {
  ApplyRequest request;
  std::string& name = request.name;
  Syntax syntax(call, {"bundle apply /mnt/a.bundle",
                       "bundle apply --name shop https://example.com/shop.bundle", "bundle apply"});
  syntax.flag(request.reapplies, "again",
              "Apply the last bundle again, after it has failed or its stacks were removed");
  syntax.value("name", "NAME", "Accept only bundles of this name (default for a URL: \"default\")",
               [&name](const std::string& text) { return bundle::check_bundle_name(name = text); });
  syntax.flag(request.is_local, "local", "Give only this node the bundle's edgeswarm or system");
  syntax.flag(
      request.is_scheduled, "scheduled",
      "For the timer: on a manager, check each channel within its window; without a daemon, "
      "install a corrected edgeswarm");
  syntax.flag(request.is_dry_run, "dry-run",
              "Only fetch and verify the header at each URL, and list the servers that have one");
  declare_config(syntax, request.config_path);
  auto& sources = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (request.is_scheduled && (!sources.empty() || request.reapplies || request.is_local))
    return syntax.usage_error("--scheduled takes no bundle, --again or --local");
  if (!sources.empty()) request.source = sources[0];
  if (request.is_dry_run && (request.is_scheduled || request.reapplies || request.is_local ||
                             (!sources.empty() && !request.has_url())))
    return syntax.usage_error(
        "--dry-run takes no file, --again, --local or --scheduled; for a file, use `bundle "
        "inspect`");
  if (is_ssh_endpoint(call.endpoint)) return apply_over_ssh(call, request);
  if (call.onboard == nullptr) return needs_ssh("bundle apply");

  const Result<int> code = call.onboard->apply_bundle(call, request);
  if (code.ok() || code.error().code != Errc::kNotFound || !sources.empty()) return code;
  if (request.is_scheduled) return kExitSuccess;
  return syntax.usage_error("missing FILE or URL, and edgeswarm.conf has no bundle-url" +
                            (name.empty() ? "" : " for the name " + name));
}

Result<int> bundle_dismiss(Call& call) {
  Syntax syntax(call, {"bundle dismiss default"});
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_CHECK(bundles::update_channel(engine, {names[0], ChannelAction::kDismiss}));
  call.console.out(one_line(names[0]) + "\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
