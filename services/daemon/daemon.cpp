#include "services/daemon/daemon.h"
#include "services/daemon/network_address.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "core/base/printable.h"
#include "core/identity/node_validation.h"
#include "platform/linux/board/board.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/cgroup/self_protection.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/dataplane/kernel_support.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/systemd.h"
#include "services/daemon/control.h"
#include "services/version/version.h"

namespace es::daemon {

namespace {

// How many functions other threads can post at once: results of the store and of images. Large,
// because a thread that posts to a full mailbox blocks.
constexpr size_t kMailboxCapacity = 65'536;

// Between attempts to open the store. Must stay below the 60 s by which each attempt extends
// systemd's start timeout.
constexpr Duration kDiskRetryInterval = seconds(5);

// Allocatable = board total - system reserve - edgeswarm's own memory. The reserve is an eighth of
// the total, within these bounds.
constexpr int64_t kOwnMemoryBytes = 16 << 20;
constexpr int64_t kMinSystemReserveBytes = 32 << 20;
constexpr int64_t kMaxSystemReserveBytes = 256 << 20;

int64_t allocatable_memory(int64_t total_bytes) {
  const int64_t reserve =
      std::clamp(total_bytes / 8, kMinSystemReserveBytes, kMaxSystemReserveBytes);
  return std::max<int64_t>(0, total_bytes - reserve - kOwnMemoryBytes);
}

// Does not touch a directory that already has this mode, because its disk may be read-only.
Status make_directory(const std::string& path, mode_t mode) {
  ES_CHECK(os::make_directories(path, mode));
  struct stat found = {};
  if (stat(path.c_str(), &found) == 0 && (found.st_mode & 07777) == mode) return {};
  return chmod(path.c_str(), mode) == 0 ? Status() : os::os_error("cannot set the mode of " + path);
}

// Returns the open lock file. Errors: kConflict if another daemon uses the directory, kIo.
Result<os::FileHandle> lock_directory(const std::string& directory) {
  const std::string path = directory + "/daemon.lock";
  os::FileHandle lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock && errno == EROFS) lock = os::FileHandle(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock) return os::os_error("cannot open " + path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  return Error{Errc::kConflict, "another edgeswarm daemon is using " + directory +
                                    "; give this one its own --data-dir and --run-dir"};
}

std::string machine_name() {
  char name[256] = {};
  if (gethostname(name, sizeof name - 1) != 0) return "localhost";
  // The kernel accepts any host name, but a cluster does not.
  return identity::check_hostname(name).ok() ? name : "board";
}

}  // namespace

Daemon::Daemon(loop::Loop& loop, config::Settings options, std::string_view shim, Logger logger)
    : loop_(loop),
      log_(std::move(logger)),
      options_(std::move(options)),
      listen_(options_.listen),
      shim_(shim) {}

Daemon::~Daemon() {
  server_.reset();
  container_context_.reset();
  api_.reset();
  control_.reset();
  joiner_.reset();
  join_rollback_.reset();
  member_.reset();
  image_distribution_.reset();
  store_.reset();
  images_.reset();
  runtime_.reset();
  if (version_thread_.joinable()) version_thread_.join();
}

Result<std::unique_ptr<Daemon>> Daemon::start(loop::Loop& loop, config::Settings options,
                                              std::string_view shim, Logger logger) {
  auto daemon =
      std::unique_ptr<Daemon>(new Daemon(loop, std::move(options), shim, std::move(logger)));
  ES_CHECK(daemon->open());
  return daemon;
}

Status Daemon::open() {
  mailbox_ = std::make_unique<loop::Mailbox>(loop_, kMailboxCapacity);
  ES_CHECK(make_directories());
  if (os::exists(options_.leave_marker_path())) ES_CHECK(erase_membership());
  describe();
  ES_CHECK(identity::check_description(description_));
  ES_CHECK(open_images());
  if (vault_.is_locked()) {
    membership_state_ = MembershipState::kLocked;
    log("this manager is locked; run `edgeswarm unlock`");
  } else {
    ES_CHECK(open_membership());
  }
  query_runtime_version();
  return open_api();
}

Status Daemon::open_images() {
  images::LocalImagesOptions image_options;
  image_options.dir = options_.data_dir + "/images";
  image_options.node = board_.platform;
  image_options.post = poster();
  ES_TRY(images_, images::LocalImages::open(std::move(image_options)));
  for (const std::string& warning : images_->warnings()) warn(warning);
  distribution::ClusterLink& link = *this;
  image_distribution_ = std::make_unique<distribution::ImageDistribution>(
      loop_, poster(), link, *images_,
      distribution::DistributionOptions{options_.registries, options_.share_bytes_per_second},
      log_.with_component("images"));
  return {};
}

Status Daemon::send(NodeId to, const driver::Envelope& envelope, const SocketAddress& address) {
  if (!member_) return unavailable("this node is not in a cluster");
  if (to != member_->node().membership().node)
    return member_->driver().send_out_of_band(to, envelope, address);
  mailbox_->post([this, to, envelope] { image_distribution_->exchange().receive(to, envelope); });
  return {};
}

Status Daemon::open_membership() {
  ES_TRY(const ports::Loaded loaded, load_store());
  if (loaded.lost) {
    warn(
        "the data disk has corrupt log entries, up to entry " + std::to_string(loaded.lost->index) +
        " (the damaged data is in " + options_.store_dir() +
        "/rot); this manager does not vote until the other managers have sent these entries again");
  }
  return resume(loaded);
}

// Continues with the data on disk and the existing containers: after a start of the daemon, after a
// forced new cluster, and after the end of a membership. This needs a new runtime object, because
// only a new one looks for existing containers.
Status Daemon::resume(const ports::Loaded& loaded) {
  ES_CHECK(open_runtime());
  std::vector<ports::AdoptedContainer> containers;
  ES_TRY(containers, runtime_->adopt());
  std::set<TaskId> kept;
  for (const ports::AdoptedContainer& one : containers) {
    if (std::holds_alternative<ports::ContainerStarted>(one.last)) kept.insert(one.task);
  }
  images_->keep_tasks(kept);

  auto identity = vault_.load_identity();
  ES_TRY(const auto membership, node::LocalNode::membership_on(loaded));
  if (identity.ok() && membership) {
    ES_CHECK(begin_membership(std::move(identity).value(), loaded, containers));
  } else if (membership) {
    return Error{
        identity.error().code,
        "this node is in a cluster, but its identity cannot be used: " + identity.error().message};
  } else {
    // This node is in no cluster, so remove its networks and containers.
    runtime_->update_network({}, {}, wire::NetworkStateScope::kComplete);
    end_containers(containers);
  }
  return {};
}

Status Daemon::make_directories() {
  ES_CHECK(make_directory(options_.data_dir, 0700));
  ES_CHECK(make_directory(options_.run_dir, 0755));
  // Lock both directories first: the containers in the run directory may belong to another daemon.
  for (const std::string& directory : std::set<std::string>{options_.data_dir, options_.run_dir}) {
    ES_TRY(os::FileHandle lock, lock_directory(directory));
    locks_.push_back(std::move(lock));
  }
  return {};
}

void Daemon::describe() {
  hardware_ = board::make_board();
  board_ = hardware_->host_info();
  read_board();
  description_.hostname = options_.hostname.empty() ? machine_name() : options_.hostname;
  description_.platform = board_.platform;
  description_.engine_version = version::kVersion;
  description_.engine_labels = options_.engine_labels;
  description_.memory_controller = board_.memory_controller;
  description_.cpu_controller = board_.cpu_controller;
  description_.pids_controller = board_.pids_controller;
  describe_networks();
  description_.resources.cpu_nano =
      options_.offered_cpu_nano.value_or(board_.cpu_count * 1'000'000'000);
  description_.resources.memory_bytes =
      options_.offered_memory_bytes.value_or(allocatable_memory(board_.memory_bytes));
  description_.resources.generic = options_.generic_resources;
  // Without any cgroups, the runtime gives a more detailed warning.
  if (!board_.memory_controller && cgroup::detect().layout != cgroup::Layout::kNone)
    warn(board::memory_condition(board_));
}

BoardReadings Daemon::read_board() {
  const BoardReadings readings = hardware_->read();
  const BoardDescription before = std::exchange(description_.board, hardware_->description());
  for (const auto check : board::kHealthConditions) {
    const std::string message = check(description_.board);
    if (!message.empty() && message != check(before)) log(message);
  }
  return readings;
}

void Daemon::describe_networks() {
  const dataplane::NetworkSupport support = dataplane::try_networks();
  description_.task_networks = support.tasks.ok();
  description_.overlay_networks = support.overlay.ok();
  description_.ipv6_networks = support.ipv6.ok();
  description_.connected_ranges = connected_ranges();
  description_.own_addresses = own_addresses();
  if (std::string warning = support.warning(); !warning.empty()) warn(std::move(warning));
}

// A kernel without WireGuard or IPv6 is no reason for a warning: most clusters have no such
// networks.
std::string Daemon::use_tunnel_key(crypto::Secret key) {
  auto public_key = dataplane::try_encrypted_networks(key.view());
  if (!public_key.ok()) {
    log("encrypted networks need WireGuard in the kernel, which this node does not have: " +
        public_key.error().message);
    return {};
  }
  runtime_->use_tunnel_key(std::move(key));
  return std::move(public_key).value();
}

// If the board has been in use, waits until its disk is readable and writable. The disk may recover
// by itself, and there may be no one to restart the daemon.
Result<ports::Loaded> Daemon::load_store() {
  for (std::string logged;;) {
    Status opened = open_store();
    auto loaded = opened.ok() ? store_->load() : Result<ports::Loaded>(opened.error());
    if (loaded.ok() || loaded.error().code != Errc::kIo ||
        !store::was_created(options_.store_dir()))
      return loaded;
    if (is_locked()) return loaded;  // a user waits for the result
    if (std::exchange(logged, loaded.error().message) != loaded.error().message) {
      log(logged + "; retrying every " + std::to_string(kDiskRetryInterval.ms() / 1'000) + " s");
    }
    os::notify_systemd("EXTEND_TIMEOUT_USEC=60000000\nSTATUS=" + one_line(logged));
    loop_.run_until(loop_.now() + kDiskRetryInterval, [] { return false; });
  }
}

Status Daemon::open_store() {
  const bool was_made = store::was_created(options_.store_dir());
  // Otherwise, a board that has lost its store would look like one that never joined, and would end
  // its tasks.
  if (!was_made && crypto::NodeIdentity::exists(options_.data_dir)) {
    return corrupt("this node is in a cluster (" + options_.data_dir +
                   "/node.pem), but its store in " + options_.store_dir() +
                   " is gone: restore it, or remove " + options_.data_dir + " and join again");
  }
  ES_TRY(aead_, vault_.data_key(!was_made));
  store::StoreOptions store_options;
  store_options.dir = options_.store_dir();
  store_options.aead = &*aead_;
  store_options.post = poster();
  store_options.log = log_.with_component("store");
  store_options.geometry.alignment_bytes = options_.store_alignment_bytes;
  store_ = std::make_unique<store::SqliteStore>(std::move(store_options));
  return {};
}

Status Daemon::open_runtime() {
  runtime_.reset();
  orphans_.clear();
  runtime::RuntimeOptions runtime_options;
  runtime_options.run_directory = options_.run_dir;
  runtime_options.volumes_directory = options_.data_dir + "/volumes";
  runtime_options.oci_runtime = options_.runtime;
  runtime_options.shim = shim_;
  runtime_options.has_ipv6 = description_.ipv6_networks;
  runtime_options.cpu_count = board_.cpu_count;
  runtime_options.log = log_.with_component("runtime");
  ES_TRY(runtime_, runtime::ContainerRuntime::open(loop_, std::move(runtime_options)));
  for (const std::string& warning : runtime_->warnings()) warn(warning);
  for (const std::string& warning :
       cgroup::protect_daemon(runtime_->cgroups().host(), kOwnMemoryBytes))
    warn(warning);
  runtime_->set_listener([this](TaskId task, ports::ContainerEvent event) {
    if (orphans_.contains(task)) {
      if (std::holds_alternative<ports::ContainerStarted>(event)) return;
      remove_container(task);
      if (orphans_.empty() && membership_state_ == MembershipState::kCleaningUp) finish_leave();
    } else if (member_ && !member_->node().has_left()) {
      member_->driver().container_event(task, std::move(event));
    }
    // Between two memberships, the event is dropped. resume() reads from the disk how the container
    // ended, which may be the only record of a job.
  });
  return {};
}

// Runs the program on a thread of its own: with a slow SD card, this takes longer than the loop may
// block.
void Daemon::query_runtime_version() {
  version_thread_ = std::thread([this, post = poster(), path = options_.runtime] {
    const auto engine = runtime::find_oci_runtime(path);
    const std::string version = engine.ok() ? runtime::query_version(*engine) : std::string();
    post([this, version] { runtime_version_ = version; });
  });
}

std::string Daemon::runtime_name() const {
  if (!runtime_) return {};
  return std::string(runtime_->oci_runtime_name()) + (runtime_version_.empty() ? "" : " ") +
         runtime_version_;
}

Status Daemon::open_api() {
  control_ = std::make_unique<Control>(*this);
  container_context_ = std::make_unique<container_api::Context>(poster(), images_->store(),
                                                                [this] { return runtime_.get(); });
  api_ = std::make_unique<api::DockerApi>(*control_, container_api::routes());
  http::ServerOptions server_options;
  server_options.path = config::socket_in(options_.run_dir);
  server_options.common_headers = api::DockerApi::common_headers(*control_);
  ES_TRY(server_, http::Server::open(loop_, std::move(server_options), *api_));
  log("API listening on " + config::socket_in(options_.run_dir));
  return {};
}

const api::ClusterControl& Daemon::control() const { return *control_; }

void Daemon::stop(std::function<void()> done) {
  kill_orphans();  // the daemon cannot wait for the end of their grace period
  server_->close();
  stop_timer_ = std::make_unique<loop::Timer>(loop_, [this, done = std::move(done)] {
    if (server_->is_closed())
      done();
    else
      stop_timer_->after(milliseconds(5));
  });
  stop_timer_->after(milliseconds(0));
}

std::function<void(std::function<void()>)> Daemon::poster() {
  return [this](std::function<void()> work) { mailbox_->post(std::move(work)); };
}

// Lines can contain names and messages from other nodes, so one_line() removes control characters.
void Daemon::log(const std::string& line) const {
  std::fprintf(stderr, "edgeswarm: %s\n", one_line(line).c_str());
}

// The runtime repeats its warnings each time it is opened.
void Daemon::warn(std::string message) {
  log(message);
  if (std::find(warnings_.begin(), warnings_.end(), message) == warnings_.end())
    warnings_.push_back(std::move(message));
}

}  // namespace es::daemon
