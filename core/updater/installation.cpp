#include "core/updater/installation.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/printable.h"

namespace es::updater {

namespace {

// The same as kMaxFruitlessRuns for a bundle that waits, at least a day. Another manager would
// download it in vain.
constexpr uint64_t kMaxWaitingRuns = 96;

constexpr const char* kKeepsNewerProgram =
    "Keeping edgeswarm, which is newer than the one in the bundle\n";

class Installation {
 public:
  explicit Installation(Situation& now) : now_(now) {}

  std::variant<Step, AttemptEnd> next();

 private:
  using RollOut = Attempt::RollOut;
  // A rule returns nothing if it has no step.
  using Next = Result<std::optional<Step>>;
  using Rule = Next (Installation::*)();

  static Next nothing() { return std::optional<Step>(); }
  static Next step(std::optional<ChangeChannel> change) {
    return change ? std::optional<Step>(*change) : std::nullopt;
  }
  Next stage_if(bool is_needed, Stage stage, bool keeps_existing = false) const {
    return is_needed ? std::optional<Step>(Install{source_.id, stage, keeps_existing}) : nothing();
  }

  bool is_manager() const { return facts_.standing == Standing::kManager; }
  // A manager always asks the leader, so that `upgrade --rollback` can undo it.
  bool upgrades_here() const { return bundle_.has_upgrade() && !now_.is_for_cluster(); }
  bool is_manual_upgrade() const {
    return facts_.trigger == Trigger::kPerson && source_.kind == SourceKind::kFile &&
           bundle_.has_only_upgrade;
  }
  // A file with only an upgrade acts like `edgeswarm upgrade`, which needs no --again.
  bool reapplies() const { return facts_.reapplies || is_manual_upgrade(); }
  Result<bool> is_new_for_node() const;
  Result<bool> is_new_for_cluster() const;
  Result<bool> has_new_settings() const;
  Status check_last_release_is_proven() const;
  bool is_claim_overdue();
  bool awaits_roll_out() const;
  std::optional<AttemptEnd> interruption() const;
  Next set_on_manager(Stage stage, const char* what);

  Next check_request();
  Next confirm_source();
  Next prepare() { return stage_if(true, Stage::kPrepare); }
  Next claim();
  Next report_slowness();
  Next open();
  Next check_base();
  Next remove_nodes();
  Next configure();
  Next check_nodes_fit() {
    return stage_if(is_manual_upgrade() && now_.is_for_cluster(), Stage::kCheckNodesFit);
  }
  Next compare_nodes();
  Next fetch_upgrade();
  Next upload_upgrade();
  Next start_roll_out();
  Next await_roll_out();
  // The bundle of the cards must not hold up a later one.
  Next lock_node() { return stage_if(!now_.is_first_boot(), Stage::kLockNode); }
  Next compare_here();
  Next install_program();
  Next restart() {
    return stage_if(attempt_.has_new_program && !bundle_.understood.ok(), Stage::kRestart);
  }
  // The system may have the program that understands the rest.
  Next install_system_first() { return bundle_.understood.ok() ? nothing() : install_system(); }
  Next check_images();
  Next set_alerts();
  Next set_backup_schedule();
  Next repair_volumes() {
    return bundle_.has_repairs ? set_on_manager(Stage::kRepairVolumes, "repairs") : nothing();
  }
  Next read_stacks();
  Next fetch_images();
  Next load_images();
  Next deploy();
  Next await_stacks() { return stage_if(attempt_.awaits_stacks, Stage::kAwaitStacks); }
  Next install_system() { return stage_if(*attempt_.versions.needs_system, Stage::kInstallSystem); }
  Next record_on_node() {
    return stage_if(attempt_.is_new_for_node && !now_.is_first_boot(), Stage::kRecordOnNode);
  }
  Next record_in_cluster();

