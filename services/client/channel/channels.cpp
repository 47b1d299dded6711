#include "services/client/channel/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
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
#include "services/client/channel/bundle_source.h"
#include "services/client/channel/key_list_poll.h"
#include "services/client/channel/report_upload.h"
#include "services/client/channel/site_sticks.h"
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

// Where a channel may have its bundle.
struct ChannelPlaces {
  std::vector<std::string> card_urls;  // of edgeswarm.conf
  std::vector<std::string> urls;       // to ask
  std::vector<std::string> files;      // on USB sticks
};

// ChannelCheck: one look at a channel. It decides whether the bundle is new and acceptable, and
// whether it is this manager's turn; then it downloads the bundle and has it applied.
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

  // A run of the timer records problems in the cluster, and is silent about what is not news.
  // Errors: kPrecondition if the bundle is refused or has failed; those of the server, the disk and
  // the daemon, which are worth another run.
  Status run(const std::string& cache_directory);

 private:
  struct Outcome {
    // kKnownFault: the bundle waits or has failed, and an earlier run has said so.
    enum class Kind { kPostponed, kCurrent, kApplied, kRefused, kNewFault, kKnownFault };
    Kind kind = Kind::kCurrent;
    std::string text;
  };

  struct Offer {
    BundleSource* source;
    bundle::Header header;
    bool has_answered;  // false if the header is from an earlier run
  };
  // What the sources have. Each error is the first of its kind.
  struct Survey {
    std::vector<Offer> offers;  // the acceptable bundles, the newest first
    Status outage;              // set only if no server has answered
    Status refusal;
    Status lost_update;  // a refusal that another source with the last bundle must not hide
  };

  // Which file is wanted.
  Result<bool> is_window_open() const;
  Result<bundle::Header> accepted_header(const BundleSource& source) const;
  bool is_lost_update(const BundleSource& source, const std::string& start,
                      const Error& refusal) const;
  bool replaces_former_urls(const BundleSource& source) const;
  Result<Survey> survey(bool asks_servers);
  Status confirm_url(const Offer& offer);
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
  Result<Outcome> download_and_apply(const bundle::Header& header);
  Result<Outcome> record_error(const BundleId& id, const Error& error);

  const Console& console_;
  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string name_;
  const ChannelPlaces& places_;
  ChannelCache cache_;  // only for its counts; each URL has a cache of its own
  bundle::Trust trust_ = upgrade::read_trust(options_.settings, node_.data_dir);
  std::vector<ChannelCache> url_caches_;
  std::vector<std::unique_ptr<BundleSource>> sources_;  // the sticks first, which cost no bytes
  BundleSource* source_ = nullptr;                      // whose bundle is being applied
  const NodeId node_id_ = NodeId::parse(node_.id).value_or(NodeId());
  Channel row_;  // as it was last read; empty unless the node is a manager
};

// After this many runs of the timer, which take at least three hours, a channel that fails is a
// problem, and a claim that has not moved is abandoned. Counting runs needs no clock. The time must
// stay above TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kMaxFruitlessRuns = 12;
// The same for a bundle that waits, at least a day. Another manager would download it in vain.
constexpr uint64_t kMaxWaitingRuns = 96;

Result<bundle::Header> ChannelCheck::accepted_header(const BundleSource& source) const {
  ES_TRY(bundle::Header header, source.header());
  const bundle::Manifest& manifest = header.manifest;
  if (manifest.name != name_) return bundles::other_series(source.title(), manifest, name_);
  ES_CHECK(bundles::check_own_site(engine_, options_.settings.site_name, manifest, source.title()));
  ES_CHECK(upgrade::check_sequence(header, row_.last, source.title(), "the cluster"));
  if (upgrade::bundle_id(header) == row_.last && !options_.install.reapply) return header;
  ES_TRY(const BundleId own, upgrade::read_series_record(node_.data_dir, name_));
  ES_CHECK(upgrade::check_sequence(header, own, source.title(), "this node"));
  return header;
}

