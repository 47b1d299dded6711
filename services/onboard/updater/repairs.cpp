#include "services/onboard/updater/repairs.h"

#include <sys/mman.h>

#include <algorithm>
#include <ranges>

#include "core/base/printable.h"
#include "core/model/manager_policy.h"
#include "core/orchestrator/node_names.h"
#include "core/orchestrator/repairs.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/backup/scheduled_files.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/cli/commands.h"
#include "services/client/console/document.h"
#include "services/client/progress/wait.h"
#include "services/shared/schema/overview.h"

namespace es::client::channel {

namespace {

// A spare that was switched on with the stick needs this long for its first boots.
constexpr Duration kSpareBootTimeout = minutes(5);

Result<state::Tables> fetch_tables(EngineClient& engine) {
  std::string bytes;
  http::ClientRequest request;
  request.method = "POST";
  request.target = "/edgeswarm/v1/backup";
  request.on_body = [&bytes](std::string_view chunk) {
    bytes += chunk;
    return true;
  };
  ES_CHECK(engine.request(request));
  state::Tables tables;
  ES_CHECK(tables.restore(bytes));
  return tables;
}

// Returns why the site is still changing, or nothing. A repair has only one attempt, and the technician has
// usually just put in the spare on which it depends.
std::string awaited_change(const schema::Overview& overview, const VolumeRepair& repair,
                           Duration elapsed) {
  using enum schema::NodeCondition;
  const std::string needed = repair.kind == VolumeRepair::Kind::kMove ? repair.argument
                             : repair.kind == VolumeRepair::Kind::kRestore && overview.backup
                                 ? overview.backup->node
                                 : "";
  for (const schema::NodeOverview& node : overview.nodes) {
    if (node.state != kReady && node.state != kDown) return "Waiting for the state of " + node.name;
    const auto namesake =
        std::ranges::find(overview.nodes, node.wanted_name, &schema::NodeOverview::name);
    if (node.is_spare && node.state == kReady && namesake != overview.nodes.end() &&
        namesake->state == kDown)
      return "Waiting until the spare is " + node.wanted_name;
    if (node.name == needed && node.state == kDown && elapsed < kSpareBootTimeout)
      return "Waiting for a spare of " + node.name;
  }
  return {};
}

class RepairRun {
 public:
  RepairRun(const UpdaterContext& context, VolumeRepair repair)
      : context_(context), repair_(std::move(repair)) {}

  // After the timeout, the repair runs all the same, and records what it meets.
  Status await_site() {
    ES_TRY(const state::Tables tables, fetch_tables(context_.engine));
    std::string shown;
    for (Polling poll(manager_policy_of(tables.cluster()->spec.labels).replace_delay +
                      kSpareBootTimeout * 2);
         poll.next();) {
      ES_TRY(const auto overview,
             read_as<schema::Overview>(context_.engine.get("/edgeswarm/v1/overview")));
      const std::string awaited = awaited_change(overview, repair_, poll.elapsed());
      if (awaited.empty()) break;
      if (std::exchange(shown, awaited) != awaited) context_.console.out(one_line(awaited) + "\n");
      sleep_for(seconds(1));
    }
    return {};
  }

  Status run() {
    ES_TRY(const state::Tables tables, fetch_tables(context_.engine));
    const state::Draft draft(tables);
    ES_TRY(const auto first, orchestrator::find_marked_copy(draft, repair_.volumes.front()));
    const bool has_replicas =
        std::ranges::count(tables.copies_named(first->name), CopyState::kBound,
                           [](const auto& copy) { return copy->state; }) > 1;
    std::vector<std::string> words;
    if (has_replicas)
      words = {repair_.kind == VolumeRepair::Kind::kRestore ? "--node" : "--from",
               first->node_id.to_string()};
    if (repair_.kind == VolumeRepair::Kind::kRestore)
      return restore(*tables.cluster(), std::move(words));
    words.push_back(first->name);
    if (repair_.kind == VolumeRepair::Kind::kPromote)
      return run_command("volume promote", std::move(words));
    words.push_back(repair_.argument);
    return run_command("volume move", std::move(words));
  }

 private:
  Status run_command(std::string_view name, std::vector<std::string> words) const {
    Console console = context_.console;
    cli::Call call{*cli::find_command(name), std::move(words), console, context_.options.endpoint};
    ES_TRY(const int code, call.command.run(call));
    return code == kExitSuccess ? Status() : unavailable("its command has failed");
  }

