#pragma once
// ClusterScenario: the cluster grammar of docs/internals/formats/scenarios.md, one method for each
// command. cluster_scenario.cpp has the commands of users, cluster_members.cpp those about joining
// and messages, cluster_networks.cpp those about networks, cluster_images.cpp those about images,
// cluster_site.cpp upgrades and backups, cluster_channel.cpp published bundles, cluster_stacks.cpp releases,
// cluster_faults.cpp the faults, and cluster_expect.cpp the checks.

#include "tests/scenario/cluster_world.h"
#include "tests/scenario/line.h"
#include "tests/scenario/runner.h"
#include "tests/sim/backup.h"
#include "tests/sim/scripted_updater.h"

namespace es::scenario {

class ClusterScenario {
 public:
  Status run(Line& line);

 private:
  Status managers(Line& line);
  Status node(Line& line);
  Status service(Line& line);
  Status update(Line& line);
  Status network(Line& line);
  Status remove_network(Line& line);
  Status scale(Line& line);
  Status rollback(Line& line);
  Status remove(Line& line);
  Status force_update(Line& line);
  Status set(Line& line);
  Status remove_node(Line& line);
  Status cluster(Line& line);
  Status ask(Line& line);
  Status join_token(Line& line);
  Status join(Line& line);
  Status message(Line& line);
  Status volume(Line& line);
  Status device(Line& line);
  Status abandon(Line& line);
  Status rebalance(Line& line);
  Status run_job(Line& line);
  Status compose(Line& line);
  Status stack(Line& line);
  Status runtime(Line& line);
  Status image(Line& line);
  Status sender(Line& line);
  Status shutdown(Line& line);
  Status unplug(Line& line);
  Status down(Line& line);
  Status up(Line& line);
  Status reboot(Line& line);
  Status cut(Line& line);
  Status slow(Line& line);
  Status queue(Line& line);
  Status watch(Line& line);
  Status black_hole(Line& line);
  Status heal(Line& line);
  Status readdress(Line& line);
  Status clock(Line& line);
  Status gossip_blocked(Line& line);
  Status data_path(Line& line);
  Status host_changed(Line& line);
  Status foreign_host(Line& line);
  Status lan_link(Line& line);
  Status check_paths(Line& line);
  Status restart(Line& line);
  Status disk(Line& line);
  Status card(Line& line);
  Status copy(Line& line);
  Status force_new_cluster(Line& line);
  Status unfence_board(Line& line);
  Status rename_board(Line& line);
  Status upgrade(Line& line);
  Status channel(Line& line);
  static BundleId bundle_numbered(uint64_t sequence);
  Status publish(Line& line);
  Status server(Line& line);
  Status update_now(Line& line);
  Status uplink(Line& line);
  Result<sim::UpdaterWorld*> updater_world();
  Status node_reboot(Line& line);
  Status announce_reboot(Line& line);
  Status backup(Line& line);
  Status restore(Line& line);
  Status kill(Line& line);
  Status leader_down(Line& line);
  Status manager_up(Line& line);
  Status run_time(Line& line);
  Status mark(Line& line);
  Status show_placement(Line& line);
  Status record_peaks(Line& line);

  Status expect(Line& line);
  Status expect_sound(Line& line);
  Status expect_service(Line& line);
  Status expect_placement(Line& line);
  Status expect_spread(Line& line);
  Status expect_slots(Line& line);
  Status expect_task(Line& line);
  Status expect_node(Line& line);
  Status expect_network(Line& line);
  Status expect_volume(Line& line);
  Status expect_image(Line& line);
  Status expect_history(Line& line);
  Status expect_moved(Line& line);
  Status expect_answers(Line& line);
  Status expect_board(Line& line);
  Status expect_floating(Line& line);
  Status expect_reboot(Line& line);
  Status expect_upgrade(Line& line);
  Status expect_channel(Line& line);
  Status expect_release(Line& line);

  // Whether the line says expect=refused.
  static Result<bool> take_refusal(Line& line);
  static Status check_outcome(bool refusal, const Status& outcome);
  static Status check_join_outcome(bool refusal, const Status& outcome);
  Result<std::string> take_token(Line& line, NodeRole role);
  // Takes expect=refused, runs the command and checks that it is accepted or refused as expected.
  Status submit_command(Line& line, const std::function<Result<orchestrator::Command>()>& make);
  Status change_service(Line& line, const std::string& name,
                        const std::function<Status(ServiceSpec&)>& edit);

  ClusterWorld world_;
  // Set while `ask` runs the line: the board that gets the command without waiting
  sim::Board* asked_ = nullptr;
  std::map<std::string, ports::Loaded> cards_;  // saved contents, by name
  std::map<std::string, std::string> tokens_;   // saved join secrets, by name
  std::map<std::string, StackRelease> files_;   // what `compose` has written, by stack
  uint64_t request_count_ = 0;
  std::optional<sim::Backup> backup_;      // the last one
  std::optional<sim::Updaters> updaters_;  // from the first `publish` on
};

// Runs a file of the cluster grammar (docs/internals/formats/scenarios.md) in a new world.
Verdict run_cluster_file(const std::string& path);

}  // namespace es::scenario