  // The program comes before the rest, which may fail for the very reason that it is meant to remove.
  // Alerts come before the stacks, so that they can tell of a release that fails. A release would
  // wait for a stranded volume, so repairs precede it, too. A local system comes last, because it ends with a reboot.
  static constexpr std::array kRulesBeforeImages{&Installation::check_request,
                                                 &Installation::confirm_source,
                                                 &Installation::prepare,
                                                 &Installation::claim,
                                                 &Installation::report_slowness,
                                                 &Installation::open,
                                                 &Installation::check_base,
                                                 &Installation::remove_nodes,
                                                 &Installation::configure,
                                                 &Installation::check_nodes_fit,
                                                 &Installation::compare_nodes,
                                                 &Installation::fetch_upgrade,
                                                 &Installation::upload_upgrade,
                                                 &Installation::start_roll_out,
                                                 &Installation::await_roll_out,
                                                 &Installation::lock_node,
                                                 &Installation::compare_here,
                                                 &Installation::install_program,
                                                 &Installation::restart,
                                                 &Installation::install_system_first,
                                                 &Installation::check_images,
                                                 &Installation::set_alerts,
                                                 &Installation::set_backup_schedule,
                                                 &Installation::repair_volumes,
                                                 &Installation::read_stacks,
                                                 &Installation::fetch_images,
                                                 &Installation::load_images};
  // Neither a window nor a key list stops these, because the images have taken their names.
  static constexpr std::array kRulesAfterImages{
      &Installation::deploy, &Installation::await_stacks, &Installation::install_system,
      &Installation::record_on_node, &Installation::record_in_cluster};

