#include "services/onboard/updater/channel_check.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "services/client/bundles/channel_state.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {
namespace {

class ChannelCheck {
 public:
  // All references must outlive this object.
  ChannelCheck(const Console& console, EngineClient& engine, const ChannelOptions& options,
               const ThisNode& node, std::string name, const ChannelPlaces& places)
      : console_(console),
        engine_(engine),
        options_(options),
        node_(node),
        name_(std::move(name)),
        places_(places) {}

  Status run(const std::string& cache_directory);

 private:
  struct Outcome {
    // kKnownFault: the bundle waits or has failed, and an earlier run has said so.
    enum class Kind { kPostponed, kCurrent, kApplied, kRefused, kNewFault, kKnownFault };
    Kind kind = Kind::kCurrent;
    std::string text;
  };

  // Which file is wanted.
  bool is_from_stick() const { return source_ != nullptr && source_->url().empty(); }
  Result<bool> is_window_open() const;
  Status confirm_url(const Offer& offer);
  Status confirm_urls(const Survey& found);
  // Whose turn it is.
  bool has_claim() const { return row_.claim && row_.claim->node == node_id_; }
  bool is_claim_overdue();
  Status claim(const BundleId& id);
  Result<Outcome> give_up_claim(Outcome outcome);
  // Applying it.
  Status apply_and_report();
  Status apply_on_this_node();
  Result<Outcome> apply_newest(Survey& found);
  Result<Outcome> apply_in_cluster();
  Result<Outcome> known_outcome(const bundle::Header& header);
  Status count_run_as_killed();
  Result<Outcome> download_and_apply(const bundle::Header& header);
  Result<Outcome> record_error(const BundleId& id, const Error& error);

