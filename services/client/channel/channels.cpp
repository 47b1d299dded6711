#include "services/client/channel/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <climits>
#include <cstdlib>
#include <string>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/channel/key_list_poll.h"
#include "services/client/channel/remote_bundle.h"
#include "services/client/console/document.h"
#include "services/client/console/exit_code.h"
#include "services/shared/upgrade/board_trust.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {
namespace {

struct ThisNode {
  std::string id;  // empty unless it is a manager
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
    // kKnownFault: the bundle waits or has failed, and an earlier run has said so.
    enum class Kind { kPostponed, kCurrent, kApplied, kRefused, kNewFault, kKnownFault };
    Kind kind = Kind::kCurrent;
    std::string text;
  };

  // Whether the file is wanted.
  Result<bool> is_window_open() const;
  Status check_remote();
  Result<bundle::Header> accepted_header() const;
  // Whose turn it is.
  bool has_claim() const { return row_.claim && row_.claim->node == node_id_; }
  bool is_claim_overdue();
  Status claim(const BundleId& id);
  Result<Outcome> give_up_claim(Outcome outcome);
  // Applying it.
  Status apply_on_this_node();
  Result<Outcome> apply_in_cluster();
  Result<Outcome> known_outcome(const bundle::Header& header);
  Result<Outcome> download_and_apply(const bundle::Header& header);
  Result<Outcome> record_error(const BundleId& id, const Error& error);

  const Console& console_;
  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string name_;
  ChannelCache& cache_;
  bundle::Trust trust_ = upgrade::read_trust(options_.settings, node_.data_dir);
  RemoteBundle remote_;
  const NodeId node_id_ = NodeId::parse(node_.id).value_or(NodeId());
  Channel row_;  // as it was last read; empty unless the node is a manager
};

// After this many runs of the timer, which take at least three hours, a channel that fails is a
// problem, and a claim that has not moved is abandoned. Counting runs needs no clock. The time must
// stay above TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kMaxFruitlessRuns = 12;
// The same for a bundle that waits, at least a day. Another manager would download it in vain.
constexpr uint64_t kMaxWaitingRuns = 96;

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
              node.data_dir + "/bundles/" + name_ + ".download") {}

// A newer key list counts, whatever else is wrong with the file.
Status ChannelCheck::check_remote() {
  ES_CHECK(remote_.check());
  ES_TRY(trust_, bundles::update_trust(engine_, options_.settings, cache_.header));
  return {};
}

Result<bundle::Header> ChannelCheck::accepted_header() const {
  ES_TRY(bundle::Header header, remote_.header());
  const bundle::Manifest& manifest = header.manifest;
  if (manifest.name != name_) return bundles::other_series(remote_.title(), manifest, name_);
  ES_CHECK(
      bundles::check_own_site(engine_, options_.settings.site_name, manifest, remote_.title()));
  ES_CHECK(upgrade::check_sequence(header, row_.last, remote_.title(), "the cluster"));
  if (upgrade::bundle_id(header) == row_.last && !options_.install.reapply) return header;
  ES_TRY(const BundleId own, upgrade::read_series_record(node_.data_dir, name_));
  ES_CHECK(upgrade::check_sequence(header, own, remote_.title(), "this node"));
  return header;
}

Status ChannelCheck::apply_on_this_node() {
  ES_CHECK(check_remote());
  ES_TRY(const bundle::Header header, accepted_header());
  ES_TRY(const BundleId own, upgrade::read_series_record(node_.data_dir, name_));
  if (own == upgrade::bundle_id(header) && !options_.install.reapply) {
    console_.out("Bundle " + header.manifest.title() + " is already applied.\n");
    return {};
  }
  ES_TRY(const bundle::BundleFile file, remote_.download());
  const Status installed = bundles::install(console_, engine_, file, options_.install);
  // The next attempt continues a download that has broken off.
  if (installed.ok() || installed.error().code != Errc::kUnavailable) remote_.discard();
  return installed;
}

