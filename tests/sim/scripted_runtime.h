#pragma once
// ScriptedRuntime: containers that follow the script of their image. They outlive a killed daemon,
// but not a power loss.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/model/volume.h"
#include "core/model/volume_copy.h"
#include "core/ports/images.h"
#include "core/ports/runtime.h"
#include "tests/sim/schedule.h"

namespace es::sim {

struct Behaviour {
  std::optional<Duration> starts_after = milliseconds(100);  // nothing: never
  std::optional<int64_t> exits_with;                         // nothing: runs for ever
  Duration exits_after;                                      // counted from the start
  Duration stops_after = milliseconds(20);                   // counted from the call of stop()
  HealthCheck health_check;                                  // of the image
  // Probes succeed in this time, counted from the start
  Duration healthy_from;
  std::optional<Duration> healthy_until;
  // Not empty: the image cannot be prepared, for this reason
  std::string rejects;
  bool is_unreachable = false;  // the reason is an outage of its registry
  bool writes = true;           // It changes a file in each volume that it can write to.
  bool cuts_uplink = false;     // While it runs, its board reaches no server, as with a wrong VPN.
  // Only each n-th task of the image follows this script
  uint64_t every = 1;
};

class ScriptedRuntime;

// By image. An image without a script has the default behaviour. A container with the variable
// BEHAVES_AS=IMAGE follows the script of that image, as a program does with a bad setting.
struct Script {
  std::map<std::string, Behaviour> by_image;
  // how many tasks of an image were prepared, for `every`
  std::map<std::string, uint64_t> prepared;
  std::vector<TaskId> started;  // every container that ever started, in order
  // If this is set, it sees each container before it starts.
  std::function<void(const ScriptedRuntime&, const ports::ContainerConfig&)> on_start;
  // The faults of data paths, by their two ends in ascending order. An empty ID is the LAN.
  std::map<std::pair<NodeId, NodeId>, PathState> paths;
  std::function<bool(NodeId, NodeId)> is_connected;  // both boards are on, and reach each other
  int64_t volume_count = 0;  // ever created; gives each one another time of creation
  // Each opening gives a volume a new state. This has the state before, by the number of the new one. The
  // invariants take it for the truth about descent, so they do not depend on the records.
  std::vector<uint64_t> earlier_states = {0};
};

// The simulated disk keeps these as labels of a volume: its data, which is the number of containers
// that have opened it, and VolumeSummary::handed_over.
constexpr const char* kOpenedLabel = "opened";
constexpr const char* kHandedOverLabel = "handed-over";
constexpr const char* kStateLabel = "state";  // see Script::earlier_states
constexpr const char* kStampLabel = "stamp";  // see VolumeSummary::stamp

inline uint64_t number_of(const Volume& volume, const char* label) {
  return parse_count(label_value(volume.labels, label)).value_or(0);
}

// A container has opened a bindable volume.
struct VolumeOpening {
  std::string slot;  // "web.1"; empty for a job
  Volume volume;     // for a host directory below /srv, only its path, as the name
  // Another container has it open that is being stopped, or that belongs to the same slot
  bool has_stopping_user = false;
  bool has_user_in_slot = false;
};

// A container has got devices.
struct DeviceOpening {
  TaskId task;
  std::string contested;  // a serial one that another container has, too, without sharing it
};

class ScriptedRuntime final : public ports::Runtime {
 public:
  ScriptedRuntime(Schedule& schedule, Script& script) : schedule_(schedule), script_(script) {}

  // No listener gets events while the daemon is down; adopt() reports the result later.
  void set_listener(Listener listener) override {
    listener_ = std::move(listener);
    on_volumes_ = nullptr;
  }
  Result<std::vector<ports::AdoptedContainer>> adopt() override;
  void start(ports::ContainerConfig config) override;
  void stop(TaskId task) override;
  void kill(TaskId task) override;
  void probe(TaskId task, std::function<void(Probe)> done) override;
  void remove(TaskId task) override;
  void update_network(const std::vector<wire::NetworkState>& put,
                      const std::vector<wire::NetworkStateId>& removed,
                      wire::NetworkStateScope scope) override;
  void mark_node(NodeId node, bool is_lost, bool may_answer) override {
    marks_[node] = {is_lost, may_answer};
  }
  void probe_paths(const std::vector<NodeId>& nodes, bool all_have_tunnels,
                   std::function<void(ProbedPaths)> done) override;
  // Counts the tasks that get connections: running, and not on a lost node; and the fallbacks of
  // services without such a task.
  size_t count_backends() const;
  void fence_volumes(const ports::VolumeDeadlines& deadlines) override;
  void set_volume_aside(const std::string& name, const std::string& new_name,
                        const SetAside& why) override;

