#include "tests/sim/channel_workload.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "tests/sim/release_workload.h"

namespace es::sim {

namespace {

constexpr const char* kSpareServer = "spare";  // on the cards of some sites
constexpr const char* kMirrorServer = "mirror";
constexpr const char* kThiefServer = "thief";
// A bundle that cuts the site off needs two attempts of ten minutes, each after a closed window. An earlier
// one may have left a third.
constexpr Duration kChannelSettleTimeout = minutes(110);

ServiceSpec vpn_service(const std::string& image) {
  ServiceSpec spec;
  spec.name = "vpn";
  spec.labels[kStackLabel] = kDrawnStackName;
  spec.mode.global.emplace();
  spec.task.own().container.image = image;
  spec.task.own().networks = {{kHostNetwork, {}}};
  return spec;
}

std::string text_of(const BundleId& id) {
  return std::to_string(id.key_list) + "/" + std::to_string(id.sequence);
}

}  // namespace

ChannelWorkload::ChannelWorkload(Cluster& cluster, uint64_t seed)
    : cluster_(cluster),
      prng_(seed),
      stack_(cluster.world().script, prng_.next()),
      updaters_({cluster, kDrawnStackName, kSimulatedTimerInterval}) {
  if (prng_.chance(1, 3)) world_.servers.card_urls.push_back(kSpareServer);
  if (prng_.chance(1, 6)) world_.card_window = "01:00-13:00";
  if (prng_.chance(1, 2))
    world_.kills = [this, odds = 20 + prng_.below(200)] { return prng_.chance(1, odds); };
  publish();
}

void ChannelWorkload::note(const std::string& text) {
  cluster_.world().add_to_trace("channel", [&] { return text; });
  history_ +=
      "\n    " + std::to_string(cluster_.world().schedule.now().ns / seconds(1).ns) + " s: " + text;
}

BundleId ChannelWorkload::next_id() {
  const std::string number = std::to_string(bundles_.size() + 1);
  return {bundles_.size() + 1, "sha256:" + std::string(64 - number.size(), 'b') + number,
          key_list_};
}

// An owner who has not noticed what the VPN does sends it again.
StackRelease ChannelWorkload::draw_stack(bool may_be_bad) {
  StackRelease stack = stack_.edit(may_be_bad && prng_.chance(1, 5));
  auto& scripts = cluster_.world().script.by_image;
  if (prng_.chance(1, 3) || (!may_be_bad && scripts[vpn_image_].cuts_uplink)) {
    vpn_image_ = prng_.chance(1, 4) ? "" : "vpn:" + std::to_string(bundles_.size());
    scripts[vpn_image_].cuts_uplink = may_be_bad && !vpn_image_.empty() && prng_.chance(1, 2);
  }
  if (vpn_image_.empty()) return stack;
  stack.services.push_back(vpn_service(vpn_image_));
  stack.plans.emplace_back();
  return stack;
}

Program ChannelWorkload::draw_program(bool may_be_bad) {
  if (program_.number > 0 && prng_.chance(1, 3) && (may_be_bad || program_.is_good()))
    return program_;
  program_ = {.version = "v" + std::to_string(program_.number + 1), .number = program_.number + 1};
  if (!may_be_bad) return program_;
  if (prng_.chance(1, 6)) program_.conduct = Program::Conduct::kCrashes;
  program_.can_use_channel = !prng_.chance(1, 6);
  return program_;
}

std::string ChannelWorkload::draw_window() {
  if (prng_.chance(1, 3)) return kAnyHour;
  const uint64_t begin = prng_.below(24);
  return std::to_string(begin) + "-" + std::to_string((begin + 6 + prng_.below(12)) % 24);
}

// A wrong URL or window makes no bundle bad.
BundleRef ChannelWorkload::draw_bundle(bool may_be_bad) {
  if (is_key_stolen_ ? !may_be_bad || prng_.chance(1, 2) : prng_.chance(1, 12)) {
    ++key_list_;
    is_key_stolen_ = false;
  }
  PublishedBundle bundle{next_id()};
  if (prng_.chance(1, 3)) bundle.program = draw_program(may_be_bad);
  if (!bundle.program || prng_.chance(2, 3)) bundle.stack = draw_stack(may_be_bad);
  bundle.needs_program = bundle.program && bundle.stack && prng_.chance(1, 3);
  if (prng_.chance(1, 5)) bundle.window = draw_window();
  for (const char* url : {kCardsServer, kMirrorServer, "mistyped"}) {
    if (bundle.urls.size() < kMaxChannelUrls && prng_.chance(1, 8)) bundle.urls.push_back(url);
  }
  newest_ = bundles_[bundle.id.digest] = std::make_shared<PublishedBundle>(bundle);
  std::string text = "the owner makes " + text_of(bundle.id) + (is_bad(bundle) ? " (bad)" : "");
  if (bundle.program)
    text += " " + bundle.program->version + (bundle.program->is_good() ? "" : " (bad)");
  if (bundle.stack) text += " stack " + vpn_image_ + (cuts_uplink(bundle) ? " (cuts)" : "");
  note(text + " " + bundle.window + " " + joined_with(bundle.urls, ","));
  return newest_;
}

// Whoever brings a stick is there to see what it does, so the rules for a channel do not protect it.
void ChannelWorkload::publish() {
  const BundleRef bundle = draw_bundle(true);
  for (const char* url : {kCardsServer, kSpareServer, kMirrorServer}) {
    if (prng_.chance(3, 4)) world_.servers.by_url[url].file = {bundle, prng_.chance(1, 12)};
  }
  const bool can_use_channel = !bundle->program || bundle->program->can_use_channel;
  if (cuts_uplink(*bundle) || !can_use_channel || !prng_.chance(1, 6)) return;
  world_.servers.sticks[prng_.below(cluster_.size())] = bundle;
  note("it comes on a stick");
}

// The thief takes the highest sequence, and moves the site to a server that never answers again.
void ChannelWorkload::steal_key() {
  is_key_stolen_ = true;
  PublishedBundle bundle{next_id(), {kThiefServer}, prng_.chance(1, 2) ? "03:00-03:30" : ""};
  bundle.id.sequence += 1'000'000;
  const BundleFile file{bundles_[bundle.id.digest] = std::make_shared<PublishedBundle>(bundle)};
  world_.servers.by_url[kThiefServer] = {file};
  world_.servers.by_url[prng_.chance(1, 2) ? kCardsServer : kMirrorServer].file = file;
  note("a thief makes " + text_of(bundle.id));
}

void ChannelWorkload::break_something() {
  using enum LinkState;
  BundleServers& servers = world_.servers;
  const LinkState state = std::array{kUp, kUp, kUp, kDown, kDown, kSlow}[prng_.below(6)];
  const size_t board = prng_.below(cluster_.size());
  const char* const url = std::array{kCardsServer, kSpareServer, kMirrorServer}[prng_.below(3)];
  switch (prng_.below(8)) {
    case 0:
    case 1:
      servers.uplinks[board] = state;
      return note("uplink " + std::to_string(board) + " " +
                  std::to_string(static_cast<int>(state)));
    case 2:
      servers.sticks.clear();
      return world_.full_disks.clear();
    case 3:
      if (state == kSlow) world_.full_disks.insert(board);
      return;
    case 4:
      return updaters_.of(cluster_.board(board)).begin_run(updater::Trigger::kPerson);
    default:
      servers.by_url[url].state = state;
      return note(std::string(url) + " " + std::to_string(static_cast<int>(state)));
  }
}

void ChannelWorkload::step() {
  if (!world_.violation.empty()) return;
  if (prng_.chance(1, 100)) publish();
  if (prng_.chance(1, 1'500)) steal_key();
  if (prng_.chance(1, 30)) break_something();
  world_.violation = check_row();
}

bool ChannelWorkload::cuts_uplink(const PublishedBundle& bundle) const {
  return bundle.stack && std::ranges::any_of(bundle.stack->services, [this](const auto& spec) {
           return cluster_.world().script.by_image[spec.task->container.image].cuts_uplink;
         });
}

bool ChannelWorkload::is_bad(const PublishedBundle& bundle) const {
  const auto is_faulty = [this](const ServiceSpec& spec) { return stack_.is_faulty(spec); };
  return (bundle.program && !bundle.program->is_good()) || cuts_uplink(bundle) ||
         (bundle.stack && std::ranges::any_of(bundle.stack->services, is_faulty));
}

// A program is tried only where the old one gets a header; see docs/guide/sites/bundles.md.
bool ChannelWorkload::is_beyond_repair() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Board& board = cluster_.board(i);
    if (cluster_.upgrades().was_blind(board) && board.is_up() && board.node()->tables() != nullptr)
      return true;
  }
  return false;
}

Channel ChannelWorkload::row() {
  return channel_named(cluster_.tables()->cluster()->channels, world_.series);
}

// A leader that was cut off may show an old row, so only that of the newest term counts.
std::string ChannelWorkload::check_row() {
  const Board* const leader = cluster_.leader();
  if (leader == nullptr) return {};
  const es::Cluster& stored = *leader->node()->tables()->cluster();
  if (stored.meta.version < last_version_) return {};
  last_version_ = stored.meta.version;
  const Channel before = std::exchange(last_row_, row());
  const Channel& now = last_row_;
  const uint64_t key_list = std::exchange(last_key_list_, stored.key_list.version);
  if (now.last.empty()) return {};
  if (now.last != before.last || now.outcome != before.outcome)
    note(text_of(now.last) + " " + std::string(to_string(now.outcome)) + " " + now.cause);
  if (now.last != before.last && !now.last.is_newer_than(before.last))
    return "an older bundle has become the last one";
  if (now.last != before.last && now.last.key_list < key_list)
    return "a bundle with a revoked key has become the last one";
  const PublishedBundle& bundle = *bundles_.at(now.last.digest);
  const bool has_other_cause = now.interruption_count >= kMaxTrialInterruptions ||
                               now.check.return_count >= kMaxServerReturns;
  if (now.outcome == BundleOutcome::kFailed && !is_bad(bundle) && !has_other_cause)
    return "a good bundle has failed";
  return {};
}

std::string ChannelWorkload::check_newest() {
  if (cluster_.leader() == nullptr) return "nobody leads";
  const Channel now = row();
  if (now.last != newest_->id) return "the site has not tried the newest bundle";
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.board(i).runtime().cuts_uplink()) return "a service cuts the uplink";
  }
  if (now.outcome == BundleOutcome::kFailed)
    return now.cause.empty() ? "the newest bundle has failed without a cause" : "";
  // The release of a bad bundle may wait for ever, and says for what.
  if (is_bad(*newest_) && !cuts_uplink(*newest_) && now.outcome == BundleOutcome::kDeploying)
    return {};
  if (now.running != newest_->id) return "the newest bundle neither runs nor has a verdict";
  if (is_bad(*newest_)) return {};
  for (size_t i = 0; i < cluster_.size() && newest_->program; ++i) {
    if (cluster_.upgrades().program_of(cluster_.board(i)).number < newest_->program->number)
      return "a board lacks the newest program";
  }
  if (!newest_->stack) return {};
  for (const ServiceSpec& spec : newest_->stack->services) {
    const size_t count = DrawnStack::is_step(spec) ? 0
                         : spec.mode.global        ? cluster_.size()
                                                   : slot_count_of(spec.mode);
    if (serving_images(cluster_, spec.name) != std::vector(count, spec.task->container.image))
      return "service " + spec.name + " does not serve with the newest image";
  }
  return {};
}

