#include "services/client/channel/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <climits>
#include <cstdlib>
#include <string>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/cluster_upgrade.h"
#include "services/client/channel/remote_bundle.h"
#include "services/client/channel/series_labels.h"
#include "services/client/console/document.h"
#include "services/client/console/exit_code.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/shared/json/write.h"
#include "services/shared/upgrade/board_trust.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {
namespace {

struct ThisNode {
  std::string id;  // empty unless it is a manager
  std::string host;
  std::string data_dir;
};

// ChannelCheck: one look at a channel. It decides whether the bundle is new and acceptable, and
// whether it is this manager's turn; then it downloads the bundle and has it applied.
class ChannelCheck {
 public:
  // All references must outlive this object. `url` is that of the series `name`.
  ChannelCheck(const Console& console, EngineClient& engine, const ChannelOptions& options,
               const ThisNode& node, std::string name, registry::Url url, ChannelCache& cache);

  // A run of the timer records problems in the cluster, and is silent about what is not news.
  // Errors: kPrecondition if the bundle is refused or has failed; those of the server, the disk and
  // the daemon, which are worth another run.
  Status run();

 private:
  struct Outcome {
    enum class Kind { kPostponed, kCurrent, kApplied, kRefused, kFailed, kHasFailedBefore };
    Kind kind = Kind::kCurrent;
    std::string text;
  };

  Result<bundle::Header> accepted_header(const std::string& cluster_record) const;
  Status apply_on_this_node();
  Result<bool> is_window_open() const;
  Result<bool> must_wait_for(const Claim& claim);
  Status start_upgrade(const bundle::BundleFile& file);
  Result<Outcome> apply_claimed(const bundle::BundleFile& file, Claim claim);
  Result<Outcome> give_up_claim(Outcome outcome);
  Result<Outcome> download_and_apply(Claim claim);
  Result<Outcome> apply_in_cluster();
  Result<bool> report(schema::BundleFault fault, const std::string& cause);