  bool has_all_volumes(const backup::BackupReader& file) const {
    return std::ranges::all_of(repair_.volumes, [&](const MarkedVolume& volume) {
      return std::ranges::any_of(file.parts(), [&](const backup::ListedPart& listed) {
        return listed.end.is_sound() &&
               std::ranges::contains(listed.part.volumes, volume.name, &backup::SavedVolume::name);
      });
    });
  }

  // The files from after the loss lack the volume. One that cannot be read is no reason to go further
  // back, because that would lose more than the owner expects.
  Result<std::string> latest_backup(std::string_view passphrase) const {
    const std::string& endpoint = context_.options.endpoint;
    ES_TRY(const std::vector<wire::StoredBackup> files, backup::list_scheduled(endpoint));
    for (const wire::StoredBackup& stored : std::views::reverse(files)) {
      const auto file =
          backup::open_scheduled(endpoint, stored.name, passphrase, backup::Reading::kAsNeeded);
      if (!file.ok()) return prefixed(stored.name + ": ", file.error());
      if (has_all_volumes(**file)) return stored.name;
    }
    return not_found("no backup of the schedule has all these volumes");
  }

  // The passphrase is in a file without a name, in memory.
  Status restore(const Cluster& cluster, std::vector<std::string> words) const {
    if (!cluster.backup) return precondition("the site has no schedule of backups");
    const std::string& passphrase = cluster.backup->passphrase;
    const os::FileHandle key(memfd_create("passphrase", MFD_CLOEXEC));
    if (!key || !os::write_all(key.get(), passphrase + "\n"))
      return os::os_error("cannot pass the passphrase on");
    words.insert(words.end(), {"--key-file", "/proc/self/fd/" + std::to_string(key.get())});
    ES_TRY(words.emplace_back(), repair_.argument == kLatestBackup
                                     ? latest_backup(passphrase)
                                     : Result<std::string>(repair_.argument));
    for (const MarkedVolume& volume : repair_.volumes) words.push_back(volume.name);
    return run_command("volume restore", std::move(words));
  }

  const UpdaterContext& context_;
  const VolumeRepair repair_;
};

Result<std::optional<RepairRecord>> record_of_repair(EngineClient& engine,
                                                     const std::string& repair) {
  ES_TRY(const std::vector<Channel> channels, bundles::fetch_channels(engine));
  const RepairRecord* const record = orchestrator::find_repair(channels, repair);
  return record != nullptr ? std::optional(*record) : std::nullopt;
}

Status run_repair(const UpdaterContext& context, const VolumeRepair& repair,
                  UpdateChannel command) {
  command.repair = repair.to_string();
  RepairRun run(context, repair);
  ES_TRY(std::optional<RepairRecord> record, record_of_repair(context.engine, command.repair));
  const bool is_new = !record;
  if (is_new) ES_CHECK(run.await_site());
  ES_CHECK(bundles::update_channel(context.engine, command));
  ES_TRY(record, record_of_repair(context.engine, command.repair));
  if (is_new && record && record->outcome == RepairOutcome::kBegun) {
    const Status ran = run.run();
    command.action = ChannelAction::kEndRepair;
    command.cause = ran.ok() ? "" : ran.error().message;
    ES_CHECK(bundles::update_channel(context.engine, command));
    ES_TRY(record, record_of_repair(context.engine, command.repair));
  }
  if (!record) return {};
  const std::string line =
      one_line("Repair `" + command.repair + "`: " + (is_new ? "" : "earlier ") +
               std::string(to_string(record->outcome)) +
               (record->cause.empty() ? "" : "; " + record->cause)) +
      "\n";
  record->cause.empty() ? context.console.out(line) : context.console.warn(line);
  return {};
}

}  // namespace

Status run_repairs(const UpdaterContext& context, const bundle::Manifest& manifest,
                   const BundleId& id) {
  for (const std::string& text : manifest.repairs) {
    ES_TRY(const VolumeRepair repair, VolumeRepair::parse(text));
    ES_CHECK(run_repair(context, repair,
                        {.name = manifest.name,
                         .action = ChannelAction::kBeginRepair,
                         .bundle = id,
                         .reapplies = true}));
  }
  return {};
}

}  // namespace es::client::channel
