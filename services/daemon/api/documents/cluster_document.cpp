#include <optional>

#include "services/daemon/api/documents/documents.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

// Settings of Docker's swarm mode that edgeswarm does not use. Clients expect them, so they are
// returned with Docker's defaults.
struct RaftForm {
  uint64_t snapshot_interval = 10'000;
  uint64_t keep_old_snapshots = 0;
  uint64_t log_entries_for_slow_followers = 500;
  int64_t election_tick = 10;
  int64_t heartbeat_tick = 1;
  static constexpr auto kFields =
      field_list(field(1, "SnapshotInterval", &RaftForm::snapshot_interval),
                 field(2, "KeepOldSnapshots", &RaftForm::keep_old_snapshots),
                 field(3, "LogEntriesForSlowFollowers", &RaftForm::log_entries_for_slow_followers),
                 field(4, "ElectionTick", &RaftForm::election_tick),
                 field(5, "HeartbeatTick", &RaftForm::heartbeat_tick));
  bool operator==(const RaftForm&) const = default;
};
struct DispatcherForm {
  Duration heartbeat_period;  // 0: the default
  static constexpr auto kFields =
      field_list(field(1, "HeartbeatPeriod", &DispatcherForm::heartbeat_period));
  bool operator==(const DispatcherForm&) const = default;
};
struct OrchestrationForm {
  std::optional<int64_t> task_history;
  static constexpr auto kFields =
      field_list(field(1, "TaskHistoryRetentionLimit", &OrchestrationForm::task_history));
  bool operator==(const OrchestrationForm&) const = default;
};
struct CaConfigForm {
  Duration node_expiry;  // 0: the default
  uint64_t force_rotate = 0;
  static constexpr auto kFields = field_list(field(1, "NodeCertExpiry", &CaConfigForm::node_expiry),
                                             field(2, "ForceRotate", &CaConfigForm::force_rotate));
  bool operator==(const CaConfigForm&) const = default;
};
struct EncryptionForm {
  bool auto_lock = false;
  static constexpr auto kFields =
      field_list(field(1, "AutoLockManagers", &EncryptionForm::auto_lock));
  bool operator==(const EncryptionForm&) const = default;
};
struct TaskDefaultsForm {
  static constexpr auto kFields = field_list();
  bool operator==(const TaskDefaultsForm&) const = default;
};
struct ClusterSpecForm {
  std::string name;
  Labels labels;
  OrchestrationForm orchestration;
  RaftForm raft;
  DispatcherForm dispatcher;
  CaConfigForm ca;
  TaskDefaultsForm task_defaults;
  EncryptionForm encryption;
  static constexpr auto kFields = field_list(
      field(1, "Name", &ClusterSpecForm::name), field(2, "Labels", &ClusterSpecForm::labels),
      field(3, "Orchestration", &ClusterSpecForm::orchestration),
      field(4, "Raft", &ClusterSpecForm::raft),
      field(5, "Dispatcher", &ClusterSpecForm::dispatcher),
      field(6, "CAConfig", &ClusterSpecForm::ca),
      field(7, "TaskDefaults", &ClusterSpecForm::task_defaults),
      field(8, "EncryptionConfig", &ClusterSpecForm::encryption));
};

// Go clients send 0 for settings that are not set.
bool is_default_or_zero(const RaftForm& raft) {
  const RaftForm defaults;
  const auto same = [](auto value, auto standard) { return value == 0 || value == standard; };
  return same(raft.snapshot_interval, defaults.snapshot_interval) && raft.keep_old_snapshots == 0 &&
         same(raft.log_entries_for_slow_followers, defaults.log_entries_for_slow_followers) &&
         same(raft.election_tick, defaults.election_tick) &&
         same(raft.heartbeat_tick, defaults.heartbeat_tick);
}

}  // namespace
}  // namespace es::daemon::api

namespace es::json {

template <>
inline constexpr auto kAlways<daemon::api::RaftForm> =
    std::array{"SnapshotInterval", "KeepOldSnapshots", "LogEntriesForSlowFollowers", "ElectionTick",
               "HeartbeatTick"};
template <>
inline constexpr auto kRefused<daemon::api::CaConfigForm> = std::array{
    Refused{"ExternalCAs", "external certificate authorities are not supported yet"},
    Refused{"SigningCACert", "a custom CA is not supported; omit it to generate a new one"},
    Refused{"SigningCAKey", "a custom CA is not supported; omit it to generate a new one"}};
template <>
inline constexpr auto kAlways<daemon::api::EncryptionForm> = std::array{"AutoLockManagers"};
template <>
inline constexpr auto kRefused<daemon::api::TaskDefaultsForm> = std::array{
    Refused{"LogDriver", "a default log driver is not supported yet; set it for each service"}};
template <>
inline constexpr auto kAlways<daemon::api::ClusterSpecForm> =
    std::array{"Name",       "Labels",   "Orchestration", "Raft",
               "Dispatcher", "CAConfig", "TaskDefaults",  "EncryptionConfig"};

template <>
struct Shape<ClusterSpec> {
  using Form = daemon::api::ClusterSpecForm;
  static Form to_form(const ClusterSpec& spec) {
    Form form;
    form.name = spec.name;
    form.labels = spec.labels;
    form.orchestration.task_history = spec.task_history;
    form.ca.node_expiry = spec.node_certificate_validity;
    form.ca.force_rotate = spec.force_rotate;
    form.dispatcher.heartbeat_period = spec.heartbeat;
    form.encryption.auto_lock = spec.auto_lock;
    return form;
  }
  static Result<ClusterSpec> from_form(Form form) {
    if (!daemon::api::is_default_or_zero(form.raft))
      return unsupported("Raft: these settings cannot be changed");
    ClusterSpec spec;
    if (form.dispatcher.heartbeat_period != Duration{})
      spec.heartbeat = form.dispatcher.heartbeat_period;
    spec.auto_lock = form.encryption.auto_lock;
    spec.force_rotate = form.ca.force_rotate;
    if (!form.name.empty()) spec.name = std::move(form.name);
    spec.labels = std::move(form.labels);
    if (form.orchestration.task_history) spec.task_history = *form.orchestration.task_history;
    if (form.ca.node_expiry != Duration{}) spec.node_certificate_validity = form.ca.node_expiry;
    return spec;
  }
};

}  // namespace es::json

namespace es::daemon::api {

Json cluster_spec_document(const ClusterSpec& spec) { return json::write(spec); }

Result<ClusterSpec> read_cluster_spec(const Json& in) { return json::read_known<ClusterSpec>(in); }

Json cluster_document(const Cluster& cluster, const Json& tls_info) {
  Json out{{"ID", cluster.id.to_string()}};
  out.update(json::write(cluster.meta));
  out["Spec"] = cluster_spec_document(cluster.spec);
  out["TLSInfo"] = tls_info;
  out["RootRotationInProgress"] = cluster.is_rotating_ca;
  out["DataPathPort"] = cluster.network_plan.data_port;
  for (const Subnet& pool : cluster.network_plan.pools())
    out["DefaultAddrPool"].push_back(pool.to_string());
  out["SubnetSize"] = cluster.network_plan.prefix_bits;
  return out;
}

}  // namespace es::daemon::api