  Situation& now_;
  const Facts& facts_ = now_.facts;
  const Channel& row_ = now_.row;
  Attempt& attempt_ = *now_.run.attempt;
  const Source& source_ = attempt_.source;
  const Bundle& bundle_ = *source_.bundle;
  const BundleId& id_ = bundle_.id;
  Outcome last_ = std::exchange(now_.run.last, {});
  std::optional<AttemptEnd> end_;  // A rule can end the attempt early.
};

// The bundle of the cards leaves no record on the node, and heeds none.
Result<bool> Installation::is_new_for_node() const {
  if (now_.is_first_boot()) return true;
  ES_CHECK(check_sequence(facts_.name, id_, facts_.node_record, source_.title, "this node"));
  return facts_.node_record != id_ || facts_.reapplies || now_.takes_turns();
}

// The leader checks the sequence, too, but only after the images have taken their names.
Result<bool> Installation::is_new_for_cluster() const {
  ES_CHECK(facts_.channels);
  if (!id_.is_first() || row_.has_deployed)
    ES_CHECK(check_sequence(facts_.name, id_, row_.last, source_.title, "the cluster"));
  if (reapplies() || row_.needs_manager_for(id_)) return true;
  if (row_.outcome == BundleOutcome::kFailed)
    return precondition(
        "this bundle has failed in this cluster; see `edgeswarm status`, or try it again with "
        "--again");
  if (row_.outcome == BundleOutcome::kReplaced)
    return precondition("another command has replaced this bundle; to apply it, add --again");
  return false;
}

// A bundle changes the settings only once, because a node that is up now may be rebooting at the
// next attempt.
Result<bool> Installation::has_new_settings() const {
  if (!bundle_.has_settings() || !now_.is_for_cluster() || now_.is_first_boot()) return false;
  ES_CHECK(facts_.channels);
  if (row_.configured == id_ && !facts_.reapplies) return false;
  for (const BundleId& known : {row_.last, row_.configured})
    ES_CHECK(check_sequence(facts_.name, id_, known, source_.title, "the cluster"));
  return true;
}

// Even a stick waits for the check of the last release, which takes at most ten minutes. If the stick's
// release failed, it would otherwise go back to services that have cut the site off.
Status Installation::check_last_release_is_proven() const {
  if (!attempt_.is_new_for_cluster || !now_.takes_turns() ||
      !now_.has_source(SourceKind::kServer) || row_.check.phase != CheckPhase::kDeployed)
    return {};
  return unavailable(
      "the last release waits up to ten minutes for a header from its server; the timer tries "
      "again");
}

bool Installation::is_claim_overdue() {
  if (!row_.claim || now_.has_claim()) return false;
  // The stick may have come because that manager's download is stuck.
  if (source_.kind == SourceKind::kStick) return true;
  // A person need not wait for the timer of a manager whose attempt has ended.
  const bool was_tried = row_.claim->bundle == row_.last;
  if (!now_.is_timer()) return was_tried;
  const bool waits = was_tried && row_.outcome == BundleOutcome::kWaiting;
  return now_.notes.claim_wait.add(row_.claim->node.to_string() + row_.claim->bundle.digest) >
         (waits ? kMaxWaitingRuns : kMaxFruitlessRuns);
}

// A timer that waits for a roll-out could not see a newer file. A visitor waits for the report.
bool Installation::awaits_roll_out() const {
  return source_.kind != SourceKind::kServer || (!now_.is_timer() && !bundle_.has_only_upgrade);
}

// A download may take hours, in which a key list can come, and the window can close.
std::optional<AttemptEnd> Installation::interruption() const {
  using enum AttemptEnd::Kind;
  const Source* const fresh = now_.source(source_.id);
  if (fresh != nullptr && !fresh->bundle.ok())
    return AttemptEnd{kRefused, Outcome::of(fresh->bundle.error())};
  if (!last_.ok()) return AttemptEnd{kFailed, last_};
  if (now_.takes_turns() && !facts_.channels.ok())
    return AttemptEnd{kFailed, Outcome::of(facts_.channels.error())};
  const Result<bool> is_open = now_.is_window_open(source_);
  if (!is_open.ok()) return AttemptEnd{kFailed, Outcome::of(is_open.error())};
  return *is_open ? std::nullopt : std::optional(AttemptEnd{kPostponed});
}

Installation::Next Installation::check_request() {
  if (facts_.is_local && !bundle_.has_upgrade())
    return invalid(source_.title + " has neither edgeswarm nor a system; leave out --local");
  // Without a daemon, the bundle can only be meant to repair this node.
  if (!bundle_.has_program) ES_CHECK(facts_.daemon);
  const bool is_member =
      facts_.standing == Standing::kWorker || facts_.standing == Standing::kLocked;
  if (bundle_.has_upgrade() && is_member && !facts_.is_local)
    return precondition(
        source_.title +
        " would upgrade only this node; to do that, add --local. A manager upgrades all nodes");
  if (bundle_.has_settings() && !now_.is_for_cluster())
    now_.warnings += "WARNING: for its URLs, window and nodes, apply the bundle on a manager\n";
  return nothing();
}

// A bundle that moves the channel once more must not lose the URL that it has come from.
Installation::Next Installation::confirm_source() {
  if (!now_.takes_turns() || bundle_.urls.empty() ||
      std::ranges::count(bundle_.urls, source_.url) > 0)
    return nothing();
  ChannelSettings settings = row_.settings;
  return step(now_.confirmation(source_, settings));
}

// The claim comes before the download, so that the site pays for only one.
Installation::Next Installation::claim() {
  if (!now_.takes_turns()) return nothing();
  const bool is_held = row_.claim == ChannelClaim{facts_.self, id_};
  attempt_.claim = is_held ? Attempt::Claim::kHeld : Attempt::Claim::kRequested;
  if (is_held) return nothing();
  return step(ChangeChannel{{.name = facts_.name,
                             .action = ChannelAction::kClaim,
                             .bundle = id_,
                             .reapplies = facts_.reapplies,
                             .overdue = is_claim_overdue() ? row_.claim->node : NodeId()}});
}

Installation::Next Installation::report_slowness() {
  if (attempt_.claim == Attempt::Claim::kNone) return nothing();
  if (std::exchange(attempt_.claim, Attempt::Claim::kHeld) == Attempt::Claim::kRequested) {
    now_.notes.claim_wait = {};
    now_.output += "Fetching " + source_.title + "\n";
  }
  if (!now_.is_timer() || now_.notes.sources[source_.id].killed_runs < kMaxFruitlessRuns)
    return nothing();
  return step(now_.problem_report(
      BundleFault::kUnreachable,
      "cannot fetch " + source_.title + " in time; the server or the link is too slow"));
}

// A slow server can hold a run until systemd kills it, so the run counts as killed until it has ended.
Installation::Next Installation::open() {
  if (source_.kind == SourceKind::kServer) ++now_.notes.sources[source_.id].killed_runs;
  return stage_if(true, Stage::kOpen);
}

// A delta bundle is refused before its settings or its program change anything. One that the node has
// applied may have outlived its base.
Installation::Next Installation::check_base() {
  if (!bundle_.is_delta || !facts_.daemon.ok()) return nothing();
  ES_TRY(const bool is_new, is_new_for_node());
  return stage_if(is_new, Stage::kCheckBase);
}

// The nodes cannot wait for a program that understands the bundle, because a dead manager would hold
// up its upgrade.
Installation::Next Installation::remove_nodes() {
  ES_TRY(const bool is_new, has_new_settings());
  const bool precedes_upgrade = bundle_.has_upgrade() && row_.last != id_;
  return stage_if(is_new && bundle_.removes_nodes && (bundle_.understood.ok() || precedes_upgrade),
                  Stage::kRemoveNodes);
}

Installation::Next Installation::configure() {
  ES_TRY(const bool is_new, has_new_settings());
  if (!is_new || !bundle_.understood.ok()) return nothing();
  return step(ChangeChannel{{.name = facts_.name,
                             .action = ChannelAction::kConfigure,
                             .bundle = id_,
                             .reapplies = true,
                             .urls = bundle_.urls,
                             .window = bundle_.window,
                             .kept_nodes = last_.kept_nodes}});
}

Installation::Next Installation::compare_nodes() {
  if (!bundle_.has_upgrade() || upgrades_here()) return nothing();
  ES_TRY(const bool is_new, is_new_for_cluster());
  if (yields_to_later_upgrade(*facts_.channels, id_)) return nothing();
  if (row_.last != id_) {
    // A later bundle may have come before that of the cards.
    if (!id_.is_newer_than(row_.last)) return nothing();
  } else if (row_.outcome == BundleOutcome::kUpgrading) {
    attempt_.roll_out = RollOut::kRunning;
    return nothing();
  } else if (row_.outcome == BundleOutcome::kUpgraded || !is_new) {
    return nothing();
  }
  attempt_.roll_out = RollOut::kCompared;
  return stage_if(true, Stage::kCompareNodes);
}

Installation::Next Installation::fetch_upgrade() {
  if (attempt_.roll_out != RollOut::kCompared) return nothing();
  ES_TRY(attempt_.need, upgrade_need(row_, bundle_, last_.versions));
  if (attempt_.need != UpgradeNeed::kNone) return stage_if(true, Stage::kFetchUpgrade);
  if (last_.versions.program == Age::kOlder && row_.last != id_) now_.output += kKeepsNewerProgram;
  return nothing();
}

Installation::Next Installation::upload_upgrade() {
  if (attempt_.need == UpgradeNeed::kNone) return nothing();
  attempt_.roll_out = RollOut::kStarting;
  return stage_if(true, Stage::kUploadUpgrade);
}

Installation::Next Installation::start_roll_out() {
  if (attempt_.roll_out != RollOut::kStarting) return nothing();
  return step(ChangeChannel{{.name = facts_.name,
                             .action = ChannelAction::kUpgrade,
                             .bundle = id_,
                             .upgrade = {bundle_.upgrade_contents, bundle_.has_only_upgrade},
                             .reapplies = reapplies()}});
}

Installation::Next Installation::await_roll_out() {
  if (attempt_.roll_out == RollOut::kStarting)
    now_.output += "The nodes take the upgrade one at a time; see `edgeswarm status`.\n";
  else if (attempt_.roll_out != RollOut::kRunning)
    return nothing();
  attempt_.roll_out = RollOut::kEnded;
  if (!awaits_roll_out()) {
    end_ = AttemptEnd{AttemptEnd::Kind::kUnderWay};
    return nothing();
  }
  if (bundle_.has_system && !bundle_.has_only_upgrade && !now_.is_first_boot())
    now_.output += "If this board reboots, repeat this command for the rest of the bundle.\n";
  attempt_.has_new_program = true;
  return stage_if(true, Stage::kAwaitRollOut);
}

Installation::Next Installation::compare_here() {
  ES_TRY(attempt_.is_new_for_node, is_new_for_node());
  return stage_if(upgrades_here(), Stage::kCompareHere);
}

// The program is installed even if the bundle counts as applied, because it may have failed its trial
// since.
Installation::Next Installation::install_program() {
  if (!upgrades_here()) return nothing();
  ES_CHECK(last_.versions.needs_system);
  attempt_.versions = last_.versions;
  if (attempt_.versions.program == Age::kOlder) now_.output += kKeepsNewerProgram;
  attempt_.has_new_program = attempt_.versions.program == Age::kNewer;
  return stage_if(attempt_.has_new_program, Stage::kInstallProgram);
}

Installation::Next Installation::check_images() {
  if (!bundle_.understood.ok() && *attempt_.versions.needs_system)
    return unsupported(
        "the rest of the bundle needs a newer edgeswarm; repeat this command after the reboot");
  ES_CHECK(bundle_.understood);
  const bool needs_manager = bundle_.has_stacks || bundle_.has_alerts ||
                             bundle_.has_backup_schedule || bundle_.has_repairs;
  if (needs_manager || bundle_.has_images) ES_CHECK(facts_.daemon);
  if (needs_manager && facts_.standing == Standing::kLocked)
    return unavailable(
        "this manager is locked, so the bundle's stacks are not deployed; run `edgeswarm swarm "
        "unlock`, and repeat this command");
  return stage_if(bundle_.has_images, Stage::kCheckImages);
}

// The bundle of the cards must not replace what a later one of any name has brought.
Installation::Next Installation::set_on_manager(Stage stage, const char* what) {
  if (!is_manager()) {
    now_.output += "To set the bundle's " + std::string(what) + ", apply it on a manager.\n";
    return nothing();
  }
  ES_TRY(const bool is_new, is_new_for_cluster());
  const auto has_later = [](const Channel& one) { return one.claim || !one.last.is_first(); };
  return stage_if(is_new, stage,
                  id_.is_first() && std::ranges::any_of(*facts_.channels, has_later));
}

Installation::Next Installation::set_alerts() {
  return bundle_.has_alerts ? set_on_manager(Stage::kSetAlerts, "alerts") : nothing();
}

Installation::Next Installation::set_backup_schedule() {
  if (!bundle_.has_backup_schedule) return nothing();
  return set_on_manager(Stage::kSetBackupSchedule, "schedule of backups");
}

Installation::Next Installation::read_stacks() {
  attempt_.awaits_stacks = bundle_.has_stacks && is_manager();
  if (!attempt_.awaits_stacks) return nothing();
  ES_TRY(attempt_.is_new_for_cluster, is_new_for_cluster());
  return stage_if(attempt_.is_new_for_cluster, Stage::kReadStacks);
}

// The stacks need the bundle's images, whatever has their names by now.
Installation::Next Installation::fetch_images() {
  // The site has a later release of each stack of the cards.
  if (!last_.has_stacks)
    attempt_.is_new_for_node = attempt_.is_new_for_cluster = attempt_.awaits_stacks = false;
  return stage_if(bundle_.has_images && (attempt_.is_new_for_node || attempt_.is_new_for_cluster),
                  Stage::kFetchImages);
}

Installation::Next Installation::load_images() {
  ES_CHECK(check_last_release_is_proven());
  return stage_if(attempt_.is_new_for_cluster || (bundle_.has_images && attempt_.is_new_for_node),
                  Stage::kLoadImages);
}

Installation::Next Installation::deploy() {
  ES_CHECK(check_last_release_is_proven());
  return stage_if(attempt_.is_new_for_cluster, Stage::kDeploy);
}

// A bundle with stacks gets its outcome from their releases. A file must bring its images also to a
// manager without a quorum.
Installation::Next Installation::record_in_cluster() {
  if (!now_.is_for_cluster() || bundle_.has_stacks) return nothing();
  if (now_.takes_turns()) ES_CHECK(facts_.channels);
  if (!facts_.channels.ok() || (id_ != row_.last && !id_.is_newer_than(row_.last)))
    return nothing();
  return step(ChangeChannel{
      {.name = facts_.name, .action = ChannelAction::kFinish, .bundle = id_, .reapplies = true}});
}

std::variant<Step, AttemptEnd> Installation::next() {
  constexpr size_t kFirstCount = kRulesBeforeImages.size();
  if (last_.fault == Fault::kRefused && attempt_.roll_out == RollOut::kStarting &&
      attempt_.need == UpgradeNeed::kForLaterBoards) {
    now_.output += "Skipping the upgrade, which no node that is up needs: " +
                   one_line(std::exchange(last_, {}).error.message) + "\n";
    attempt_.roll_out = RollOut::kNone;
  }
  if (attempt_.next_rule < kFirstCount)
    end_ = interruption();
  else if (!last_.ok())
    end_ = AttemptEnd{AttemptEnd::Kind::kFailed, last_};
  while (!end_ && attempt_.next_rule < kFirstCount + kRulesAfterImages.size()) {
    const size_t index = attempt_.next_rule++;
    const Rule rule =
        index < kFirstCount ? kRulesBeforeImages[index] : kRulesAfterImages[index - kFirstCount];
    const Next next = (this->*rule)();
    if (!next.ok()) return AttemptEnd{AttemptEnd::Kind::kFailed, Outcome::of(next.error())};
    if (*next) return **next;
  }
  return end_.value_or(AttemptEnd());
}

}  // namespace

std::variant<Step, AttemptEnd> continue_attempt(Situation& now) { return Installation(now).next(); }

Result<UpgradeNeed> upgrade_need(const Channel& row, const Bundle& bundle,
                                 const Versions& versions) {
  const bool is_known = row.upgrade.contents == bundle.upgrade_contents;
  const bool was_rolled_out = is_known && row.upgrade.is_complete;
  // A roll-out that is stuck is replaced, and one that moves saves a download.
  if (is_known && row.outcome == BundleOutcome::kUpgrading &&
      std::ranges::any_of(versions.nodes, &Versions::Node::is_busy))
    return unavailable("the upgrade to bundle " + versions.roll_out_name + " is not complete yet");
  // A node on trial reports the new version, which it may not keep.
  const bool is_unproven = versions.roll_out == UpgradeState::kRunning ||
                           (is_known && versions.roll_out == UpgradeState::kFailed);
  bool is_needed = versions.program == Age::kNewer || (is_unproven && !was_rolled_out);
  for (const Versions::Node& node : versions.nodes) {
    if (was_rolled_out && !node.is_manager) continue;
    ES_TRY(const bool lacks, node.lacks_upgrade);
    is_needed = is_needed || lacks;
  }
  if (is_needed) return UpgradeNeed::kBeforeStacks;
  return is_known && !was_rolled_out ? UpgradeNeed::kForLaterBoards : UpgradeNeed::kNone;
}

}  // namespace es::updater
