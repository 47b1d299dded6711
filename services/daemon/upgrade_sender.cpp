#include "services/daemon/upgrade_sender.h"

#include <sys/socket.h>

#include "platform/linux/os/os_error.h"
#include "services/bundle/program_files.h"
#include "services/bundle/transfer.h"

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
  const state::Tables* const tables = node_.member.tables();
  const auto cluster = tables == nullptr ? nullptr : tables->cluster();
  if (!cluster || cluster->upgrade.source != node_.member.get()->node().membership().node)
    return nullptr;
  return cluster;
}

// The leader withdraws a turn when the restart would cost the quorum. Over a slow link, that can be
// minutes after the transfer has begun.
void UpgradeSender::on_change() {
  if (assignment()) {
    if (!is_sending_ && !timer_.armed()) timer_.after({});
  } else if (transfer_ != 0) {
    jobs_.cancel(transfer_);
    end({});
  }
}

// After a start, the tables pass through old states. Their orders must not be sent again.
void UpgradeSender::check() {
  is_sending_ = assignment() != nullptr;
  if (!is_sending_) return;
  node_.member.barrier(
      [this](const Status& current) { node_.post([this, current] { open(current); }); });
}

void UpgradeSender::open(const Status& current) {
  const auto cluster = assignment();
  if (!current.ok() || !cluster) return end(current);
  wire::StreamTarget target;
  target.upgrade = cluster->upgrade.order;
  node_.member.open_stream(cluster->upgrade.node, target, [this, cluster](const Status& answer) {
    if (answer.ok()) return begin_transfer(cluster->upgrade.order);
    end(answer);
    return os::FileHandle();
  });
}

os::FileHandle UpgradeSender::begin_transfer(const UpgradeOrder& order) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) {
    end(os::os_error("cannot create a socket"));
    return {};
  }
  transfer_ = jobs_.start(
      [socket = std::make_shared<os::FileHandle>(ends[0]), is_rollback = order.is_rollback,
       &settings = node_.settings](const loop::Job& job) -> Status {
        const bundle::Transfer transfer(*socket, job.cancellation());
        if (is_rollback) return transfer.await_outcome();
        ES_TRY(const auto file,
               bundle::BundleFile::open(bundle::ProgramFiles(settings.data_dir).bundle_path()));
        return transfer.send(file);
      },
      [this](const Status& sent) { end(sent); });
  return os::FileHandle(ends[1]);
}

void UpgradeSender::end(const Status& sent) {
  if (!sent.ok()) node_.log.warn("cannot send an upgrade; retrying", {{"error", sent.error()}});
  is_sending_ = false;
  transfer_ = 0;
  timer_.after(kOrderRetryInterval);
}

}  // namespace es::daemon