std::string ChannelWorkload::settle() {
  world_.servers.by_url[kCardsServer] = {{newest_}};
  const Instant deadline = cluster_.world().schedule.now() + kChannelSettleTimeout;
  while (cluster_.violation().empty() && world_.violation.empty()) {
    const std::string missing = check_newest();
    if (missing.empty() || is_beyond_repair()) return {};
    if (cluster_.world().schedule.now() > deadline) return missing;
    cluster_.run(seconds(2));
    cluster_.readmit();
    if (world_.violation.empty()) world_.violation = check_row();
  }
  return world_.violation.empty() ? cluster_.violation() : world_.violation;
}

// The managers may still have to withdraw their problems, and to confirm URLs. A closed window delays
// that by at most a day.
std::string ChannelWorkload::check_idle() {
  const Duration day = kSimulatedTimerInterval * (hours(24).ns / updater::kTimerInterval.ns);
  for (int count = 0; count < 12; ++count) {
    const uint64_t before = world_.write_count;
    cluster_.run(day / 8);
    if (world_.write_count == before) return {};
  }
  return "runs that find nothing new still write";
}

std::string ChannelWorkload::finish() {
  world_.kills = nullptr;
  world_.servers.uplinks.clear();
  world_.full_disks.clear();
  world_.servers.by_url[kThiefServer].state = LinkState::kHangs;
  note("the faults end");
  if (is_key_stolen_) draw_bundle(false);
  std::string wrong = settle();
  if (wrong.empty() && !is_beyond_repair()) {
    draw_bundle(false);
    wrong = settle();
  }
  if (wrong.empty() && !is_beyond_repair()) wrong = check_idle();
  if (wrong.empty()) return {};
  for (const ChannelProblem& problem : last_row_.problems) note("problem: " + problem.cause);
  return wrong + history_;
}

}  // namespace es::sim
