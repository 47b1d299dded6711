// The daemon's side of `edgeswarm backup create` and `edgeswarm restore`
// (docs/internals/design/volumes.md#restores). The client encrypts and decrypts.

#include "core/model/volume.h"
#include "core/state/bounds.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/restore_target.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/restore.h"

namespace es::daemon::api {

namespace {

// As node::kMaxSnapshotBytes.
constexpr size_t kMaxRestoredStateBytes = 4 * state::kMaxStateBytes;

constexpr Duration kDiskReadingsTimeout = milliseconds(1'400);  // as for `status`

// Sends a body that may exceed what a connection queues.
void send_in_chunks(const http::Responder& responder, std::string bytes) {
  const auto send_more = [responder, all = std::make_shared<const std::string>(std::move(bytes)),
                          sent = std::make_shared<size_t>(0)] {
    const http::Responder client = responder;  // finish() destroys this function
    const auto body = all;
    const auto offset = sent;
    while (!client.gone() && *offset < body->size() &&
           client.queued_bytes() < http::kQueueHighWaterBytes) {
      const auto chunk = std::string_view(*body).substr(*offset, http::kQueueHighWaterBytes);
      *offset += chunk.size();
      client.write(chunk);
    }
    if (*offset == body->size()) client.finish();
  };
  responder.start(200, {{"Content-Type", "application/octet-stream"}});
  responder.on_drained(send_more);
  send_more();
}

// A POST, because proxies that make the socket read-only let every GET pass. Without a quorum, a
// backup is needed most, so the local copy is sent with an Age header.
void send_backup_state(const CallPtr& call) {
  call->cluster.barrier([call](const Status& confirmed) {
    if (call->responder.gone()) return;  // the daemon may be ending
    const state::Tables* const tables = call->cluster.tables();
    if (tables == nullptr || !tables->cluster())
      return call->fail(unavailable("this node does not have the state; ask another manager"));
    if (tables->cluster()->is_restoring)
      return call->fail(conflict("a restore has not finished; run it again first"));
    if (!confirmed.ok()) call->responder.add_header({"Age", "0"});
    call->log.info("the cluster's state and keys were read for a backup");
    send_in_chunks(call->responder, tables->snapshot());
  });
}

// Backups use this stream, and so do `ps`, `stats` and `system df`.
void open_backup_stream(const CallPtr& call) {
  ES_REPLY_TRY(const auto node, call, find_node(*call->cluster.tables(), call->argument(0)));
  if (call->cluster.liveness(node->id) == NodeState::kDown)
    return call->fail(unavailable("it is down"));
  reply_with_stream(call, node->id, wire::NodeAccess{}, "");
}

class StateUpload final : public http::BodySink {
 public:
  explicit StateUpload(CallPtr call) : call_(std::move(call)) {}

  void on_chunk(std::string_view chunk) override {
    size_bytes_ += chunk.size();
    if (size_bytes_ <= kMaxRestoredStateBytes) options_.restored_state += chunk;
  }
  void on_end() override {
    const CallPtr call = call_;  // a response may destroy this object
    if (size_bytes_ == 0 || size_bytes_ > kMaxRestoredStateBytes)
      return call->fail(invalid("the body is not the state of a cluster"));
    options_.advertise_address = call->query("advertise");
    options_.listen_address = call->query("listen");
    options_.data_path = call->query("data-path");
    call->membership.init(std::move(options_), Call::then<NodeId>(call, [call](NodeId id) {
                            call->reply(id.to_string());
                          }));
  }

 private:
  CallPtr call_;
  size_t size_bytes_ = 0;
  InitOptions options_;
};

Result<std::unique_ptr<http::BodySink>> upload_state(const CallPtr& call) {
  return {std::make_unique<StateUpload>(call)};
}

void refuse_empty_restore(const CallPtr& call) { StateUpload(call).on_end(); }

void show_restore(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  const NodeId self = call->membership.status().node;
  schema::RestoreProgress out;
  out.cluster = tables.cluster()->id;
  out.is_in_progress = tables.cluster()->is_restoring;
  out.backup = tables.cluster()->restored_from;
  for (const auto& [id, node] : tables.rows<Node>()) {
    if (id == self)
      out.is_self_confirmed = !node->is_unconfirmed;
    else
      (node->is_unconfirmed ? out.unconfirmed : out.confirmed)
          .push_back(node->description.hostname);
  }
  call->reply(json::write(out));
}

NodeId node_parameter(const Call& call, std::string_view name) {
  return NodeId::parse(call.query(name)).value_or(NodeId());
}

Result<schema::RestorePlan> restore_plan(const state::Tables& tables,
                                         const volumes::RestoreRequest& request) {
  const state::Draft draft(tables);
  ES_TRY(const volumes::RestoreTarget target, volumes::restore_target(draft, request));
  using enum volumes::RestoreStep;
  const auto node = tables.node(target.node);
  const auto copy = state::copy_on(draft, request.name, target.node);
  return schema::RestorePlan{node ? target.node.to_string() : "",
                             copy && copy->state == CopyState::kUnbound && copy->exists(),
                             node ? node->description.hostname : "",
                             target.step == kNone,
                             target.wait_reason,
                             target.step == kPromote,
                             target.step == kReplace};
}

void plan_restored_volume(const CallPtr& call) {
  ES_REPLY_TRY(const auto query, call, call->body_as<schema::RestoreQuery>());
  const auto plan = [call, query](wire::ReadingsByNode readings) {
    const state::Tables* const tables = call->cluster.tables();
    if (tables == nullptr) return call->fail(unavailable("this node is no longer a manager"));
    volumes::RestoreRequest request{
        call->argument(0), query.from, query.from_name, call->membership.status().node,
        query.size_bytes,  {},         query.saved,     query.is_requested};
    readings[request.manager] = call->host.readings(false);
    for (const auto& [id, one] : readings)
      request.disks[id] =
          one.volumes_disk.value_or(one.data_disk.value_or(wire::DiskReadings())).space();
    ES_REPLY_TRY(const auto made, call, restore_plan(*tables, request));
    call->reply(json::write(made));
  };
  call->cluster.collect_readings(false, kDiskReadingsTimeout,
                                 Call::then<wire::ReadingsByNode>(call, plan));
}

void replace_lost_node(const CallPtr& call) {
  ES_REPLY_TRY(const auto lost, call, call->body_as<schema::LostNode>());
  submit_then(call,
              orchestrator::ReplaceLostNode{NodeId::parse(call->argument(0)).value_or(NodeId()),
                                            lost.name, lost.labels},
              [call](const auto& result) { call->reply({{"ID", result.id}}); });
}

void bind_restored_volume(const CallPtr& call) {
  const std::string& name = call->argument(0);
  ES_REPLY_CHECK(call, check_data_name(name));
  submit_for_warnings(
      call, orchestrator::RestoreVolume{name, node_parameter(*call, "from"),
                                        node_parameter(*call, "to"), call->flag("requested")});
}

void end_restore(const CallPtr& call) { submit_for_warnings(call, orchestrator::FinishRestore{}); }

constexpr std::array kBackupRoutes{
    Route{"POST", "/edgeswarm/v1/backup", Access::kManager, send_backup_state},
    Route{"POST", "/edgeswarm/v1/nodes/{}/backup-stream", Access::kManager, open_backup_stream},
    Route{"POST", "/edgeswarm/v1/restore", Access::kAnyNode, refuse_empty_restore, upload_state},
    Route{"GET", "/edgeswarm/v1/restore", Access::kLinearizable, show_restore},
    Route{"POST", "/edgeswarm/v1/restore/nodes/{}", Access::kManager, replace_lost_node},
    Route{"POST", "/edgeswarm/v1/restore/volumes/{...}/plan", Access::kLinearizable,
          plan_restored_volume},
    Route{"POST", "/edgeswarm/v1/restore/volumes/{...}/bind", Access::kManager,
          bind_restored_volume},
    Route{"POST", "/edgeswarm/v1/restore/finish", Access::kManager, end_restore},
};

}  // namespace

std::span<const Route> backup_routes() { return kBackupRoutes; }

}  // namespace es::daemon::api
