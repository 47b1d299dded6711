#include "services/daemon/daemon.h"

#include <utility>

#include "core/identity/node_validation.h"
#include "platform/linux/board/board.h"
#include "services/daemon/upgrade/successor.h"

namespace es::daemon {

namespace {

// How many functions other threads can post at once: results of the store and of images. Large,
// because a thread that posts to a full mailbox blocks.
constexpr size_t kMailboxCapacity = 65'536;
// Must leave time to stop within the 5 s that the process has.
constexpr Duration kDisarmTimeout = seconds(3);
constexpr Duration kDisarmPollInterval = milliseconds(20);

}  // namespace

Daemon::Daemon(loop::Loop& loop, config::Settings settings, const Logger& log)
    : settings_(std::move(settings)),
      mailbox_(loop, kMailboxCapacity),
      post_([this](std::function<void()> work) { mailbox_.post(std::move(work)); }),
      data_(settings_, post_, log.with_component("store")),
      member_(loop),
      link_(member_, [this](NodeId self, const driver::Envelope& envelope) {
        post_([this, self, envelope] { image_distribution_->exchange().receive(self, envelope); });
      }) {}

Status Daemon::start(loop::Loop& loop, const Process& process, const Logger& log) {
  ES_CHECK(data_.acquire());
  host_.emplace(settings_, board::make_board(), dataplane::try_networks(), post_,
                log.with_component("host"));
  ES_CHECK(identity::check_description(host_->description()));
  images::LocalImagesOptions image_options;
  image_options.dir = settings_.data_dir + "/images";
  image_options.node = host_->info().platform;
  image_options.post = post_;
  image_options.log = log.with_component("images");
  ES_TRY(images_, images::LocalImages::open(std::move(image_options)));
  for (const std::string& warning : images_->warnings()) host_->warn(warning);
  image_distribution_.emplace(
      loop, post_, link_, *images_,
      distribution::DistributionOptions{settings_.registries, settings_.share_bytes_per_second},
      log.with_component("images"));
  containers_.emplace(loop, settings_, process.shim, *host_, *images_, member_,
                      log.with_component("runtime"));
  upgrader_.emplace(Upgrader::Ports{loop, settings_, post_, *host_, member_, data_.vault(), log,
                                    process.restart});
  time_.emplace(loop, post_, settings_, member_, log.with_component("time"));
  resources_.emplace(Resources{loop, settings_, post_, log, data_, *host_, member_, *images_,
                               *image_distribution_, *containers_, *upgrader_, *time_});
  manager_jobs_.emplace(*resources_);
  return open_services(process.unlock_key);
}

Status Daemon::open_services(std::string_view unlock_key) {
  loop::Loop& loop = resources_->loop;
  const Logger& log = resources_->log;
  membership_.emplace(
      loop, member_,
      [this](membership::Step step, const RequestOptions& options) { steps_->run(step, options); },
      log);
  steps_.emplace(*resources_,
                 [this](const membership::Input& input) { membership_->handle(input); });
  // The loop runs only after the API is open.
  containers_->set_api_listener(
      [this](const auto& listener, ApiAccess access) { api_->accept_from_task(listener, access); });
  ES_CHECK(membership_->start(data_.has_leave_marker(), data_.vault().is_locked()));
  if (data_.vault().is_locked() && !unlock_key.empty()) {
    membership_->unlock(std::string(unlock_key), [log](const Status& unlocked) {
      if (!unlocked.ok())
        log.error("cannot unlock after an upgrade", {{"error", unlocked.error()}});
    });
  }
  if (membership_->status().state == api::SwarmState::kLocked) containers_->serve_while_locked();
  host_->query_runtime_version(settings_.runtime);
  api_.emplace(*resources_, *membership_);
  ES_CHECK(api_->open());
  background_.watchdog.emplace(loop, member_, *membership_, log.with_component("watchdog"));
  background_.status_led.emplace(*resources_);
  background_.network_keeper.emplace(loop, post_, log.with_component("host"));
  background_.enrollment.emplace(loop, settings_, member_, *membership_,
                                 log.with_component("enrollment"));
  background_.image_converter.emplace(
      loop, post_, images_->store(), [this] { return may_return_to_first_level(); },
      log.with_component("images"));
  return {};
}

// A locked manager does not know the level of its cluster.
bool Daemon::may_return_to_first_level() const {
  if (trial_feature_level()) return true;
  if (const Member* const member = member_.get())
    return member->node().membership().feature_level <= kMinFeatureLevel;
  return membership_->status().state != api::SwarmState::kInactive;
}

void Daemon::stop(std::function<void()> done) {
  containers_->kill_orphans(nullptr);  // the daemon cannot wait for the end of their grace period
  Member* const member = member_.get();
  if (member == nullptr || !member->node().fencing().is_armed() || member->is_shutting_down() ||
      member->node().fence_reason())
    return api_->close(std::move(done));
  member->driver().handle(node::DaemonStopping{});
  const Instant deadline = resources_->loop.now() + kDisarmTimeout;
  disarm_timer_.emplace(resources_->loop, [this, deadline, done = std::move(done)] {
    const bool is_armed = member_.get() != nullptr && member_.get()->node().fencing().is_armed();
    if (is_armed && resources_->loop.now() < deadline)
      return disarm_timer_->after(kDisarmPollInterval);
    if (is_armed)
      resources_->log.warn(
          "no leader has disarmed a failover; its tasks end unless this daemon is back soon",
          {{"lease", kLeaseDuration}});
    api_->close(done);
  });
  disarm_timer_->after({});
}

}  // namespace es::daemon
