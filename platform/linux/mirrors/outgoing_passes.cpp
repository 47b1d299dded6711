#include "platform/linux/mirrors/outgoing_passes.h"

#include "platform/linux/mirrors/covered_volumes.h"
#include "platform/linux/mirrors/damage.h"
#include "platform/linux/mirrors/frozen_tasks.h"
#include "platform/linux/mirrors/mirror_changes.h"
#include "platform/linux/mirrors/pass_sender.h"
#include "platform/linux/os/process.h"

namespace es::mirrors {

namespace {

// Nothing says that a mirror has ended. Without the index, both nodes read the whole volume.
constexpr Duration kIndexTtl = hours(25);
// Between the rounds of a move that waits for its tasks to stop. A round that is running delays the
// last one, so this is longer than tasks usually take.
constexpr Duration kWaitingRoundInterval = seconds(20);
// An export may miss the pass that it has asked for, so those that follow soon have the index, too.
constexpr Duration kExportStartTimeout = seconds(20);

}  // namespace

// While it runs, only the job uses `index` and `sent`.
struct OutgoingPasses::Pass {
  ports::MirrorPass request;
  TreeIndex index;
  SentPass sent;
  PassFindings findings;
  os::Cancellation cancellation;
  std::atomic<bool> is_finishing = false;
  Instant started_at;
  Instant sends_index_until;
  Instant ended_at = kNever;
};

// The writers of a volume that moves.
class OutgoingPasses::StoppingTasks final : public Writers {
 public:
  StoppingTasks(const Pass& pass, std::function<void()> caught_up)
      : pass_(pass), caught_up_(std::move(caught_up)) {}

  Duration pause_limit() const override { return kNoPauseLimit; }
  Result<std::optional<Instant>> pause() override {
    if (caught_up_) std::exchange(caught_up_, nullptr)();
    for (const Instant end = os::steady_now() + kWaitingRoundInterval; !pass_.is_finishing;) {
      if (os::steady_now() >= end) return std::optional<Instant>();
      ES_CHECK(pass_.cancellation.sleep(milliseconds(5)));
    }
    return std::optional(kNever);
  }
  Status resume() override { return {}; }