  // Volumes outlast a power loss. `on_change` is called at once, and after each change until the
  // next set_listener().
  void watch_volumes(std::function<void(std::vector<VolumeSummary>)> on_change);
  // No effect if it exists. Without a record, it has new data.
  void create_volume(Volume volume);
  // Creates or replaces it, and keeps its time of creation.
  void put_volume(Volume volume);
  // `slot`: only its containers count; empty: all do.
  bool has_open(const std::string& volume, const std::string& slot = {}) const;
  // When a container last had the volume open; the present if one has.
  Instant last_open(const std::string& volume) const;
  void remove_volume(const std::string& name);
  const std::map<std::string, Volume>& volumes() const { return volumes_; }
  std::vector<VolumeOpening> take_openings() { return std::exchange(openings_, {}); }

  std::vector<DeviceOpening> take_device_openings() { return std::exchange(device_openings_, {}); }

  // Prepares the image for the task, and decides what its container will do.
  void prepare(TaskId task, const std::string& image,
               std::function<void(Result<std::string>)> done);

  const Script& script() const { return script_; }

  // The container dies by itself. Returns false if it does not run.
  bool kill(TaskId task, int64_t exit_code);
  void power_off();

  // Sets what is wrong with the runtime now. Delayed starts and exits happen when the fault ends.
  struct Faults {
    bool starts_hang = false;
    bool exits_are_lost = false;  // adopt() of the next daemon reports them, too
  };
  void set_faults(Faults faults);

  // The resources reserved by containers that exist and have not exited.
  const Resources& reserved() const { return reserved_; }
  // Increases with each change of reserved().
  uint64_t changes() const { return changes_; }

  const std::map<wire::NetworkStateId, wire::NetworkState>& network_state() const {
    return network_state_;
  }

  // The tasks whose containers run.
  std::set<TaskId> running() const;
  bool runs(TaskId task) const;
  bool cuts_uplink() const;
  uint64_t started_total() const { return started_total_; }

 private:
  struct ContainerState {
    Behaviour behaviour;
    std::optional<ports::ContainerEvent> last;
    std::optional<HealthCheck> health_check;
    Instant started_at;
    uint64_t run = 0;  // distinguishes it from an earlier container of the same task
    Resources reserved;
    std::string slot;
    std::set<std::string> volumes;
    std::vector<DeviceMapping> devices;
    Storage storage = Storage::kStateless;
    Instant fenced_at = kNever;
    bool is_stopping = false;
    bool checks_data = false;
    bool holds = false;      // its reservation counts in reserved()
    bool held_back = false;  // its start or its exit event is delayed by a fault
  };

  void hold(ContainerState& state, bool holds);
  void mount(ContainerState& state, const Mount& mount, const CopyUser& user);
  void open_devices(TaskId task, ContainerState& state);
  void fence(TaskId task, ContainerState& state);
  void report_volumes();
  void started(TaskId task, uint64_t run);
  void exited(TaskId task, uint64_t run, int64_t code);

  Schedule& schedule_;
  Script& script_;
  Listener listener_;
  std::map<TaskId, Behaviour> prepared_;
  std::map<TaskId, ContainerState> containers_;
  uint64_t next_run_ = 1;
  uint64_t started_total_ = 0;
  Faults faults_;
  std::map<wire::NetworkStateId, wire::NetworkState> network_state_;
  std::map<NodeId, std::pair<bool, bool>> marks_;  // see mark_node()
  std::map<std::string, Volume> volumes_;
  std::function<void(std::vector<VolumeSummary>)> on_volumes_;
  ports::VolumeDeadlines deadlines_;
  std::map<std::string, Instant> closed_at_;  // by volume
  std::vector<VolumeOpening> openings_;
  std::vector<DeviceOpening> device_openings_;
  Resources reserved_;
  uint64_t changes_ = 0;
};

// Has every image, for every platform.
class ScriptedImages final : public ports::Images {
 public:
  explicit ScriptedImages(ScriptedRuntime& runtime) : runtime_(runtime) {}

  std::vector<ports::Image> list() const override { return {}; }
  std::optional<ports::Image> find(const std::string& reference) const override;
  void mount(TaskId task, const std::string& image_id, ports::LayerForm,
             std::function<void(Result<std::string>)> done) override {
    runtime_.prepare(task, image_id, std::move(done));
  }
  void unmount(TaskId) override {}
  void tag(const std::string&, const std::string&, std::function<void(Status)> done) override {
    done({});
  }
  void remove(const std::string&, bool, std::function<void(Status)> done) override { done({}); }

 private:
  ScriptedRuntime& runtime_;
};

}  // namespace es::sim
