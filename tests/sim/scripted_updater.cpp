#include "tests/sim/scripted_updater.h"

#include <algorithm>

#include "core/orchestrator/releases/history.h"

namespace es::sim {

namespace {

constexpr const char* kStickSource = "stick";
// TimeoutStartSec of edgeswarm-update.service is this many pauses of the timer.
constexpr int64_t kIntervalsPerRun = 8;
constexpr Duration kRequestTime = milliseconds(200);
constexpr Duration kDaemonTimeout = seconds(25);

updater::Standing standing_of(const Board& board) {
  if (!board.is_up()) return updater::Standing::kNoDaemon;
  return board.node()->tables() == nullptr ? updater::Standing::kWorker
                                           : updater::Standing::kManager;
}

updater::Age age_of(const PublishedBundle& bundle, const Program& running) {
  if (!bundle.program || bundle.program->number == running.number) return updater::Age::kSame;
  return bundle.program->number > running.number ? updater::Age::kNewer : updater::Age::kOlder;
}

std::string contents_of(const Program& program) {
  const std::string number = std::to_string(program.number);
  return "sha256:" + std::string(64 - number.size(), 'c') + number;
}

std::optional<Status> end_of_roll_out(const state::Tables& tables) {
  const Upgrade& upgrade = tables.cluster()->upgrade;
  if (upgrade.state == UpgradeState::kRunning) return std::nullopt;
  return upgrade.state == UpgradeState::kCompleted ? Status() : precondition(upgrade.error);
}

std::optional<Status> end_of_releases(const state::Tables& tables, const std::string& request) {
  for (const auto& [stack, release] : orchestrator::newest_releases(state::Draft(tables))) {
    if (release->origin.request_id != request) continue;
    if (is_under_way(release->phase)) return std::nullopt;
    if (release->phase != ReleasePhase::kSucceeded) return Status(precondition(release->cause));
  }
  return Status();
}

std::string text_of(const updater::Step& step) {
  if (const auto* const ask = std::get_if<updater::Ask>(&step)) return "asks " + ask->source;
  if (const auto* const change = std::get_if<updater::ChangeChannel>(&step))
    return std::string(to_string(change->command.action)) + " " + change->command.cause;
  if (const auto* const install = std::get_if<updater::Install>(&step))
    return "stage " + std::to_string(static_cast<int>(install->stage)) + " from " + install->source;
  if (const auto* const done = std::get_if<updater::Done>(&step))
    return done->status.ok() ? "ends" : "fails: " + done->status.error().message;
  return "step " + std::to_string(step.index());
}

}  // namespace

// The timers of a site do not fire together.
ScriptedUpdater::ScriptedUpdater(UpdaterWorld& world, Board& board) : world_(world), board_(board) {
  schedule_.after(world_.interval * static_cast<int64_t>(board.index() % 5 + 1) / 6,
                  [this] { tick(); });
}

void ScriptedUpdater::tick() {
  schedule_.after(world_.interval, [this] { tick(); });
  if (process_ && (run_directory_.boot != board_.description().boot.id ||
                   schedule_.now() - began_at_ >= world_.interval * kIntervalsPerRun))
    return end_run();
  begin_run(updater::Trigger::kTimer);
}

void ScriptedUpdater::begin_run(updater::Trigger trigger) {
  if (process_ || !board_.has_power()) return;
  const uint64_t boot = board_.description().boot.id;
  if (run_directory_.boot != boot) run_directory_ = {boot};
  began_at_ = schedule_.now();
  process_ = std::make_shared<Process>(
      Process{.facts = {.name = world_.series,
                        .trigger = trigger,
                        .standing = standing_of(board_),
                        .daemon = board_.is_up() ? Status() : unavailable("no daemon"),
                        .self = board_.id(),
                        .card_urls = world_.servers.card_urls},
              .memory = {run_directory_.notes},
              .program = upgrades_.program_of(board_).number});
  if (!world_.card_window.empty())
    process_->facts.card_window = std::optional(UpdateWindow::parse(world_.card_window).value());
  look();
}

void ScriptedUpdater::end_run() { process_.reset(); }

bool ScriptedUpdater::is_killed() {
  const bool has_power = board_.has_power() && run_directory_.boot == board_.description().boot.id;
  if (has_power && !(world_.kills && world_.kills())) return false;
  world_.cluster.world().add_to_trace(board_.name(), [] { return "updater: killed"; });
  end_run();
  return true;
}

std::function<void(Status)> ScriptedUpdater::await(Duration timeout,
                                                   std::function<void(Status)> then) {
  const auto resume = [this, process = std::weak_ptr(process_), wait = process_->wait_count,
                       then = std::move(then)](Status status) {
    if (process.expired()) return;
    schedule_.after({}, [this, process, wait, then, status = std::move(status)] {
      if (process.expired() || process_->wait_count != wait) return;
      ++process_->wait_count;
      if (!is_killed()) then(status);
    });
  };
  schedule_.after(timeout, [resume] { resume(Error{Errc::kTimeout, "no response"}); });
  return resume;
}

void ScriptedUpdater::after(Duration delay, std::function<void()> then) {
  await(delay, [then = std::move(then)](const Status&) { then(); });
}

void ScriptedUpdater::look() {
  if (process_->facts.standing != updater::Standing::kManager)
    return decide(std::vector{Channel{.name = world_.series, .settings = stored_settings_}});
  board_.read(await(kDaemonTimeout, [this](const Status& current) {
    if (!current.ok() || tables() == nullptr) return decide(unavailable("there is no leader"));
    // A daemon and its cluster give each other the newer key list.
    const uint64_t of_cluster = tables()->cluster()->key_list.version;
    if (key_list_ > of_cluster)
      board_.command(orchestrator::AdoptKeyList{{key_list_, "list"}}, [](const auto&) {});
    key_list_ = std::max(key_list_, of_cluster);
    decide(tables()->cluster()->channels);
  }));
}

updater::Source ScriptedUpdater::source_named(const std::string& id) const {
  updater::Source source{id, updater::SourceKind::kStick, "", "", "the file of " + id};
  if (id != kStickSource) source = {id, updater::SourceKind::kServer, id, id, source.title};
  const auto file = run_directory_.files.find(id);
  if (file == run_directory_.files.end() || !file->second.bundle) return source;
  const PublishedBundle& bundle = *file->second.bundle;
  source.unverified = bundle.id;
  if (bundle.id.key_list < key_list_) {
    source.bundle = precondition(source.title + " has a revoked key");
  } else if (run_directory_.damaged.contains(id)) {
    source.bundle = Error{Errc::kCorrupt, source.title + " is damaged"};
  } else {
    const bool is_understood = !bundle.needs_program || bundle.program->number <= process_->program;
    source.bundle = updater::Bundle{
        .id = bundle.id,
        .urls = bundle.urls,
        .window = bundle.window,
        .has_program = bundle.program.has_value(),
        .has_images = bundle.stack.has_value(),
        .has_stacks = bundle.stack.has_value(),
        .has_only_upgrade =
            bundle.program && !bundle.stack && bundle.urls.empty() && bundle.window.empty(),
        .upgrade_contents = bundle.program ? contents_of(*bundle.program) : "",
        .understood = is_understood ? Status() : unsupported("it needs a newer edgeswarm")};
  }
  return source;
}

void ScriptedUpdater::decide(Result<std::vector<Channel>> channels) {
  World& world = world_.cluster.world();
  updater::Facts& facts = process_->facts;
  facts.channels = std::move(channels);
  facts.is_on_trial = !facts.daemon.ok() && upgrades_.is_on_trial(board_);
  facts.now = world.wall_zero + board_.wall_error() +
              (schedule_.now() - Instant{0}) * (updater::kTimerInterval.ns / world_.interval.ns);
  facts.node_record = node_record_;
  facts.key_list = key_list_;
  facts.sources.clear();
  if (process_->has_stick) facts.sources.push_back(source_named(kStickSource));
  const ChannelSettings settings =
      facts.channels.ok() ? channel_named(*facts.channels, facts.name).settings : ChannelSettings();
  for (const std::string& url : updater::all_urls(settings, facts.card_urls))
    facts.sources.push_back(source_named(url));
  process_->step = updater::next_step(facts, process_->memory).step;
  run_directory_.notes = process_->memory.notes;
  world.add_to_trace(board_.name(), [&] { return "updater: " + text_of(process_->step); });
  if (!std::holds_alternative<updater::Done>(process_->step)) return run_step();
  if (facts.channels.ok()) stored_settings_ = settings;
  end_run();
}

void ScriptedUpdater::run_step() {
  const updater::Step step = process_->step;
  if (const auto* const one = std::get_if<updater::ChangeChannel>(&step)) {
    UpdateChannel command = one->command;
    command.node = board_.id();
    return submit(std::move(command));
  }
  if (const auto* const one = std::get_if<updater::Pause>(&step))
    return after(one->duration, [this] { finish(Status()); });
  if (const auto* const one = std::get_if<updater::Ask>(&step))
    return after(kRequestTime, [this, source = one->source] { ask(source); });
  if (const auto* const one = std::get_if<updater::Install>(&step))
    return after(kRequestTime, [this, copy = *one] { install(copy); });
  if (std::holds_alternative<updater::Discard>(step))
    download_.clear();
  else
    process_->has_stick = process_->facts.standing == updater::Standing::kManager &&
                          world_.servers.sticks.contains(board_.index());
  finish(Status());
}

void ScriptedUpdater::finish(updater::Outcome outcome) {
  process_->memory.note(process_->facts, process_->step, std::move(outcome));
  after({}, [this] { look(); });
}

void ScriptedUpdater::submit(orchestrator::Command command) {
  ++world_.write_count;
  board_.command(std::move(command), [resume = await(kDaemonTimeout, [this](const Status& done) {
                                        finish(done);
                                      })](const Result<orchestrator::CommandResult>& result) {
    resume(result.ok() ? Status() : result.error());
  });
}

void ScriptedUpdater::ask(const std::string& source) {
  const BundleServers& servers = world_.servers;
  BundleFile file;
  if (source == kStickSource) {
    if (!servers.sticks.contains(board_.index())) return finish(not_found("the stick is gone"));
    file.bundle = servers.sticks.at(board_.index());
  } else {
    const LinkState link = servers.link(board_, source);
    if (link == LinkState::kHangs) return;
    if (link == LinkState::kDown || !upgrades_.program_of(board_).can_use_channel)
      return finish(unavailable(source + " does not answer"));
    file = servers.by_url.at(source).file;
    if (!file.bundle) return finish(not_found(source + " has no file"));
  }
  if (std::exchange(run_directory_.files[source], file) != file)
    run_directory_.damaged.erase(source);
  key_list_ = std::max(key_list_, file.bundle->id.key_list);
  finish(Status());
}

void ScriptedUpdater::fetch(const updater::Install& step, const PublishedBundle& bundle) {
  const BundleServers& servers = world_.servers;
  if (step.source == kStickSource) {
    const auto stick = servers.sticks.find(board_.index());
    const bool is_there = stick != servers.sticks.end() && stick->second->id == bundle.id;
    return finish(is_there ? Status() : precondition("the stick was pulled too early"));
  }
  if (download_.contains({bundle.id.digest, step.stage})) return finish(Status());
  const LinkState link = servers.link(board_, step.source);
  if (link == LinkState::kSlow || link == LinkState::kHangs) return;
  const BundleFile& known = run_directory_.files.at(step.source);
  if (link == LinkState::kDown || servers.by_url.at(step.source).file != known)
    return finish(unavailable("the download has broken off"));
  if (step.stage == Stage::kFetchImages && world_.full_disks.contains(board_.index()))
    return finish(Error{Errc::kIo, "the disk is full"});
  if (known.is_damaged) {
    run_directory_.damaged.insert(step.source);
    return finish(Error{Errc::kCorrupt, "the file is damaged"});
  }
  download_.insert({bundle.id.digest, step.stage});
  finish(Status());
}

void ScriptedUpdater::compare(const PublishedBundle& bundle) {
  updater::Outcome out;
  out.versions.program = age_of(bundle, upgrades_.program_of(board_));
  out.versions.program_digest = contents_of(*bundle.program);
  out.versions.is_program_rejected = upgrades_.has_rejected(board_, *bundle.program);
  if (tables() == nullptr) return finish(out);
  out.versions.roll_out = tables()->cluster()->upgrade.state;
  for (size_t i = 0; i < world_.cluster.size(); ++i) {
    const Board& other = world_.cluster.board(i);
    const state::Ref<Node> node = tables()->node(other.id());
    if (!node || board_.node()->liveness(other.id()) == NodeState::kDown) continue;
    const bool lacks = age_of(bundle, upgrades_.program_of(other)) == updater::Age::kNewer;
    out.versions.nodes.push_back({node->manager.has_value(), upgrades_.is_on_trial(other), lacks});
  }
  finish(out);
}

void ScriptedUpdater::deploy(const updater::Install& step, const PublishedBundle& bundle) {
  bool has_program = !bundle.program;
  for (size_t i = 0; i < world_.cluster.size(); ++i)
    has_program |=
        age_of(bundle, upgrades_.program_of(world_.cluster.board(i))) != updater::Age::kNewer;
  if (!has_program) world_.violation = "a stack is deployed before its program";
  StackRelease release = *bundle.stack;
  release.origin = {.request_id = bundle.id.digest,
                    .bundle = ReleaseBundle{world_.series, bundle.id.sequence, bundle.id.key_list,
                                            false, step.source != kStickSource}};
  submit(orchestrator::SubmitRelease{{std::move(release)}, true});
}

void ScriptedUpdater::watch(std::function<std::optional<Status>(const state::Tables&)> ended) {
  after(seconds(1), [this, ended = std::move(ended)] {
    const std::optional<Status> end = tables() == nullptr ? std::nullopt : ended(*tables());
    end ? finish(*end) : watch(ended);
  });
}

void ScriptedUpdater::install(const updater::Install& step) {
  using enum updater::Stage;
  const BundleRef bundle = run_directory_.files.at(step.source).bundle;
  std::optional<Program> program = bundle->program;
  if (program) program->bundle = bundle->id.digest;
  const bool needs_daemon = step.stage == kCompareNodes || step.stage == kUploadUpgrade;
  if (needs_daemon && tables() == nullptr) return finish(unavailable("no daemon"));
  switch (step.stage) {
    case kOpen:
    case kFetchUpgrade:
    case kFetchImages:
      return fetch(step, *bundle);
    case kCompareNodes:
    case kCompareHere:
      return compare(*bundle);
    case kUploadUpgrade:
      upgrades_.upload(board_, *program);
      // The upload ends when the leader knows of it.
      return after(seconds(1), [this] { finish(Status()); });
    case kAwaitRollOut:
      return watch(end_of_roll_out);
    case kInstallProgram:
    case kRepairProgram:
      return finish(upgrades_.install_here(board_, *program));
    case kRestart: {
      const updater::Trigger trigger = process_->facts.trigger;
      end_run();
      return begin_run(trigger);
    }
    case kDeploy:
      return deploy(step, *bundle);
    case kAwaitStacks:
      return watch([bundle](const auto& all) { return end_of_releases(all, bundle->id.digest); });
    case kRecordOnNode:
      node_record_ = bundle->id;
      return finish(Status());
    default:
      return finish(Status());
  }
}

updater::UsableServers ScriptedUpdater::usable_servers() const {
  updater::UsableServers usable;
  for (const std::string& url : updater::all_urls(stored_settings_, world_.servers.card_urls)) {
    const LinkState link = world_.servers.link(board_, url);
    if (link != LinkState::kUp && link != LinkState::kSlow) continue;
    const BundleRef& bundle = world_.servers.by_url.at(url).file.bundle;
    if (bundle && bundle->id.key_list >= key_list_) usable.insert(url);
  }
  return usable;
}

Updaters::Updaters(UpdaterWorld world) : world_(std::move(world)) {
  for (size_t i = 0; i < world_.cluster.size(); ++i)
    by_board_.push_back(std::make_unique<ScriptedUpdater>(world_, world_.cluster.board(i)));
  world_.cluster.upgrades().set_servers([this](const Board& board) {
    return board.index() < by_board_.size() ? of(board).usable_servers() : updater::UsableServers();
  });
}

}  // namespace es::sim