  const Console& console_;
  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string name_;
  ChannelCache& cache_;
  const bundle::Trust trust_ = upgrade::read_trust(options_.settings, node_.data_dir);
  RemoteBundle remote_;
  SeriesLabels labels_;
};

// After this many runs of the timer, which take at least three hours, a channel that fails is a
// problem, and a claim that has not moved is abandoned. Counting runs needs no clock. The time must
// stay above TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kMaxFruitlessRuns = 12;
constexpr size_t kMaxReportBytes = 400;
// An installation that keeps breaking off may be the cause of that itself, and each one writes images.
constexpr int64_t kMaxDeployCount = 3;

ChannelCheck::ChannelCheck(const Console& console, EngineClient& engine,
                           const ChannelOptions& options, const ThisNode& node, std::string name,
                           registry::Url url, ChannelCache& cache)
    : console_(console),
      engine_(engine),
      options_(options),
      node_(node),
      name_(std::move(name)),
      cache_(cache),
      remote_(std::move(url), options.settings.registries, trust_, cache,
              node.data_dir + "/bundles/" + name_ + ".download"),
      labels_(engine, name_) {}

Result<bundle::Header> ChannelCheck::accepted_header(const std::string& cluster_record) const {
  ES_TRY(bundle::Header header, remote_.header());
  const bundle::Manifest& manifest = header.manifest;
  if (manifest.name != name_) return bundles::other_series(remote_.title(), manifest, name_);
  ES_CHECK(upgrade::check_sequence(header, cluster_record, remote_.title(), "the cluster"));
  if (upgrade::series_record(header) == cluster_record && !options_.install.reapply) return header;
  ES_TRY(const std::string own_record, upgrade::read_series_record(node_.data_dir, name_));
  ES_CHECK(upgrade::check_sequence(header, own_record, remote_.title(), "this node"));
  if (!node_.id.empty() && !upgrade::check_is_upgrade(manifest).ok() &&
      (manifest.has(bundle::PartKind::kProgram) || manifest.has(bundle::PartKind::kSystem)))
    return invalid(remote_.title() + " has " +
                   (manifest.has(bundle::PartKind::kProgram) ? "edgeswarm" : "a system") +
                   " beside images or stacks, so only one node would get it; put it into a bundle "
                   "of its own");
  return header;
}

Status ChannelCheck::apply_on_this_node() {
  ES_CHECK(remote_.check());
  ES_TRY(const bundle::Header header, accepted_header(""));
  ES_TRY(const std::string record, upgrade::read_series_record(node_.data_dir, name_));
  if (record == upgrade::series_record(header) && !options_.install.reapply) {
    console_.out("Bundle " + header.manifest.title() + " is already applied.\n");
    return {};
  }
  ES_TRY(const bundle::BundleFile file, remote_.download());
  const Status installed = bundles::install(console_, engine_, file, options_.install);
  remote_.discard();
  return installed;
}

// A line that cannot be read may be the one that was meant to close the window.
Result<bool> ChannelCheck::is_window_open() const {
  if (!options_.is_scheduled) return true;
  if (!options_.config_error.empty()) return invalid(options_.config_error);
  const auto& window = options_.settings.bundle_window;
  return window ? window->contains(console_.now()) : true;
}

Result<bool> ChannelCheck::must_wait_for(const Claim& claim) {
  if (claim.node == node_.id) return false;
  const auto holder = engine_.get("/nodes/" + path_escape(claim.node));
  if (!holder.ok()) {
    if (holder.error().code == Errc::kNotFound) return false;
    return holder.error();
  }
  if (text_at(*holder, "/Status/State") == "down" || !holder->contains("ManagerStatus"))
    return false;
  if (!options_.is_scheduled)
    return unavailable("manager " + text_at(*holder, "/Description/Hostname") +
                       " is applying a bundle of this name; wait, or end its turn with `edgeswarm "
                       "bundle dismiss " +
                       name_ + "`");
  if (std::exchange(cache_.awaited_claim, claim.to_text()) != claim.to_text())
    cache_.wait_count = 0;
  return ++cache_.wait_count <= kMaxFruitlessRuns;
}

// Only starts the upgrade. The leader rolls it out, and `status` reports a failure.
Status ChannelCheck::start_upgrade(const bundle::BundleFile& file) {
  ES_TRY(const Json cluster, engine_.get("/swarm"));
  if (flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return invalid("with autolock, an upgrade needs the unlock key; use `edgeswarm upgrade`");
  ES_TRY(const auto state, fetch_upgrade(engine_));
  ES_CHECK(bundles::check_bundle_fits(console_, engine_, file, state.nodes));
  ES_CHECK(bundles::start_upgrade(engine_, file));
  console_.out("The nodes take the upgrade one at a time; see `edgeswarm status`.\n");
  return {};
}

// After an error, the claim remains.
Result<ChannelCheck::Outcome> ChannelCheck::apply_claimed(const bundle::BundleFile& file,
                                                          Claim claim) {
  const bool is_upgrade = upgrade::check_is_upgrade(file.header().manifest).ok();
  // The cluster would refuse the upgrade, but only after the upload.
  ES_CHECK(engine_.for_each("/nodes", [is_upgrade](const Json& node) -> Status {
    if (!is_upgrade || text_at(node, "/ManagerStatus/Reachability") != "unreachable") return {};
    return unavailable("the upgrade waits for manager " + text_at(node, "/Description/Hostname"));
  }));
  Status done = invalid("its installation has broken off");
  if (claim.deploy_count++ < kMaxDeployCount) {
    ES_CHECK(labels_.write({{SeriesLabels::kClaim, claim.to_text()}}));
    bundles::InstallOptions install = options_.install;
    install.is_claimed = true;
    done = is_upgrade ? start_upgrade(file) : bundles::install(console_, engine_, file, install);
  }
  ES_CHECK(labels_.read());
  // If the bundle has become a release, the leader has ended the claim, and records the outcome.
  const bool has_claim = labels_.claim() && labels_.claim()->node == node_.id;
  const std::string sequence = "sequence " + std::string(cut_at(claim.record, ' ').first);
  SeriesLabels::Values changes;
  for (const auto& [suffix, value] : labels_.values()) changes[suffix] = "";
  changes[""] = claim.record;
  if (!done.ok()) {
    using enum Errc;
    const Error& error = done.error();
    const bool may_pass = error.code == kUnavailable || error.code == kTimeout ||
                          error.code == kOutOfSequence || error.code == kIo;
    if (error.reason == Reason::kInterrupted ||
        (has_claim && may_pass && claim.deploy_count < kMaxDeployCount))
      return error;
    changes[kBundleFailureSuffix] =
        sequence + " has failed: " + shortened(one_line(error.message), kMaxReportBytes);
  }
  if (has_claim) ES_CHECK(labels_.write(changes));
  remote_.discard();
  if (!done.ok()) return Outcome{Outcome::Kind::kFailed, done.error().message};
  return Outcome{Outcome::Kind::kApplied, "Applied bundle " + name_ + " (" + sequence + ")."};
}

Result<ChannelCheck::Outcome> ChannelCheck::give_up_claim(Outcome outcome) {
  remote_.discard();
  ES_CHECK(labels_.write({{SeriesLabels::kClaim, ""}}));
  return outcome;
}

// The claim comes before the download, so that the site pays for only one.
Result<ChannelCheck::Outcome> ChannelCheck::download_and_apply(Claim claim) {
  ES_CHECK(remote_.check_space());
  ES_CHECK(labels_.write({{SeriesLabels::kClaim, claim.to_text()}}));
  console_.out("Fetching " + remote_.title() + "\n");
  const auto file = remote_.download();
  if (const auto header = remote_.header(); !header.ok())
    return give_up_claim({Outcome::Kind::kRefused, header.error().message});
  if (!file.ok()) return file.error();
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{Outcome::Kind::kPostponed, ""};
  return apply_claimed(*file, std::move(claim));
}

Result<ChannelCheck::Outcome> ChannelCheck::apply_in_cluster() {
  using enum Outcome::Kind;
  std::optional<Claim> claim = labels_.claim();
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{kPostponed, ""};
  if (claim) {
    ES_TRY(const bool must_wait, must_wait_for(*claim));
    if (must_wait) return Outcome{kPostponed, ""};
    claim->node = node_.id;
  }
  ES_CHECK(remote_.check());
  const auto header = accepted_header(labels_.at(""));
  const std::string record = header.ok() ? upgrade::series_record(*header) : "";
  if (claim && claim->record == record) return download_and_apply(*claim);
  if (!header.ok()) return give_up_claim({kRefused, header.error().message});
  if (record != labels_.at("") || options_.install.reapply)
    return download_and_apply({node_.id, record});
  if (const std::string failure = labels_.at(kBundleFailureSuffix); !failure.empty())
    return give_up_claim({kHasFailedBefore, failure + "; to try it again, use --again"});
  if (!options_.is_scheduled) ES_CHECK(bundles::await_stacks(console_, engine_, *header, true));
  return give_up_claim({kCurrent, "Bundle " + header->manifest.title() + " is already applied."});
}

// Returns whether this is news. The errors of an outage vary, and each change would be a write.
Result<bool> ChannelCheck::report(schema::BundleFault fault, const std::string& cause) {
  const schema::BundleReport now{name_, fault, shortened(one_line(cause), kMaxReportBytes),
                                 node_.host};
  const auto before = labels_.report(node_.id);
  if (before && before->fault == fault &&
      (fault == schema::BundleFault::kUnreachable || before->cause == now.cause))
    return false;
  ES_CHECK(labels_.write({{node_.id, json::print(json::write(now))}}));
  return true;
}

Status ChannelCheck::run() {
  using enum Outcome::Kind;
  const bool is_scheduled = options_.is_scheduled;
  if (!is_scheduled) cache_.is_damaged = false;
  if (node_.id.empty()) return apply_on_this_node();
  ES_CHECK(labels_.read());
  const Result<Outcome> outcome = apply_in_cluster();
  if (!outcome.ok()) {
    if (!is_scheduled) return outcome.error();
    if (outcome.error().code == Errc::kConflict) return {};  // another manager was faster
    if (++cache_.failure_count < kMaxFruitlessRuns) return outcome.error();
    ES_TRY(const bool is_news, report(schema::BundleFault::kUnreachable, outcome.error().message));
    return is_news ? outcome.error() : Status();
  }
  if (outcome->kind == kPostponed) return {};
  cache_.failure_count = 0;
  const Error error{Errc::kPrecondition, outcome->text};
  if (outcome->kind == kRefused) {
    ES_TRY(const bool is_news,
           is_scheduled ? report(schema::BundleFault::kRefused, outcome->text) : true);
    return is_news ? error : Status();
  }
  ES_CHECK(labels_.write({{node_.id, ""}}));
  if (is_scheduled && (outcome->kind == kCurrent || outcome->kind == kHasFailedBefore)) return {};
  if (outcome->kind == kFailed || outcome->kind == kHasFailedBefore) return error;
  console_.out(outcome->text + "\n");
  return {};
}

// The socket is in the run directory of the daemon that is meant, whatever the settings say.
std::string cache_directory(const ChannelOptions& options) {
  char resolved[PATH_MAX];
  if (realpath(options.install.endpoint.c_str(), resolved) == nullptr)
    return options.settings.run_dir + "/channels";
  const std::string socket = resolved;
  return socket.substr(0, socket.rfind('/')) + "/channels";
}

}  // namespace

Result<int> apply_channels(const Console& console, const ChannelOptions& options) {
  EngineClient engine(options.install.endpoint);
  // Without a daemon, a bundle can still repair the program.
  const Result<Json> info = engine.get("/info");
  if (!info.ok() && options.is_scheduled) return info.error();
  ThisNode node{"", "", options.settings.data_dir};
  if (info.ok())
    node = {flag_at(*info, "/Swarm/ControlAvailable") ? text_at(*info, "/Swarm/NodeID") : "",
            text_at(*info, "/Name"), text_at(*info, "/DockerRootDir")};
  if (options.install.is_local) node.id.clear();
  if (node.id.empty() && options.is_scheduled) return kExitSuccess;

  // A claim names only the node, so a second process here would take it for its own.
  const std::string directory = cache_directory(options);
  ES_CHECK(os::make_directories(directory, 0700));
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return unavailable(
        "this node is fetching a bundle already; see `journalctl -u edgeswarm-update`");

  int exit_code = kExitSuccess;
  for (const auto& [name, urls] : options.settings.bundle_urls) {
    const std::string& text = urls.front();
    ES_TRY(registry::Url url, registry::Url::parse(text));
    ChannelCache cache = ChannelCache::load(directory + "/" + name, text);
    const Status checked =
        ChannelCheck(console, engine, options, node, name, std::move(url), cache).run();
    if (!checked.ok()) {
      console.err("edgeswarm: " + one_line("bundle " + name + ": " + checked.error().message) +
                  "\n");
      exit_code = exit_code_of(checked.error());
    }
    ES_CHECK(cache.save(directory + "/" + name));
    if (exit_code == kExitInterrupted) break;
  }
  return exit_code;
}

}  // namespace es::client::channel
