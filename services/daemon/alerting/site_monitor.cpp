#include "services/daemon/alerting/site_monitor.h"

#include <algorithm>

#include "core/alerting/cluster_events.h"
#include "core/alerting/task_failures.h"
#include "core/membership/lifecycle.h"
#include "core/model/problem_kinds.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/api/routes/overview.h"
#include "services/shared/status/problems.h"
#include "services/shared/status/readings.h"

namespace es::daemon {

namespace {

constexpr Duration kShortPollInterval = seconds(5);  // while something changes
// With receivers. An alert is at most this much and kPollTimeout late.
constexpr Duration kAlertPollInterval = seconds(12);
constexpr Duration kIdlePollInterval = minutes(1);
constexpr Duration kPollTimeout = milliseconds(1'400);  // as for `status`
constexpr Duration kMinLeaderlessTime = seconds(3);     // above that of an election

// A failover has its event. The copy that it has left behind is a problem of its own.
bool repeats_an_event(const schema::Overview& overview, const schema::Problem& problem) {
  return problem.kind == "failed-over" &&
         std::ranges::none_of(overview.volumes, [&](const schema::VolumeOverview& volume) {
           return volume.name == problem.name && volume.set_aside;
         });
}

alerting::Observation observation_of(const schema::Overview& overview, Instant now) {
  alerting::Observation observation{now, overview.self.time, {}};
  const std::string viewpoint = overview.stale_s ? "as " + overview.self.name + " sees it, " : "";
  for (const schema::Problem& one : *overview.problems) {
    const problems::Source source = problems::source_of(one.kind);
    const bool is_from_tables = source == problems::kTables || source == problems::kTasks;
    if (repeats_an_event(overview, one) || (overview.stale_s && is_from_tables)) continue;
    const bool is_error = one.severity == schema::Severity::kError;
    observation.problems.push_back(
        {0, is_error ? wire::RecordLevel::kError : wire::RecordLevel::kWarning, one.kind,
         one.object, one.name, viewpoint + one.cause, one.command, one.node});
    observation.problems.back().caused_by = one.caused_by.value_or("");
  }
  observation.has_quorum = !overview.stale_s;
  observation.is_hidden = [&overview](const wire::ProblemRecord& record) {
    return std::ranges::any_of(overview.nodes, [&](const schema::NodeOverview& node) {
      return record.node == node.id && !node.readings;
    });
  };
  return observation;
}

// The history may quote the secrets of any task, which a manager must not keep after its demotion.
void remove_history_of_worker(const Resources& node) {
  const Member* const member = node.member.get();
  if (member == nullptr || member->node().membership().role != NodeRole::kWorker) return;
  if (const Status removed = HistoryFiles(node.settings.data_dir).remove(); !removed.ok())
    node.log.warn("cannot remove the history of problems", {{"error", removed.error()}});
}

}  // namespace

SiteMonitor::SiteMonitor(const Resources& resources, const api::Backends& backends)
    : node_(resources),
      backends_(backends),
      started_at_(os::wall_now()),
      polled_at_(node_.loop.now() - kShortPollInterval),
      subscription_(node_.member.watch(
          [this](const api::Notification& notification) { on_notification(notification); })) {
  node_.member.on_history = [this](NodeId from, const wire::HistorySync& sync) {
    if (Session* const current = session()) current->replica.receive(from, sync);
  };
  poll_at(node_.loop.now());
}

SiteMonitor::Session* SiteMonitor::session() {
  const auto cluster = node_.member.cluster_row();
  if (!cluster)
    session_.reset();
  else if (!session_ || session_->cluster != cluster->id)
    begin_session(cluster->id);
  return session_ ? &*session_ : nullptr;
}

// The time is that of the start, because no board knows when the power went.
void SiteMonitor::begin_session(ClusterId cluster) {
  if (!session_.emplace(node_, cluster).starts.has_started_uncleanly()) return;
  session_->replica.tracker().add_failure({.kind = alerting::kUncleanStartKind,
                                           .object = "node",
                                           .name = backends_.host.description().hostname,
                                           .cause = "it has started after it lost power or crashed",
                                           .command = "edgeswarm doctor",
                                           .began_at = started_at_,
                                           .ended_at = started_at_});
  poll_at(node_.loop.now());
}

void SiteMonitor::add_to_history(wire::ProblemRecord entry) {
  Session* const current = session();
  if (current == nullptr) return;
  current->replica.tracker().add_event(std::move(entry), {}, backends_.system.now());
  poll_at(polled_at_ + kShortPollInterval);
}

void SiteMonitor::poll_at(Instant time) {
  next_poll_at_ = earlier(next_poll_at_, time);
  if (!is_polling_) timer_.at(next_poll_at_);
}

void SiteMonitor::on_notification(const api::Notification& notification) {
  if (std::holds_alternative<api::ContainerNotification>(notification)) return;
  poll_at(polled_at_ + kShortPollInterval);
  const auto* change = std::get_if<state::Event>(&notification);
  const Member* const member = node_.member.get();
  if (change == nullptr || member == nullptr || !member->node().leads()) return;
  if (const auto* task = std::get_if<state::Altered<Task>>(change)) return on_task_change(*task);
  if (!session_ || !*session_->is_live) return;
  auto event = alerting::event_of(
      *change, [this](NodeId id) { return node_.member.liveness(id); },
      [member](NodeId id) { return member->node().has_disk_error(id); });
  if (!event) return;
  session_->replica.tracker().add_event(std::move(*event), node_.member.tables()->cluster()->alerts,
                                        backends_.system.now());
  poll_at(node_.loop.now());
}

// Nodes report their local restarts as soon as there is a leader, which may be before the barrier.
void SiteMonitor::on_task_change(const state::Altered<Task>& change) {
  Session* const current = session();
  if (current == nullptr || (!*current->is_live && change.at < started_at_)) return;
  if (auto failure = alerting::failure_of(change, *node_.member.tables()))
    current->replica.tracker().add_failure(std::move(*failure));
}

void SiteMonitor::poll() {
  next_poll_at_ = kNever;
  Session* const current = session();
  if (current == nullptr) return remove_history_of_worker(node_);
  current->lookup.update(node_.member.tables()->cluster()->alerts);
  const Instant now = node_.loop.now();
  const node::LocalNode& local = node_.member.get()->node();
  if (local.leader() && !*current->is_live)
    node_.member.barrier(
        [is_live = current->is_live](const Status& passed) { *is_live |= passed.ok(); });
  if (local.leader() && !local.leads()) {
    polled_at_ = now;
    return current->replica.publish_news();
  }
  if (!local.leads() && node_.member.time_without_leader() < kMinLeaderlessTime)
    return poll_at(now + milliseconds(500));
  is_polling_ = true;
  polled_at_ = now;
  // The clocks of the others are compared with this reading, so it precedes theirs.
  node_.member.collect_readings(
      false, kPollTimeout,
      [this, now, own = backends_.host.readings(false)](Result<wire::ReadingsByNode> others) {
        is_polling_ = false;
        if (others.ok()) return on_readings(now, own, *others);
        poll_at(now + kShortPollInterval);
      });
}

void SiteMonitor::on_readings(Instant asked_at, const wire::NodeReadings& own,
                              const wire::ReadingsByNode& others) {
  poll_at(asked_at + kIdlePollInterval);
  Session* const current = session();
  if (current == nullptr) return;
  const node::LocalNode& local = node_.member.get()->node();
  const state::Tables& tables = *node_.member.tables();
  const NodeId self = local.membership().node;
  if (!local.leads()) {
    poll_at(asked_at + kShortPollInterval);
    const bool defers = std::ranges::any_of(others, [&](const auto& one) {
      const auto other = tables.node(one.first);
      return one.first < self && other && other->manager && one.second.error.empty();
    });
    if (defers || node_.member.time_without_leader() < kMinLeaderlessTime) return;
  }
  schema::Overview overview = api::cluster_overview(backends_, false);
  if (!local.leads()) overview.stale_s = node_.member.time_without_leader().ms() / 1'000;
  status::Readings readings{{self.to_string(), own}};
  for (const auto& [id, one] : others) readings.emplace(id.to_string(), one);
  status::add_readings(overview, readings);
  status::find_problems(overview);
  const bool is_well = !std::ranges::contains(*overview.problems, schema::Severity::kError,
                                              &schema::Problem::severity);
  if (local.leads() && node_.member.get()->readings().announce(is_well))
    poll_at(asked_at + kShortPollInterval);

  const auto cluster = tables.cluster();
  alerting::ProblemTracker& tracker = current->replica.tracker();
  if (current->starts.take_series() &&
      std::ranges::none_of(tracker.history().records, [&](const auto& one) {
        return one.node == self && problems::source_of(one.kind) == problems::kLiveness;
      }))
    tracker.add_event(
        {0, wire::RecordLevel::kEvent, "unclean-restarts", "node", overview.self.name,
         "it keeps starting again without a shutdown; check its power supply", "edgeswarm doctor"},
        cluster->alerts, overview.self.time);
  tracker.observe(observation_of(overview, asked_at), cluster->alerts);
  current->replica.publish();
  poll_at(tracker.next_deadline(cluster->alerts, asked_at));
  poll_at(current->sender.send_due(cluster->alerts, status::versions_text(overview)));
  if (!cluster->alerts.receivers.empty()) poll_at(asked_at + kAlertPollInterval);
  if (tracker.is_changing()) poll_at(asked_at + kShortPollInterval);
}

const wire::ProblemHistory& SiteMonitor::problem_history() const {
  static const wire::ProblemHistory kEmpty;
  return session_ ? session_->replica.tracker().history() : kEmpty;
}

void SiteMonitor::test_receiver(const AlertReceiver& receiver, Done<void> done) {
  Session* const current = session();
  if (current == nullptr) return done(membership::not_in_swarm());
  current->sender.test(receiver, status::versions_text(api::cluster_overview(backends_, false)),
                       std::move(done));
}

void SiteMonitor::read_history(NodeId node, Done<wire::ReadingsHistory> done) {
  Member* const member = node_.member.get();
  if (member == nullptr) return done(membership::not_in_swarm());
  if (node == member->node().membership().node) return done(member->recorder().history());
  if (node_.member.tables() == nullptr) return done(unavailable("only a manager asks other nodes"));
  member->readings().collect_history(
      node, kPollTimeout, [done = std::move(done)](Result<wire::ReadingsByNode> replies) {
        if (!replies.ok()) return done(replies.error());
        if (replies->empty()) return done(unavailable("the node does not answer"));
        done(replies->begin()->second.history.value_or(wire::ReadingsHistory()));
      });
}

}  // namespace es::daemon
