// Finishes the work of a batch when its parts are applied or refused.

#include <utility>

#include "core/base/planted_bug.h"
#include "core/node/leader/leader.h"

namespace es::node {

namespace {

const Error kDependsOnRefused{
    Errc::kUnavailable, "An earlier change was rejected, so this one was not made. Try again."};

}  // namespace

void Leader::finish_parts(Step& step) {
  if (!batch_ || !batch_->take_progress()) return;
  std::vector<PendingReply> open;
  for (PendingReply& pending : std::exchange(pending_replies_, {})) {
    const std::optional<Status> outcome = batch_->outcome(pending.objects);
    if (!outcome) {
      open.push_back(std::move(pending));
      continue;
    }
    std::visit([&](auto& done) { finish(step, done, *outcome); }, pending.what);
  }
  pending_replies_ = std::move(open);
  if (!batch_->is_finished()) return;
  ES_ASSERT(pending_replies_.empty());
  batch_.reset();
}

void Leader::finish(Step& step, CommandDone& done, const Status& outcome) {
  const bool failed = done.reply.error_code != 0;
  if (!outcome.ok())
    return step.send(done.to, {},
                     refusal_of(done.reply.request, failed ? kDependsOnRefused : outcome.error()));
  done.reply.applied_index = replica_.applied_index();
  step.send(done.to, {}, std::move(done.reply));
}

void Leader::finish(Step& step, ReportDone& done, const Status& outcome) {
  if (outcome.ok() || ES_PLANTED(report_acknowledged_unwritten)) {
    step.send(done.from, {}, wire::StatusAck{done.report.session, done.report.sequence});
  } else {
    queue_report(done.from, std::move(done.report));
  }
}

// Keeps the report until it is in the log, because an agent reports everything only once per
// session. Later reports about a task replace earlier ones.
void Leader::queue_report(NodeId from, Report&& report) {
  if (!dispatcher_.is_current(from, report.session)) return;
  Report& kept = reports_[from];
  if (kept.session != report.session) kept = {report.session, 0, {}};
  const bool newer = report.sequence > kept.sequence;
  for (auto& [task, status] : report.seen) {
    if (newer)
      kept.seen.insert_or_assign(task, std::move(status));
    else
      kept.seen.try_emplace(task, std::move(status));
  }
  kept.sequence = std::max(kept.sequence, report.sequence);
}

void Leader::finish(Step&, RegistrationDone& done, const Status& outcome) {
  if (!outcome.ok()) registrations_.try_emplace(done.from, std::move(done.registration));
}

void Leader::finish(Step&, DepartureDone& done, const Status& outcome) {
  if (!outcome.ok()) departures_.insert(done.from);
}

// The board asks again by itself, so nothing is kept.
void Leader::finish(Step& step, JoinTicket& done, const Status& outcome) {
  reply_to_join(step, done, outcome.ok() ? std::string() : outcome.error().message);
}

void Leader::finish(Step& step, CertificateTicket& done, const Status& outcome) {
  if (outcome.ok())
    step.send(done.node, {},
              wire::CertificateReply{done.role, done.certificate, done.ca_certificates});
  else
    signed_.push_back(std::move(done));
}

// Only a quorum can confirm that a node is not a member, because these tables may be older than the
// node.
void Leader::finish(Step& step, UnknownNode& done, const Status& outcome) {
  if (outcome.ok() && !replica_.tables().node(done.node)) step.send(done.node, {}, Removed{});
}

}  // namespace es::node
