#include "services/daemon/upgrade/upgrade_sender.h"

#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/transfer.h"

namespace es::daemon {

namespace {

// Longer than a node's report usually needs to reach the tables, which ends the assignment.
constexpr Duration kOrderRetryInterval = seconds(3);

}  // namespace

UpgradeSender::UpgradeSender(const Resources& resources)
    : node_(resources),
      watch_(node_.member.watch([this](const api::Notification&) { on_change(); })) {
  timer_.after({});
}

state::Ref<Cluster> UpgradeSender::assignment() const {
  const auto cluster = node_.member.cluster_row();
  if (!cluster || cluster->upgrade.source != node_.member.get()->node().membership().node)
    return nullptr;
  return cluster;
}

// The leader withdraws a turn when the restart would cost the quorum. Over a slow link, that can be
// minutes after the transfer has begun.
void UpgradeSender::on_change() {
  if (assignment()) {
    if (transfer_ == 0 && !timer_.armed()) timer_.after({});
  } else if (transfer_ != 0) {
    jobs_.cancel(transfer_);
    end({});
  }
}

void UpgradeSender::check() {
  if (!assignment()) return;
  transfer_ = jobs_.start([this](const loop::Job& job) { return send(job); },
                          [this](const Status& sent) { end(sent); });
}

Status UpgradeSender::send(const loop::Job& job) {
  // After a start, the tables pass through old states, whose orders must not be sent again.
  ES_CHECK(job.call<void>([this](Done<void> done) { node_.member.barrier(std::move(done)); }));
  using Assignment = state::Ref<Cluster>;
  ES_TRY(const Assignment cluster,
         job.call<Assignment>([this](const Done<Assignment>& done) { done(assignment()); }));
  if (!cluster) return {};
  const Upgrade& upgrade = cluster->upgrade;
  ES_TRY(const os::FileHandle socket, api::dial(job, node_.member, upgrade.node, upgrade.order));
  const upgrade::Transfer transfer(socket, job.cancellation());
  if (upgrade.order.is_rollback) return transfer.await_outcome();
  ES_TRY(const auto file,
         bundle::BundleFile::open(upgrade::ProgramFiles(node_.settings.data_dir).bundle_path()));
  return transfer.send(file);
}

void UpgradeSender::end(const Status& sent) {
  if (!sent.ok()) node_.log.warn("cannot send an upgrade; retrying", {{"error", sent.error()}});
  transfer_ = 0;
  timer_.after(kOrderRetryInterval);
}

}  // namespace es::daemon