  const Console& console_;
  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string name_;
  const ChannelPlaces& places_;
  ChannelCache cache_;              // only for its counts; each URL has a cache of its own
  BundleSource* source_ = nullptr;  // whose bundle is being applied
  bool has_all_servers_ = true;     // see Survey
  const NodeId node_id_ = NodeId::parse(node_.id).value_or(NodeId());
  Channel row_;  // as it was last read; empty unless the node is a manager
  ChannelSources sources_{engine_, options_, node_, name_, places_, row_};
};

// After this many runs of the timer, which take at least three hours, a channel that fails is a
// problem, and a claim that has not moved is abandoned. Counting runs needs no clock. The time must
// stay above TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kMaxFruitlessRuns = 12;
// The same for a bundle that waits, at least a day. Another manager would download it in vain.
constexpr uint64_t kMaxWaitingRuns = 96;

bool is_source_down(const Error& error) {
  return error.code == Errc::kUnavailable || error.code == Errc::kTimeout;
}

Status ChannelCheck::confirm_url(const Offer& offer) {
  const BundleId id = upgrade::bundle_id(offer.header);
  if (!offer.has_answered || options_.is_url_given || row_.configured.is_newer_than(id)) return {};
  const ChannelSettings before = row_.settings;
  row_.settings.confirm(offer.source->url(), places_.card_urls);
  if (row_.settings == before) return {};
  return bundles::update_channel(engine_, {.name = name_,
                                           .action = ChannelAction::kConfirm,
                                           .bundle = id,
                                           .reapplies = true,
                                           .urls = places_.card_urls,
                                           .url = offer.source->url()});
}

// Only when a new file needs no manager is it known that its rest is as good as its header.
Status ChannelCheck::confirm_urls(const Survey& found) {
  if (row_.needs_manager_for(row_.last) || row_.outcome == BundleOutcome::kUpgrading) return {};
  for (const Offer& offer : found.offers) {
    if (upgrade::bundle_id(offer.header) == row_.last) ES_CHECK(confirm_url(offer));
  }
  return {};
}

Status ChannelCheck::apply_on_this_node() {
  ES_TRY(const Survey found, sources_.survey(true, false));
  if (found.offers.empty()) return found.outage.ok() ? found.refusal : found.outage;
  source_ = found.offers.front().source;
  const bundle::Header& header = found.offers.front().header;
  ES_TRY(const BundleId own, upgrade::read_series_record(node_.data_dir, name_));
  if (own == upgrade::bundle_id(header) && !options_.install.reapply) {
    console_.out("Bundle " + header.manifest.title() + " is already applied.\n");
    return {};
  }
  ES_TRY(const bundle::BundleFile file, source_->download());
  const Status installed = bundles::install(console_, engine_, file, options_.install);
  // The next attempt continues a download that has broken off.
  if (installed.ok() || installed.error().code != Errc::kUnavailable) source_->discard();
  return installed;
}

// A line that cannot be read may be the one that was meant to close the window.
Result<bool> ChannelCheck::is_window_open() const {
  if (!options_.is_scheduled) return true;
  if (is_from_stick()) return true;  // A visitor has chosen the hour.
  if (row_.settings.window == kAnyHour) return true;
  if (const auto set = UpdateWindow::parse(row_.settings.window); set.ok())
    return set->contains(console_.now());
  if (!options_.config_error.empty()) return invalid(options_.config_error);
  const auto& window = options_.settings.bundle_window;
  return window ? window->contains(console_.now()) : true;
}

// A user need not wait for the timer of a manager whose attempt has ended.
bool ChannelCheck::is_claim_overdue() {
  if (!row_.claim || has_claim()) return false;
  if (is_from_stick()) return true;  // It may have come because that manager's download is stuck.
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
  ES_CHECK(source_->prepare());
  ES_CHECK(bundles::update_channel(engine_,
                                   {.name = name_,
                                    .action = ChannelAction::kClaim,
                                    .bundle = id,
                                    .reapplies = options_.install.reapply,
                                    .overdue = is_claim_overdue() ? row_.claim->node : NodeId()}));
  row_.claim = wanted;
  cache_.awaited_claim.clear();
  console_.out("Fetching " + source_->title() + "\n");
  return {};
}

Result<ChannelCheck::Outcome> ChannelCheck::give_up_claim(Outcome outcome) {
  if (source_ == nullptr && has_claim()) {
    // A server that is down or shows an error page may still have the bundle that is half fetched.
    if (!has_all_servers_ && row_.needs_manager_for(row_.claim->bundle)) return outcome;
    // A refused file must not cost the download of a bundle that waits.
    if (outcome.kind == Outcome::Kind::kRefused && row_.claim->bundle == row_.last) return outcome;
  }
  sources_.discard();
  if (has_claim()) ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kUnclaim}));
  return outcome;
}

// No error here is a verdict, so the claim and the download stay for the next run. An outage is
// recorded only if it lasts, and any other cause at once.
Result<ChannelCheck::Outcome> ChannelCheck::record_error(const BundleId& id, const Error& error) {
  using enum Errc;
  if (error.reason == Reason::kInterrupted) return error;
  if (const auto header = source_->header(); !header.ok())
    return give_up_claim({Outcome::Kind::kRefused, header.error().message});
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  const Outcome fault{Outcome::Kind::kNewFault, error.message};
  if (row_.last == id && row_.outcome == BundleOutcome::kUpgrading) return fault;
  if (!has_claim() || !row_.needs_manager_for(id)) return give_up_claim(fault);
  // How much room the images need shows only after the claim. Another manager may have it. The
  // claim is given up only once, because each run would otherwise write twice.
  if (error.code == kIo && row_.last != id && cache_.failure_count == 0)
    ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kUnclaim}));
  if (error.code == kUnavailable || error.code == kTimeout || error.code == kOutOfSequence ||
      error.code == kIo)
    return error;
  const Channel before = row_;
  ES_CHECK(bundles::update_channel(engine_, {name_, ChannelAction::kWait, id, error.message}));
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  return row_ == before ? Outcome{Outcome::Kind::kKnownFault, error.message} : fault;
}