// A line that cannot be read may be the one that was meant to close the window.
Result<bool> ChannelCheck::is_window_open() const {
  if (!options_.is_scheduled) return true;
  if (!options_.config_error.empty()) return invalid(options_.config_error);
  const auto& window = options_.settings.bundle_window;
  return window ? window->contains(console_.now()) : true;
}

// A user need not wait for the timer of a manager whose attempt has ended.
bool ChannelCheck::is_claim_overdue() {
  if (!row_.claim || has_claim()) return false;
  const bool was_tried = row_.claim->bundle == row_.last;
  if (!options_.is_scheduled) return was_tried;
  const std::string awaited = row_.claim->node.to_string() + row_.claim->bundle.digest;
  if (std::exchange(cache_.awaited_claim, awaited) != awaited) cache_.wait_count = 0;
  const bool waits = was_tried && row_.outcome == BundleOutcome::kWaiting;
  return ++cache_.wait_count > (waits ? kMaxWaitingRuns : kMaxFruitlessRuns);
}

// The claim comes before the download, so that the site pays for only one.
Status ChannelCheck::claim(const BundleId& id) {
  const ChannelClaim wanted{node_id_, id};
  if (row_.claim == wanted) return {};
  ES_CHECK(remote_.check_space());
  ES_CHECK(bundles::update_channel(engine_,
                                   {.name = name_,
                                    .action = ChannelAction::kClaim,
                                    .bundle = id,
                                    .reapplies = options_.install.reapply,
                                    .overdue = is_claim_overdue() ? row_.claim->node : NodeId()}));
  row_.claim = wanted;
  cache_.awaited_claim.clear();
  console_.out("Fetching " + remote_.title() + "\n");
  return {};
}

Result<ChannelCheck::Outcome> ChannelCheck::give_up_claim(Outcome outcome) {
  remote_.discard();
  if (has_claim()) ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kUnclaim}));
  return outcome;
}

// No error here is a verdict, so the claim and the download stay for the next run. An outage is
// recorded only if it lasts, and any other cause at once.
Result<ChannelCheck::Outcome> ChannelCheck::record_error(const BundleId& id, const Error& error) {
  using enum Errc;
  if (error.reason == Reason::kInterrupted) return error;
  if (const auto header = remote_.header(); !header.ok())
    return give_up_claim({Outcome::Kind::kRefused, header.error().message});
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  const Outcome fault{Outcome::Kind::kNewFault, error.message};
  if (row_.last == id && row_.outcome == BundleOutcome::kUpgrading) return fault;
  if (!has_claim() || !row_.needs_manager_for(id)) return give_up_claim(fault);
  // How much room the images need shows only after the claim. Another manager may have it.
  if (error.code == kIo && row_.last != id)
    ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kUnclaim}));
  if (error.code == kUnavailable || error.code == kTimeout || error.code == kOutOfSequence ||
      error.code == kIo)
    return error;
  const Channel before = row_;
  ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kWait, id, error.message}));
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  return row_ == before ? Outcome{Outcome::Kind::kKnownFault, error.message} : fault;
}

Result<ChannelCheck::Outcome> ChannelCheck::download_and_apply(const bundle::Header& header) {
  using enum Outcome::Kind;
  const BundleId id = upgrade::bundle_id(header);
  ES_CHECK(claim(id));
  const auto file = remote_.download();
  if (const auto now = remote_.header(); !now.ok())
    return give_up_claim({kRefused, now.error().message});
  if (!file.ok()) return file.error();
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{kPostponed, ""};
  bundles::InstallOptions install = options_.install;
  install.is_claimed = true;
  // A timer that waits for a roll-out could not see a newer file.
  install.awaits_upgrade = !options_.is_scheduled && !upgrade::has_only_upgrade(header);
  bool is_still_open = true;
  install.after_fetch = [&]() -> Status {
    ES_TRY(is_still_open, is_window_open());
    return is_still_open ? Status() : unavailable("the window has closed");
  };
  const Status done = bundles::install(console_, engine_, *file, install);
  if (!is_still_open) return Outcome{kPostponed, ""};
  if (!done.ok()) return record_error(id, done.error());
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  if (has_claim()) return Outcome{kCurrent, "Bundle " + header.manifest.title() + " is under way."};
  remote_.discard();
  return Outcome{kApplied, "Applied bundle " + header.manifest.title() + "."};
}

