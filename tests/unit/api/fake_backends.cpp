#include "tests/unit/api/fake_backends.h"

#include <algorithm>

namespace es::daemon::api {

namespace {

struct FakeLoad : ImageLoad {
  FakeStorage& storage;
  Events events;
  FakeLoad(FakeStorage& in, Events to) : storage(in), events(std::move(to)) {}
  void feed(std::string_view chunk) override { storage.loaded_bytes += chunk; }
  void finish() override {
    storage.system.post([done = events.done, fails = storage.load_fails] {
      if (fails)
        done(corrupt("the archive ends in the middle of a layer"));
      else
        done(std::vector<std::string>{"busybox:latest", "sha256:" + std::string(64, 'b')});
    });
  }
};

}  // namespace

void FakeSystem::deliver() {
  for (size_t count = due_.size(); count > 0; --count) {
    const auto callback = std::move(due_.front());
    due_.pop_front();
    callback();
  }
}

void FakeSystem::fire_timers() {
  const Timers timers = timers_;
  for (const auto& [number, timer] : timers) {
    if (timer.first <= instant()) timer.second();
  }
}

std::unique_ptr<Subscription> FakeSystem::after(Duration delay, std::function<void()> callback) {
  timers_[++last_timer_] = {instant() + delay, std::move(callback)};
  return std::make_unique<Registration<Subscription, Timers>>(timers_, last_timer_);
}

ports::HostInfo FakeHost::board() const {
  ports::HostInfo info;
  info.kernel_release = "6.1.0";
  info.os_name = "Debian GNU/Linux 12 (bookworm)";
  info.platform = {"amd64", "linux", ""};
  info.memory_bytes = int64_t{1} << 30;
  info.cpu_count = 4;
  info.memory_controller = memory_controller;
  return info;
}

DaemonInfo FakeHost::daemon_info() const {
  DaemonInfo info;
  info.version = "0.1.0";
  info.git_commit = "abcdef0";
  info.build_time = "2026-11-20T00:00:00Z";
  info.data_directory = "/var/lib/edgeswarm";
  info.runtime = "crun 1.21";
  if (!memory_controller)
    info.warnings = {"No memory limit support: add cgroup_enable=memory to /boot/cmdline.txt"};
  return info;
}

std::vector<Task> FakeTasks::local_tasks() const {
  std::vector<Task> own;
  for (const auto& task : tables.tasks_of_node(self)) own.push_back(*task);
  return own;
}

std::optional<TaskStatus> FakeTasks::observed_status(TaskId task) const {
  if (just_started) return std::nullopt;
  const auto newer = seen.find(task);
  if (newer != seen.end()) return newer->second;
  const auto known = tables.task(task);
  return known ? std::optional(known->status) : std::nullopt;
}

void FakeMembership::init(InitOptions options, Done<NodeId> done) {
  inits.push_back(std::move(options));
  system.post([this, done] {
    local.state = SwarmState::kActive;
    local.is_manager = true;
    local.node = after_init;
    done(local.node);
  });
}

void FakeMembership::join(JoinOptions options, Done<void> done) {
  const bool is_good = options.token.starts_with("ESWTKN-1-");
  joins.push_back(std::move(options));
  system.post([this, done, is_good] {
    if (!is_good) return done(invalid("invalid join token"));
    local.state = SwarmState::kActive;
    local.is_manager = false;
    local.node = after_join;
    done({});
  });
}

void FakeMembership::leave(bool force, Done<void> done) {
  leaves.push_back(force);
  system.post([this, done] {
    local.state = SwarmState::kInactive;
    local.is_manager = false;
    local.node = {};
    done({});
  });
}

ports::Image busybox_image() {
  ports::Image image;
  image.id = "sha256:" + std::string(64, 'a');
  image.tags = {"busybox:latest"};
  image.layers = {"sha256:" + std::string(64, 'c')};
  image.size_bytes = 2'000'000;
  image.created_at = {1'700'000'000'000'000'000};
  image.platform = {"amd64", "linux", ""};
  image.config.command = {"sh"};
  image.config.env = {"PATH=/bin"};
  return image;
}

std::optional<ports::Image> FakeImages::find(const std::string& reference) const {
  for (const ports::Image& image : images) {
    for (const std::string& tag : image.tags) {
      if (tag == reference || tag == reference + ":latest") return image;
    }
    if (reference.ends_with(image.id) || image.id.starts_with("sha256:" + reference)) return image;
  }
  return std::nullopt;
}

void FakeImages::tag(const std::string& reference, const std::string& name,
                     std::function<void(Status)> done) {
  for (ports::Image& image : images) {
    if (const auto found = find(reference); !found || found->id != image.id) continue;
    // Docker's client sends the full name.
    constexpr std::string_view kHub = "docker.io/library/";
    image.tags.push_back(name.starts_with(kHub) ? name.substr(kHub.size()) : name);
    return done({});
  }
  done(not_found("No such image: " + reference));
}

void FakeImages::remove(const std::string& reference, bool force,
                        std::function<void(Status)> done) {
  if (reference == "used" && !force)
    return done(Error{Errc::kConflict, "image used is in use by a task"});
  const auto found = find(reference);
  for (ports::Image& image : images) {
    if (!found || image.id != found->id) continue;
    std::erase_if(image.tags, [&](const std::string& tag) {
      return tag == reference || tag == reference + ":latest";
    });
  }
  std::erase_if(images, [&](const ports::Image& image) {
    return found && image.id == found->id && image.tags.empty();
  });
  done({});
}

std::unique_ptr<ImageLoad> FakeStorage::load_image(ImageLoad::Events events) {
  pause_load = events.flow;
  return std::make_unique<FakeLoad>(*this, std::move(events));
}

}  // namespace es::daemon::api
