#include "platform/linux/mirrors/outgoing_passes.h"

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
  Instant ended_at = kNever;
  size_t index_bytes = 0;  // after its end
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
      jobs_(ports.volumes.post(), ports::kMaxPasses) {}

OutgoingPasses::~OutgoingPasses() {
  for (const auto& [mirror, pass] : passes_) pass->cancellation.cancel();
}

void OutgoingPasses::start(const ports::MirrorPass& request) {
  const auto pass = std::make_shared<Pass>();
  pass->request = request;
  pass->started_at = os::steady_now();
  if (const auto previous = std::exchange(passes_[request.mirror], pass)) {
    ES_ASSERT(previous->ended_at != kNever);
    pass->index = std::move(previous->index);
    pass->findings = std::move(previous->findings);
  }
  jobs_.start([this, pass](const loop::Job& job) { return run(job, *pass); },
              [this, pass](const Status& status) { end(*pass, status); });
}

void OutgoingPasses::finish(VolumeMirrorId mirror) {
  if (const auto pass = passes_.find(mirror); pass != passes_.end())
    pass->second->is_finishing = true;
}

void OutgoingPasses::cancel(VolumeMirrorId mirror) {
  if (const auto pass = passes_.find(mirror); pass != passes_.end())
    pass->second->cancellation.cancel();
}

Status OutgoingPasses::run(const loop::Job& job, Pass& pass) {
  const ports::MirrorPass& request = pass.request;
  const auto origin = [&]() -> Result<Origin> {
    Origin found;
    ES_CHECK(ports_.volumes.inspect([&](const volumes::VolumeStore& store) -> Status {
      ES_TRY(found, find_origin(store, request.volume));
      return {};
    }));
    if (found.volume.created_at != request.created_at ||
        found.volume.labels.contains(kReleasedLabel))
      return Error{Errc::kConflict, "the volume on this node was released, or created again"};
    found.node = ports_.self;
    return found;
  };
  ES_CHECK(origin());
  ES_TRY(const os::FileHandle socket,
         job.call<os::FileHandle>([this, request](Done<os::FileHandle> done) {
           ports_.connect(request.to, request.mirror, std::move(done));
         }));
  FrozenTasks frozen(job, ports_.volumes.post(), ports_.freezer.weak(), request.volume,
                     std::max(request.freeze_timeout, milliseconds(1)));
  StoppingTasks stopping(pass, [&] {
    job.post([this, mirror = request.mirror] {
      if (listener_ != nullptr) listener_->pass_caught_up(mirror);
    });
  });
  Writers& writers = request.move.empty() ? static_cast<Writers&>(frozen) : stopping;
  ES_TRY(pass.sent,
         send_pass(socket.get(),
                   {ports_.volumes.data_path(request.volume), origin, writers, pass.index,
                    kSettlingDelay, request.comparison_time, request.comparison},
                   pass.cancellation));
  if (request.move.empty()) return {};
  ES_CHECK(pass.cancellation.check());
  return ports_.volumes.change([&](const volumes::VolumeStore& store) {
    return hand_over(store, request.volume, request.move,
                     CopyTime::ago(os::steady_now() - pass.sent.copied_at));
  });
}

void OutgoingPasses::end(Pass& pass, const Status& status) {
  const ports::MirrorPass request = pass.request;
  pass.ended_at = os::steady_now();
  if (status.ok()) {
    ports_.log.debug("pass sent", {{"volume", request.volume},
                                   {"node", request.to},
                                   {"sent_bytes", pass.sent.sent_bytes},
                                   {"took", pass.ended_at - pass.started_at}});
    pass.findings.full_read_reason = pass.sent.full_read_reason;
    if (pass.sent.difference) {
      pass.findings.comparison = request.comparison;
      pass.findings.difference = *pass.sent.difference;
    }
    if (!pass.sent.difference.value_or("").empty()) {
      ports_.log.error("a mirror differed from its volume, and was repaired",
                       {{"volume", request.volume}, {"difference", *pass.sent.difference}});
    }
    if (listener_ != nullptr) listener_->pass_found(request.mirror, pass.findings);
  }
  // If its disk is gone, the node must know before the mirror becomes too old for a failover.
  if (!status.ok()) ports_.volumes.poll_disk();
  if (pass.index.generation.empty() || (status.ok() && !request.move.empty())) pass.index = {};
  pass.index_bytes = IndexBudget(pass.index.entries).bytes();
  drop_unused_indexes();
  if (listener_ != nullptr) listener_->pass_ended(request.mirror, status);
}

// All indexes together get the memory that a single one may have.
void OutgoingPasses::drop_unused_indexes() {
  IndexBudget budget;
  std::erase_if(passes_, [&](const auto& one) {
    const Pass& pass = *one.second;
    if (pass.ended_at == kNever) return false;
    if (pass.index_bytes == 0 || os::steady_now() - pass.ended_at >= kIndexTtl) return true;
    if (budget.take(pass.index_bytes).ok()) return false;
    budget.give_back(pass.index_bytes);
    return true;
  });
  if (!passes_.empty()) expiry_timer_.after(kIndexTtl);
  os::release_free_memory();
}

}  // namespace es::mirrors