// A slow server can hold a run until systemd kills it, so the run counts until it has ended.
Status ChannelCheck::count_run_as_killed() {
  const uint64_t count = sources_.killed_run_count(*source_);
  if (options_.is_scheduled && count >= kMaxFruitlessRuns)
    ES_CHECK(bundles::report_problem(
        engine_, row_,
        {node_id_, BundleFault::kUnreachable,
         "cannot fetch " + source_->title() + " in time; the server or the link is too slow"}));
  sources_.set_killed_run_count(*source_, count + 1);
  (void)sources_.save();  // A full run directory must not keep an update from the site.
  return {};
}

Result<ChannelCheck::Outcome> ChannelCheck::download_and_apply(const bundle::Header& header) {
  using enum Outcome::Kind;
  const BundleId id = upgrade::bundle_id(header);
  ES_CHECK(claim(id));
  ES_CHECK(count_run_as_killed());
  const auto file = source_->download();
  if (const auto now = source_->header(); !now.ok())
    return give_up_claim({kRefused, now.error().message});
  if (!file.ok() && file.error().code == Errc::kIo) return record_error(id, file.error());
  if (!file.ok()) return file.error();
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{kPostponed, ""};
  bundles::InstallOptions install = options_.install;
  install.is_claimed = true;
  // A timer that waits for a roll-out could not see a newer file.
  install.awaits_upgrade = !options_.is_scheduled && !upgrade::has_only_upgrade(header);
  if (is_from_stick()) install.awaits_upgrade = true;  // A visitor waits for the report.
  bool is_still_open = true;
  install.after_fetch = [&]() -> Status {
    sources_.reload_trust();
    ES_CHECK(source_->header());  // Its key may have been revoked during the download.
    ES_TRY(is_still_open, is_window_open());
    return is_still_open ? Status() : unavailable("the window has closed");
  };
  const Status done = bundles::install(console_, engine_, *file, install);
  if (!is_still_open) return Outcome{kPostponed, ""};
  if (!done.ok() && is_from_stick() && !source_->check().ok())
    return record_error(id, precondition("the USB stick was pulled too early; plug it in again"));
  if (!done.ok()) return record_error(id, done.error());
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  if (has_claim()) return Outcome{kCurrent, "Bundle " + header.manifest.title() + " is under way."};
  source_->discard();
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

// A source can have a good header, and fail afterwards. It then leaves `found`, and the next one
// with a bundle that is due gets its turn. Pre: the first offer is due.
Result<ChannelCheck::Outcome> ChannelCheck::apply_newest(Survey& found) {
  for (;;) {
    const Offer offer = found.offers.front();
    source_ = offer.source;
    // A bundle that moves the channel once more must not lose the URL that it has come from.
    const std::vector<std::string>& next_urls = offer.header.manifest.urls;
    if (!next_urls.empty() && std::ranges::count(next_urls, source_->url()) == 0)
      ES_CHECK(confirm_url(offer));
    Result<Outcome> outcome = download_and_apply(offer.header);
    const bool is_cut_short = !outcome.ok() && (outcome.error().reason == Reason::kInterrupted ||
                                                outcome.error().code == Errc::kConflict);
    if (!is_cut_short) sources_.set_killed_run_count(*source_, 0);
    if (const auto now = source_->header(); !now.ok())
      outcome = Outcome{Outcome::Kind::kRefused, now.error().message};
    else if (outcome.ok() || !is_source_down(outcome.error()))
      return outcome;
    found.offers.erase(found.offers.begin());
    if (found.offers.empty()) return outcome;
    ES_TRY(row_, bundles::fetch_channel(engine_, name_));
    const BundleId next = upgrade::bundle_id(found.offers.front().header);
    const bool is_same = next == upgrade::bundle_id(offer.header);
    // After an outage, an older bundle would discard what has been fetched of this one.
    if (!row_.needs_manager_for(next) || (!outcome.ok() && !is_same)) return outcome;
  }
}

Result<ChannelCheck::Outcome> ChannelCheck::apply_in_cluster() {
  using enum Outcome::Kind;
  if (sources_.empty()) return give_up_claim({kCurrent, ""});  // Its stick has been pulled.
  const Result<bool> is_open = places_.urls.empty() ? true : is_window_open();
  ES_TRY(Survey found, sources_.survey(is_open.ok() && *is_open, has_claim()));
  has_all_servers_ = found.has_all_servers;
  const bool is_due = !found.offers.empty() &&
                      (options_.install.reapply ||
                       row_.needs_manager_for(upgrade::bundle_id(found.offers.front().header)));
  Outcome outcome;
  if (is_due) {
    ES_TRY(outcome, apply_newest(found));
  } else {
    if (!found.lost_update.ok()) {
      ES_CHECK(confirm_urls(found));
      return give_up_claim({kRefused, found.lost_update.error().message});
    }
    ES_CHECK(is_open);
    if (!*is_open) return Outcome{kPostponed, ""};
    const bool has_download = has_claim() && row_.claim->bundle == row_.last;
    if (found.offers.empty() || !has_download) ES_CHECK(found.outage);
    if (found.offers.empty()) return give_up_claim({kRefused, found.refusal.error().message});
    ES_TRY(outcome, known_outcome(found.offers.front().header));
  }
  ES_CHECK(confirm_urls(found));
  return outcome;
}

Status ChannelCheck::run(const std::string& cache_directory) {
  const std::string path = cache_directory + "/" + name_;
  cache_ = ChannelCache::load(path, joined_with(places_.urls, " "));
  ES_CHECK(sources_.open(path));
  const Status applied = apply_and_report();
  ES_CHECK(sources_.save());
  ES_CHECK(cache_.save(path));
  return applied;
}

Status ChannelCheck::apply_and_report() {
  using enum Outcome::Kind;
  const bool is_scheduled = options_.is_scheduled;
  if (node_.id.empty()) return apply_on_this_node();
  ES_TRY(row_, bundles::fetch_channel(engine_, name_));
  const auto report = [this](BundleFault fault, const std::string& cause) {
    return bundles::report_problem(engine_, row_, {node_id_, fault, cause});
  };
  const Result<Outcome> outcome = apply_in_cluster();
  if (!outcome.ok()) {
    if (!is_scheduled) return outcome.error();
    if (outcome.error().code == Errc::kConflict) return {};  // It is another manager's turn.
    // The report on a stick must have the cause before its visitor leaves.
    if (++cache_.failure_count < kMaxFruitlessRuns && !is_from_stick()) return outcome.error();
    ES_TRY(const bool is_news, report(BundleFault::kUnreachable, outcome.error().message));
    return is_news ? outcome.error() : Status();
  }
  if (outcome->kind == kPostponed) return {};
  cache_.failure_count = 0;
  const Error error{Errc::kPrecondition, outcome->text};
  if (outcome->kind == kRefused) {
    ES_TRY(const bool is_news, is_scheduled || !places_.files.empty()
                                   ? report(BundleFault::kRefused, outcome->text)
                                   : true);
    return is_news || !is_scheduled ? error : Status();
  }
  ES_CHECK(report(BundleFault::kRefused, ""));
  if (is_scheduled && (outcome->kind == kCurrent || outcome->kind == kKnownFault)) return {};
  if (outcome->kind == kNewFault || outcome->kind == kKnownFault) return error;
  console_.out(outcome->text + "\n");
  return {};
}

}  // namespace

Status check_one_channel(const Console& console, EngineClient& engine,
                         const ChannelOptions& options, const ThisNode& node,
                         const std::string& name, const ChannelPlaces& places,
                         const std::string& cache_directory) {
  return ChannelCheck(console, engine, options, node, name, places).run(cache_directory);
}

}  // namespace es::client::channel