// A visitor must learn what is wrong with a stick. A second server is there to hide the faults of
// the first, unless that has a newer bundle.
bool ChannelCheck::is_lost_update(const BundleSource& source, const std::string& start,
                                  const Error& refusal) const {
  if (source.url().empty()) return refusal.code != Errc::kPrecondition;
  if (refusal.code != Errc::kCorrupt) return false;
  const auto header = bundle::parse_header(start, &trust_);
  return header.ok() && upgrade::bundle_id(*header).is_newer_than(row_.last);
}

// A stick may stay plugged in, so it counts only until its bundle is applied.
bool ChannelCheck::replaces_former_urls(const BundleSource& source) const {
  const ChannelSettings& settings = row_.settings;
  if (settings.former_urls.empty() || settings.is_last_resort(source.url(), places_.card_urls))
    return false;
  const auto header = accepted_header(source);
  return header.ok() && (!source.url().empty() || upgrade::bundle_id(*header) != row_.last);
}

// A newer key list counts, whatever else is wrong with its file, and also against the other files.
Result<ChannelCheck::Survey> ChannelCheck::survey(bool asks_servers) {
  Survey found;
  std::vector<Result<std::string>> starts;
  bool has_server = false;
  bool needs_last_resort = true;
  for (const auto& source : sources_) {
    if (!source->url().empty() && !asks_servers) break;
    // The server of a thief could hold up the owner's bundle until the run is ended.
    if (!needs_last_resort && row_.settings.is_last_resort(source->url(), places_.card_urls)) break;
    const Result<std::string>& start = starts.emplace_back(source->check());
    if (start.ok()) {
      ES_TRY(trust_, bundles::update_trust(engine_, options_.settings, *start));
      has_server = !source->url().empty();
      needs_last_resort = needs_last_resort && !replaces_former_urls(*source);
    } else if (found.outage.ok()) {
      found.outage = start.error();
    }
  }
  if (has_server) found.outage = {};
  for (size_t i = 0; i < starts.size(); ++i) {
    const auto header = accepted_header(*sources_[i]);
    // A bundle that this manager has downloaded and tried needs no server for the next attempt.
    const bool is_retry = header.ok() && has_claim() && row_.last == upgrade::bundle_id(*header);
    if (!starts[i].ok() && !is_retry) continue;
    if (header.ok()) {
      found.offers.push_back({sources_[i].get(), *header, starts[i].ok()});
      continue;
    }
    if (found.refusal.ok()) found.refusal = header.error();
    if (found.lost_update.ok() && is_lost_update(*sources_[i], *starts[i], header.error()))
      found.lost_update = header.error();
  }
  std::ranges::stable_sort(found.offers, [](const Offer& a, const Offer& b) {
    return upgrade::bundle_id(a.header).is_newer_than(upgrade::bundle_id(b.header));
  });
  return found;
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

Status ChannelCheck::apply_on_this_node() {
  ES_TRY(const Survey found, survey(true));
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
  if (source_ != nullptr && source_->url().empty()) return true;  // A visitor has chosen the hour.
  if (row_.settings.window == kAnyHour) return true;
  if (const auto set = config::UpdateWindow::parse(row_.settings.window); set.ok())
    return set->contains(console_.now());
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
  // A server that shows an error page for a while must not cost the download of a bundle that waits.
  const bool is_bad_header = outcome.kind == Outcome::Kind::kRefused && source_ == nullptr;
  if (is_bad_header && has_claim() && row_.claim->bundle == row_.last) return outcome;
  for (const auto& source : sources_) source->discard();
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

Result<ChannelCheck::Outcome> ChannelCheck::download_and_apply(const bundle::Header& header) {
  using enum Outcome::Kind;
  const BundleId id = upgrade::bundle_id(header);
  ES_CHECK(claim(id));
  const auto file = source_->download();
  if (const auto now = source_->header(); !now.ok())
    return give_up_claim({kRefused, now.error().message});
  if (!file.ok()) return file.error();
  ES_TRY(const bool is_open, is_window_open());
  if (!is_open) return Outcome{kPostponed, ""};
  bundles::InstallOptions install = options_.install;
  install.is_claimed = true;
  // A timer that waits for a roll-out could not see a newer file.
  install.awaits_upgrade = !options_.is_scheduled && !upgrade::has_only_upgrade(header);
  if (source_->url().empty()) install.awaits_upgrade = true;  // A visitor waits for the report.
  bool is_still_open = true;
  install.after_fetch = [&]() -> Status {
    trust_ = upgrade::read_trust(options_.settings, node_.data_dir);
    ES_CHECK(source_->header());  // Its key may have been revoked during the download.
    ES_TRY(is_still_open, is_window_open());
    return is_still_open ? Status() : unavailable("the window has closed");
  };
  const Status done = bundles::install(console_, engine_, *file, install);
  if (!is_still_open) return Outcome{kPostponed, ""};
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
    if (const auto now = source_->header(); !now.ok())
      outcome = Outcome{Outcome::Kind::kRefused, now.error().message};
    else if (outcome.ok() || outcome.error().code != Errc::kUnavailable)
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
  ES_TRY(Survey found, survey(is_open.ok() && *is_open));
  const bool is_due = !found.offers.empty() &&
                      (options_.install.reapply ||
                       row_.needs_manager_for(upgrade::bundle_id(found.offers.front().header)));
  Outcome outcome;
  if (is_due) {
    ES_TRY(outcome, apply_newest(found));
  } else {
    if (!found.lost_update.ok())
      return give_up_claim({kRefused, found.lost_update.error().message});
    ES_CHECK(is_open);
    if (!*is_open) return Outcome{kPostponed, ""};
    if (found.offers.empty() || !has_claim()) ES_CHECK(found.outage);
    if (found.offers.empty()) return give_up_claim({kRefused, found.refusal.error().message});
    ES_TRY(outcome, known_outcome(found.offers.front().header));
  }
  // Only now is it known that the rest of a new file is as good as its header.
  if (row_.needs_manager_for(row_.last) || row_.outcome == BundleOutcome::kUpgrading)
    return outcome;
  for (const Offer& offer : found.offers) {
    if (upgrade::bundle_id(offer.header) == row_.last) ES_CHECK(confirm_url(offer));
  }
  return outcome;
}

Status ChannelCheck::run(const std::string& cache_directory) {
  const std::string path = cache_directory + "/" + name_;
  cache_ = ChannelCache::load(path, joined_with(places_.urls, " "));
  for (const std::string& file : places_.files) sources_.push_back(source_on_stick(file, trust_));
  url_caches_.resize(places_.urls.size());
  for (size_t i = 0; i < url_caches_.size(); ++i) {
    url_caches_[i] = ChannelCache::load(path + "." + std::to_string(i), places_.urls[i]);
    if (!options_.is_scheduled) url_caches_[i].is_damaged = false;
    ES_TRY(sources_.emplace_back(),
           source_at_url(places_.urls[i], options_.settings.registries, trust_, url_caches_[i],
                         node_.data_dir + "/bundles/" + name_ + ".download"));
  }
  const Status applied = apply_and_report();
  for (size_t i = 0; i < url_caches_.size(); ++i)
    ES_CHECK(url_caches_[i].save(path + "." + std::to_string(i)));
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
    if (++cache_.failure_count < kMaxFruitlessRuns) return outcome.error();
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

// The socket is in the run directory of the daemon that is meant, whatever the settings say.
std::string run_directory(const ChannelOptions& options) {
  char resolved[PATH_MAX];
  if (realpath(options.install.endpoint.c_str(), resolved) == nullptr)
    return options.settings.run_dir;
  const std::string socket = resolved;
  return socket.substr(0, socket.rfind('/'));
}

using ChannelList = std::map<std::string, ChannelPlaces>;

ChannelList channels_with_urls(EngineClient& engine, const ChannelOptions& options,
                               const ThisNode& node) {
  ChannelList all;
  for (const auto& [name, urls] : options.settings.bundle_urls) all[name] = {urls, urls, {}};
  if (node.id.empty() || options.is_url_given) return all;
  // Without a leader, each check fails with a message of its own.
  for (const Channel& row : bundles::fetch_channels(engine).value_or({})) {
    if (!options.name.empty() && row.name != options.name) continue;
    ChannelPlaces& places = all[row.name];
    places.urls = row.settings.urls_to_ask(places.card_urls);
    // The timer withdraws the claim and the problem of a stick that has been pulled.
    if (places.urls.empty() && !(options.is_scheduled && options.settings.allows_usb_bundles))
      all.erase(row.name);
  }
  return all;
}

// A check can last until the run is ended. A channel that only a bundle has set up may be a thief's,
// and a stick may bring the list that revokes it.
std::vector<std::pair<std::string, ChannelPlaces>> in_order_of_trust(const ChannelList& channels) {
  std::vector<std::pair<std::string, ChannelPlaces>> all(channels.begin(), channels.end());
  std::ranges::stable_sort(all, {}, [](const auto& one) {
    return std::pair(one.second.files.empty(), one.second.card_urls.empty());
  });
  return all;
}

Status add_sticks(SiteSticks& sticks, const std::string& only_name, ChannelList& to) {
  const std::string usual = to.empty() ? config::kSiteSeries : to.begin()->first;
  ES_TRY(const auto paths, sticks.find(only_name.empty() ? usual : only_name));
  for (const auto& [name, path] : paths) {
    if (only_name.empty() || name == only_name) to[name].files.push_back(path);
  }
  return {};
}

Result<int> check_channels(const Console& console, const ChannelOptions& options) {
  EngineClient engine(options.install.endpoint);
  // Without a daemon, a bundle can still repair the program.
  const Result<Json> info = engine.get("/info");
  if (!info.ok() && options.is_scheduled && !options.settings.bundle_urls.empty())
    return info.error();
  ThisNode node{"", options.settings.data_dir};
  if (info.ok())
    node = {flag_at(*info, "/Swarm/ControlAvailable") ? text_at(*info, "/Swarm/NodeID") : "",
            text_at(*info, "/DockerRootDir")};
  if (options.install.is_local) node.id.clear();
  if (node.id.empty() && options.is_scheduled) return kExitSuccess;

  const bool takes_sticks =
      options.settings.allows_usb_bundles && !node.id.empty() && !options.is_url_given;
  if (!takes_sticks && options.settings.bundle_urls.empty() &&
      channels_with_urls(engine, options, node).empty())
    return not_found("this node has no channel");

  const std::string directory = run_directory(options) + "/channels";
  ES_CHECK(os::make_directories(directory, 0700));
  // This comes before the lock, whose holder may wait for the server of a thief.
  const Status polled = poll_key_lists(engine, options, directory, console.now());
  // A claim names only the node, so a second process here would take it for its own.
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return unavailable(
        "this node is fetching a bundle already; see `journalctl -u edgeswarm-update`");

  int exit_code = kExitSuccess;
  const auto note = [&](const std::string& subject, const Status& status) {
    if (status.ok()) return;
    console.err("edgeswarm: " + one_line(subject + status.error().message) + "\n");
    exit_code = exit_code_of(status.error());
  };
  note("key list: ", polled);
  ChannelList channels = channels_with_urls(engine, options, node);
  SiteSticks sticks(engine, options, directory);
  if (takes_sticks) note("", add_sticks(sticks, options.name, channels));
  if (channels.empty() && !options.is_scheduled)
    return unavailable("no USB stick has " +
                       bundles::OwnSite::read(engine, options.settings.site_name).name +
                       ".bundle; plug one in, and do not mount it");
  for (const auto& [name, places] : in_order_of_trust(channels)) {
    note("bundle " + name + ": ",
         ChannelCheck(console, engine, options, node, name, places).run(directory));
    if (exit_code == kExitInterrupted) return exit_code;
  }
  note("", sticks.write_reports(console));
  return exit_code;
}

}  // namespace

Result<int> apply_channels(const Console& console, const ChannelOptions& options) {
  if (!options.is_scheduled) return check_channels(console, options);
  // The second upload meets the same fault, and a report must never keep an update from a site.
  (void)upload_report(options, run_directory(options), UploadTime::kBeforeChannels);
  Result<int> code = check_channels(console, options);
  if (code.ok() && *code == kExitInterrupted) return code;
  const Status sent = upload_report(options, run_directory(options), UploadTime::kAfterChannels);
  if (sent.ok() || (!code.ok() && code.error().code != Errc::kNotFound)) return code;
  console.err("edgeswarm: " + one_line(sent.error().message) + "\n");
  return kExitFailure;
}

}  // namespace es::client::channel
