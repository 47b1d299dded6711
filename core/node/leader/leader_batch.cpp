// What goes into a batch. Leader::begin_batch has the order.

#include <algorithm>
#include <utility>

#include "core/base/planted_bug.h"
#include "core/node/leader/leader.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/enforcer.h"
#include "core/state/bounds.h"

namespace es::node {

namespace {

template <class Id>
state::ObjectId object(const Id& id) {
  return state::ObjectId{id.bits};
}

// The objects that the command itself writes. Removing a node also writes the cluster's list of
// removed nodes.
std::vector<state::ObjectId> objects_of(const orchestrator::Command& command,
                                        const std::string& result_id, const state::Draft& draft) {
  std::vector<state::ObjectId> objects;
  if (const auto id = state::ObjectId::parse(result_id)) objects.push_back(*id);
  if (std::holds_alternative<orchestrator::RemoveNode>(command))
    objects.push_back(object(draft.cluster()->id));
  return objects;
}

// Corrects the time in a node's report about its task. A board's clock may start in 1970, but no
// state is older than the one before it, and repeating a state does not make it newer.
TaskStatus recorded(const Task& task, const TaskStatus& reported, WallTime wall) {
  TaskStatus seen = orchestrator::status_to_record(task, reported);
  const WallTime before = task.status.timestamp;
  if (seen.state == task.status.state)
    seen.timestamp = before;
  else if (seen.timestamp < before)
    seen.timestamp = std::max(wall, before);
  return seen;
}

}  // namespace

// Reports come first, because tasks that ended free what commands of the same batch may need.
void Leader::process_reports(Step& step, state::Draft& draft) {
  for (auto& [from, report] : std::exchange(reports_, {})) {
    for (const auto& [id, reported] : report.seen) {
      const auto task = draft.task(id);
      if (!task) continue;
      const TaskStatus seen = recorded(*task, reported, step.wall);
      if (seen.state < task->status.state || seen == task->status) continue;
      const bool is_progress =
          seen.state > task->status.state || seen.container.health > task->status.container.health;
      if (!is_progress && !status_message_limiter_.allow(step.now, from)) continue;
      Task observed = *task;
      observed.status = seen;
      draft.put(std::move(observed));
    }
    defer_reply(ReportDone{from, std::move(report)});
  }
}

void Leader::process_registrations(Step& step, state::Draft& draft) {
  for (const NodeId id : std::exchange(unknown_, {})) defer_reply(UnknownNode{id});
  if (step.now >= held_until_) {
    held_until_ = kNever;
    registrations_.merge(std::exchange(held_registrations_, {}));
  }
  for (auto& [id, registration] : std::exchange(registrations_, {})) {
    const auto known = draft.node(id);
    if (!known) continue;
    Node node = *known;
    node.description = registration.description;
    node.feature_level = registration.feature_level;
    if (!registration.address.empty()) node.address = registration.address;
    if (registration.incarnation != 0 && registration.incarnation != node.incarnation) {
      const uint64_t replaced = std::exchange(node.incarnation, registration.incarnation);
      // If the earlier incarnation comes back, the one in between was a clone, and not an earlier
      // start of this node.
      node.earlier_incarnation =
          node.earlier_incarnation == registration.incarnation ? 0 : replaced;
    }
    if (node == *known) continue;
    if (const Result<size_t> size = orchestrator::checked_size(node); !size.ok()) {
      step.legacy_log("ignoring the description of node " + id.to_string() + ": " +
                      size.error().message);
      continue;
    }
    if (!registration_limiter_.allow(step.now, id)) {
      held_until_ = earlier(held_until_, registration_limiter_.next_allowed(id));
      held_registrations_[id] = std::move(registration);
      continue;
    }
    draft.put(std::move(node));
    defer_reply(RegistrationDone{id, std::move(registration)}, {object(id)});
  }
}

// A manager that leaves voluntarily also leaves the quorum. A worker is only down.
void Leader::process_departures(state::Draft& draft) {
  for (const NodeId id : std::exchange(departures_, {})) {
    const auto known = draft.node(id);
    if (!known || known->spec.role == NodeRole::kWorker) continue;
    Node node = *known;
    node.spec.role = NodeRole::kWorker;
    draft.put(std::move(node));
    defer_reply(DepartureDone{id}, {object(id)});
  }
}

// This fails while Raft still counts the node as a member. The next batch tries again.
void Leader::remove_never_started(Step& step, state::Draft& draft) {
  size_t state_bytes = replica_.state_bytes();
  for (const NodeId id : never_started_) {
    const orchestrator::CommandContext context{liveness_.states(), step.wall, step.prng,
                                               state_bytes};
    static_cast<void>(
        orchestrator::execute(orchestrator::RemoveNode{id, true}, draft, context).ok());
  }
}

void Leader::process_tickets(Step& step, state::Draft& draft) {
  for (Ticket& ticket : std::exchange(signed_, {})) {
    if (auto* join = std::get_if<JoinTicket>(&ticket)) {
      if (state::is_full<Node>(draft)) {
        reply_to_join(step, *join, "the cluster has reached its maximum number of nodes");
        continue;
      }
      const NodeId id = join->node.id;
      draft.put(join->node);
      defer_reply(std::move(*join), {object(id)});
      continue;
    }
    CertificateTicket& renewal = std::get<CertificateTicket>(ticket);
    const auto known = draft.node(renewal.node);
    if (!known) continue;
    if (known->certificate_role != renewal.role) {
      Node node = *known;
      node.certificate_role = renewal.role;
      draft.put(std::move(node));
    }
    const NodeId id = renewal.node;
    defer_reply(std::move(renewal), {object(id)});
  }
}

void Leader::process_seen_roles(state::Draft& draft) {
  for (const auto& [id, role] : std::exchange(seen_roles_, {})) {
    const auto known = draft.node(id);
    if (!known || known->spec.role != role || known->certificate_role == role) continue;
    Node node = *known;
    node.certificate_role = role;
    draft.put(std::move(node));
  }
}

void Leader::process_commands(Step& step, state::Draft& draft) {
  size_t bytes = 0;
  size_t state_bytes = replica_.state_bytes();
  // Always take the first command, then all others that fit, so that a small one does not wait for
  // all the large ones before it.
  size_t count = 0;
  for (auto next = commands_.begin(); next != commands_.end() && count < kMaxCommandsPerBatch;) {
    if (count > 0 && bytes + next->bytes > kMaxCommandBytesPerBatch) {
      ++next;
      continue;
    }
    ++count;
    bytes += next->bytes;
    command_bytes_ -= next->bytes;
    QueuedCommand command = std::move(*next);
    next = commands_.erase(next);
    process_command(step, draft, state_bytes, command);
  }
}

// Runs after the commands: if one of them removes a node, that node still knows the keys.
void Leader::process_gossip_keys(Step& step, state::Draft& draft) {
  const auto before = replica_.tables().cluster();
  const auto drafted = draft.cluster();
  const bool removal = drafted != before && drafted->removed_nodes != before->removed_nodes &&
                       !ES_PLANTED(removed_key_kept);
  if (!removal && step.now < gossip_keys_.next_deadline()) return;
  Cluster cluster = *drafted;
  const bool is_newly_exposed = removal && !std::exchange(cluster.gossip_keys_compromised, true);
  if (removal) gossip_keys_.removed(step.now, cluster);
  if (gossip_keys_.advance(step, cluster) || is_newly_exposed) draft.put(std::move(cluster));
}

void Leader::process_command(Step& step, state::Draft& draft, size_t& state_bytes,
                             const QueuedCommand& command) {
  CommandReply reply;
  reply.request = command.request.request;
  std::optional<Error> error = quorum_error(step.now, draft, command.request.command);
  if (!error) {
    const orchestrator::CommandContext context{liveness_.states(), step.wall, step.prng,
                                               state_bytes};
    auto outcome = orchestrator::execute(command.request.command, draft, context);
    if (outcome.ok())
      reply.result = std::move(outcome).value();
    else
      error = std::move(outcome).error();
  }
  if (error) {
    reply.error_code = static_cast<uint8_t>(error->code) + 1;
    reply.error_message = std::move(error->message);
    return defer_reply(CommandDone{command.from, std::move(reply)});
  }
  std::vector<state::ObjectId> objects =
      objects_of(command.request.command, reply.result.id, draft);
  defer_reply(CommandDone{command.from, std::move(reply)}, std::move(objects));
}

}  // namespace es::node