 private:
  const Pass& pass_;
  std::function<void()> caught_up_;
};

OutgoingPasses::OutgoingPasses(const MirrorPorts& ports, ports::Mirrors::Listener* const& listener)
    : ports_(ports),
      listener_(listener),
      expiry_timer_(ports.loop, [this] { drop_unused_indexes(); }),
      jobs_(ports.volumes.post(), ports::kMaxPasses) {
  // Containers get their volumes through the same queue, so none changes a directory before this.
  const auto scan = [this](const loop::Job& job) {
    return ports_.volumes.inspect([&](const volumes::VolumeStore& store) {
      for (const Volume& one : store.list().value_or({})) {
        if (!one.set_aside && volumes::read_stamp(store.directory_of(one.name)) > 0)
          at_boot_[one.name] = scan_directories(store.data_path(one.name), job.cancellation());
      }
      return Status();
    });
  };
  jobs_.start(scan, [](const Status&) {});
}

OutgoingPasses::~OutgoingPasses() {
  for (const auto& [mirror, pass] : passes_) pass->cancellation.cancel();
}

void OutgoingPasses::start(const ports::MirrorPass& request) {
  Group group;
  for (ports::MirrorPass& member : members_of(request)) {
    const auto& pass = group.emplace_back(std::make_shared<Pass>());
    pass->started_at = os::steady_now();
    const auto previous = std::exchange(passes_[member.mirror], pass);
    if (previous) {
      ES_ASSERT(previous->ended_at != kNever);
      pass->index = std::move(previous->index);
      pass->findings = std::move(previous->findings);
      pass->sends_index_until = previous->sends_index_until;
    }
    if (member.request != (previous ? previous->request.request : 0))
      pass->sends_index_until = pass->started_at + kExportStartTimeout;
    pass->request = std::move(member);
  }
  const auto done = [this, group](Status status) {
    for (const auto& pass : group) end(*pass, status);
    drop_unused_indexes();
    ports_.volumes.refresh_stamp(group.front()->request.volume);
    // If its disk is gone, the node must know before the mirror becomes too old for a failover.
    if (!status.ok()) ports_.volumes.poll_disk();
    if (!status.ok() && status.error().code == Errc::kIo)
      status = Error{Errc::kIo, "on the owner's disk: " + status.error().message,
                     Reason::kMirrorIsSound};
    if (listener_ != nullptr) listener_->pass_ended(group.front()->request.mirror, status);
  };
  jobs_.start([this, group](const loop::Job& job) { return run(job, group); }, done);
}

void OutgoingPasses::finish(VolumeMirrorId mirror) {
  if (const auto pass = passes_.find(mirror); pass != passes_.end())
    pass->second->is_finishing = true;
}

void OutgoingPasses::cancel(VolumeMirrorId mirror) {
  if (const auto pass = passes_.find(mirror); pass != passes_.end())
    pass->second->cancellation.cancel();
}

Result<Origin> OutgoingPasses::origin_of(const ports::MirrorPass& request) const {
  Origin found;
  ES_CHECK(ports_.volumes.inspect([&](const volumes::VolumeStore& store) -> Status {
    ES_TRY(found, find_origin(store, request.volume));
    return {};
  }));
  if (found.volume.created_at != request.created_at || found.volume.set_aside)
    return conflict("the volume on this node was abandoned, or created again");
  found.node = ports_.self;
  return found;
}

Status OutgoingPasses::run(const loop::Job& job, const Group& group) {
  const bool sends_index = std::ranges::any_of(
      group, [](const auto& member) { return member->started_at < member->sends_index_until; });
  std::vector<PassSource> sources;
  std::vector<std::string> names;
  for (const auto& one : group) {
    const ports::MirrorPass& member = one->request;
    ES_CHECK(origin_of(member));
    ES_CHECK(check_not_covered(job, ports_.freezer.weak(), member.volume,
                               ports_.volumes.data_path(member.volume)));
    names.push_back(member.volume);
    sources.push_back({ports_.volumes.data_path(member.volume),
                       [this, &member] { return origin_of(member); },
                       one->index,
                       kSettlingDelay,
                       member.comparison_time,
                       member.comparison,
                       member.mirror,
                       ports_.volumes.directory_of(member.volume),
                       {},
                       sends_index,
                       !member.move.empty()});
    ES_CHECK(ports_.volumes.inspect([&](const volumes::VolumeStore&) {
      if (one->index.stamp != 0) at_boot_.erase(member.volume);
      if (at_boot_.contains(member.volume)) sources.back().at_boot = at_boot_.at(member.volume);
      return Status();
    }));
  }
  Pass& pass = *group.front();
  const ports::MirrorPass& request = pass.request;
  ES_TRY(const os::FileHandle socket,
         job.call<os::FileHandle>([this, request](Done<os::FileHandle> done) {
           ports_.connect(request.to, request.mirror, std::move(done));
         }));
  FrozenTasks frozen(job, ports_.volumes.post(), ports_.freezer.weak(), names,
                     std::max(request.freeze_timeout, milliseconds(1)));
  StoppingTasks stopping(pass, [&] {
    job.post([this, mirror = request.mirror] {
      if (listener_ != nullptr) listener_->pass_caught_up(mirror);
    });
  });
  Writers& writers = request.move.empty() ? static_cast<Writers&>(frozen) : stopping;
  ES_TRY(const std::vector<SentPass> sent,
         send_pass(socket.get(), sources, writers, pass.cancellation));
  for (size_t i = 0; i < sent.size(); ++i) group[i]->sent = sent[i];
  if (request.move.empty()) return {};
  ES_CHECK(pass.cancellation.check());
  return ports_.volumes.change([&](const volumes::VolumeStore& store) -> Status {
    const CopyTime copied_at = CopyTime::ago(os::steady_now() - pass.sent.copied_at);
    for (const std::string& name : names) ES_CHECK(hand_over(store, name, request.move, copied_at));
    return {};
  });
}

void OutgoingPasses::end(Pass& pass, const Status& status) {
  const ports::MirrorPass request = pass.request;
  pass.ended_at = os::steady_now();
  for (const std::string& reason : std::exchange(pass.index.remarks, {})) {
    ports_.log.warn("cannot follow the changes of a volume as usual",
                    {{"volume", request.volume}, {"reason", reason}});
  }
  if (status.ok()) {
    ports_.log.debug("pass sent", {{"volume", request.volume},
                                   {"node", request.to},
                                   {"sent_bytes", pass.sent.sent_bytes},
                                   {"took", pass.ended_at - pass.started_at}});
    pass.findings.full_read_reason = pass.sent.full_read_reason;
    if (pass.sent.difference) {
      pass.findings.comparison = request.comparison;
      pass.findings.difference = *pass.sent.difference;
      pass.findings.is_of_owner = pass.sent.is_of_owner;
    }
    if (!pass.sent.difference.value_or("").empty()) {
      ports_.log.error("a comparison of a volume with its mirror has found a fault",
                       {{"volume", request.volume}, {"difference", *pass.sent.difference}});
    }
    if (listener_ != nullptr) listener_->pass_found(request.mirror, pass.findings);
  }
  if (pass.index.generation.empty() || (status.ok() && !request.move.empty())) pass.index = {};
}

void OutgoingPasses::drop_unused_indexes() {
  std::erase_if(passes_, [&](const auto& one) {
    const Pass& pass = *one.second;
    return pass.ended_at != kNever &&
           (pass.index.generation.empty() || os::steady_now() - pass.ended_at >= kIndexTtl);
  });
  if (!passes_.empty()) expiry_timer_.after(kIndexTtl);
  os::release_free_memory();
}

}  // namespace es::mirrors