// Pre: the bundle is the last one, and needs no manager.
Result<ChannelCheck::Outcome> ChannelCheck::known_outcome(const bundle::Header& header) {
  using enum Outcome::Kind;
  const std::string title = header.manifest.title();
  const std::string sequence = "sequence " + std::to_string(header.manifest.sequence);
  const std::string remedy = "; to try it again, use --again";
  if (row_.outcome == BundleOutcome::kUpgrading)
    return Outcome{kCurrent, "Bundle " + title + " is under way; see `edgeswarm status`."};
  if (row_.outcome == BundleOutcome::kFailed)
    return give_up_claim({kKnownFault, sequence + " has failed" +
                                           (row_.cause.empty() ? "" : ": " + row_.cause) + remedy});
  if (row_.outcome == BundleOutcome::kReplaced)
    return give_up_claim({kKnownFault, "another command has replaced " + sequence + remedy});
  if (!options_.is_scheduled) ES_CHECK(bundles::await_stacks(console_, engine_, header, true));
  return give_up_claim({kCurrent, "Bundle " + title + " is already applied."});
}

Result<ChannelCheck::Outcome> ChannelCheck::apply_in_cluster() {
  using enum Outcome::Kind;
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{kPostponed, ""};
  const Status checked = check_remote();
  const auto header = accepted_header();
  // A bundle that this manager has downloaded and tried needs no server for the next attempt.
  const bool is_retry = header.ok() && has_claim() && row_.last == upgrade::bundle_id(*header);
  if (!checked.ok() && !is_retry) return checked.error();
  if (!header.ok()) return give_up_claim({kRefused, header.error().message});
  if (options_.install.reapply || row_.needs_manager_for(upgrade::bundle_id(*header)))
    return download_and_apply(*header);
  return known_outcome(*header);
}

Status ChannelCheck::run() {
  using enum Outcome::Kind;
  const bool is_scheduled = options_.is_scheduled;
  if (!is_scheduled) cache_.is_damaged = false;
  if (node_.id.empty()) return apply_on_this_node();
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  const auto report = [this](BundleFault fault, const std::string& cause) {
    return bundles::report_problem(engine_, row_, {node_id_, fault, cause});
  };
  const Result<Outcome> outcome = apply_in_cluster();
  if (!outcome.ok()) {
    if (!is_scheduled) return outcome.error();
    if (outcome.error().code == Errc::kConflict) return {};  // It is another manager's turn.
    if (++cache_.failure_count < kMaxFruitlessRuns) return outcome.error();
    ES_TRY(const bool is_news, report(BundleFault::kUnreachable, outcome.error().message));
    return is_news ? outcome.error() : Status();
  }
  if (outcome->kind == kPostponed) return {};
  cache_.failure_count = 0;
  const Error error{Errc::kPrecondition, outcome->text};
  if (outcome->kind == kRefused) {
    ES_TRY(const bool is_news, is_scheduled ? report(BundleFault::kRefused, outcome->text) : true);
    return is_news ? error : Status();
  }
  ES_CHECK(report(BundleFault::kRefused, ""));
  if (is_scheduled && (outcome->kind == kCurrent || outcome->kind == kKnownFault)) return {};
  if (outcome->kind == kNewFault || outcome->kind == kKnownFault) return error;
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
  ThisNode node{"", options.settings.data_dir};
  if (info.ok())
    node = {flag_at(*info, "/Swarm/ControlAvailable") ? text_at(*info, "/Swarm/NodeID") : "",
            text_at(*info, "/DockerRootDir")};
  if (options.install.is_local) node.id.clear();
  if (node.id.empty() && options.is_scheduled) return kExitSuccess;

  const std::string directory = cache_directory(options);
  ES_CHECK(os::make_directories(directory, 0700));
  // This comes before the lock, whose holder may wait for the server of a thief.
  ES_CHECK(poll_key_lists(engine, options, directory, console.now()));
  // A claim names only the node, so a second process here would take it for its own.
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
