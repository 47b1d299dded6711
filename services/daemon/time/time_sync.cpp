#include "services/daemon/time/time_sync.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "core/base/text.h"
#include "core/model/job_schedule.h"
#include "platform/linux/mirrors/copy_time.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/real_time_clock.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/member/current_member.h"

namespace es::daemon {

namespace {

// A check costs one stat(2). To ask chronyd costs a process, so that is done at each check only
// for a while after a change: long enough for the first samples, and for a source that steps, too.
constexpr Duration kRoleCheckInterval = seconds(3);
constexpr Duration kChronyPollInterval = minutes(1);
constexpr Duration kSettlingGracePeriod = minutes(2);
// Above the drift of years. A chip without a battery starts in 1970 or 2000.
constexpr Duration kMaxClockChipError = hours(24);

// A Pi 5 shows a few millivolts without a battery, and a coin cell has 3 V.
constexpr uint32_t kMinBatteryMicrovolts = 1'000'000;

// A chip without a battery has the right time only until the next power cut, so it is no source.
bool has_working_clock_chip() {
  const auto battery = os::read_small_file("/sys/class/rtc/rtc0/battery_voltage");
  if (battery.ok() && leading_number<uint32_t>(*battery) < kMinBatteryMicrovolts) return false;
  const WallTime chip = os::read_real_time_clock().value_or(WallTime());
  return chip >= kMinScheduleTime && std::abs((chip - os::wall_now()).ns) < kMaxClockChipError.ns;
}

// Returns the address as chronyc prints it; empty if it would refuse it. A worker chooses its own.
std::string canonical_address(const std::string& ip) {
  const int family = ip.find(':') == std::string::npos ? AF_INET : AF_INET6;
  in6_addr binary{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (inet_pton(family, ip.c_str(), &binary) == 1)
    inet_ntop(family, &binary, text.data(), text.size());
  return text.data();
}

}  // namespace

TimeSync::TimeSync(loop::Loop& loop, loop::Post post, const config::Settings& settings,
                   const CurrentMember& member, Logger log)
    : loop_(loop),
      member_(member),
      log_(std::move(log)),
      chrony_(settings.run_dir),
      has_clock_chip_(has_working_clock_chip()),
      timer_(loop, [this] { check(); }),
      jobs_(std::move(post), 1) {
  if (!settings.uses_chrony) return;
  mirrors::distrust_clock(!chrony_.instance().empty());
  timer_.after(seconds(1));  // by then, a member of a cluster has started
}

TimePeers TimeSync::find_peers() {
  TimePeers peers;
  if (member_.get() == nullptr || member_.get()->node().fence_reason()) return peers;
  const node::LocalNode& node = member_.get()->node();
  const wire::Membership& self = node.membership();
  const auto add = [&](std::vector<std::string>& list, NodeId id, const SocketAddress& address) {
    std::string ip = canonical_address(address.ip);
    if (id != self.node && !ip.empty() && std::ranges::count(list, ip) == 0)
      list.push_back(std::move(ip));
  };
  leader_ = node.leader().value_or(leader_);
  peers.leads = leader_ == self.node;
  peers.is_manager = node.tables() != nullptr;
  for (const wire::ManagerAddress& manager : self.managers) {
    add(peers.managers, manager.node, manager.address);
    if (manager.node == leader_ && !peers.leads)
      peers.leader = canonical_address(manager.address.ip);
  }
  if (!peers.is_manager) return peers;
  for (const auto& [id, other] : node.tables()->rows<Node>()) add(peers.nodes, id, other->address);
  return peers;
}

void TimeSync::check() {
  timer_.after(kRoleCheckInterval);
  if (jobs_.count() > 0) return;
  const Instant now = loop_.now();
  if (std::string instance = chrony_.instance(); instance != instance_) {
    instance_ = std::move(instance);
    changed_at_ = now;
    source_ = wire::TimeSource::kNone;
    chrony_error_.clear();
    mirrors::distrust_clock(true);  // the kernel keeps what the last chronyd has told it
  }
  if (instance_.empty()) return;
  TimeRole role = time_role(find_peers(), has_clock_chip_);
  if (role != role_) changed_at_ = now;
  role_ = std::move(role);
  if (now > changed_at_ + kSettlingGracePeriod && now < asked_at_ + kChronyPollInterval) return;
  asked_at_ = now;
  jobs_.start<Chrony::Report>(
      [this, wanted = role_](const loop::Job&) { return chrony_.apply(wanted); },
      [this](Result<Chrony::Report> report) { applied(std::move(report)); });
}

void TimeSync::applied(Result<Chrony::Report> report) {
  if (!report.ok()) {
    if (std::exchange(chrony_error_, report.error().message) != report.error().message)
      log_.warn("cannot configure chronyd", {{"error", report.error()}});
    source_ = wire::TimeSource::kNone;
    return;
  }
  chrony_error_.clear();
  mirrors::distrust_clock(!report->has_real_time);
  if (!report->commands.empty())
    log_.info("chronyd configured", {{"commands", joined_with(report->commands, "; ")}});
  if (std::exchange(source_, report->source) == report->source) return;
  changed_at_ = loop_.now();
  log_.info("time source changed", {{"source", to_string(source_)}});
}

void TimeSync::add_readings(wire::NodeReadings& readings) const {
  using enum wire::TimeSource;
  const bool has_chrony = !instance_.empty();
  // Another daemon, such as systemd-timesyncd, tells only the kernel that it has a server.
  const wire::TimeSource source = has_chrony                         ? source_
                                  : mirrors::is_clock_synchronized() ? kServer
                                                                     : kNone;
  readings.time = os::wall_now();
  readings.time_source = std::max(source, has_clock_chip_ ? kRtc : kNone);
  readings.clock = {0, has_chrony, is_being_set_,
                    chrony_error_.empty() ? set_error_ : chrony_error_};
}

void TimeSync::set_clock(const wire::SetClock& request) {
  if (!request.is_valid() || instance_.empty() || wire::is_external(source_)) return;
  log_.info("setting the clock", {{"step", request.time - os::wall_now()}, {"reason", "time set"}});
  is_being_set_ = true;
  jobs_.start(
      [this, time = request.time, then = os::steady_now()](const loop::Job&) -> Status {
        ES_CHECK(chrony_.set_clock(time, then));
        // The kernel writes to the chip only while chronyd follows a source.
        const Status written = os::write_real_time_clock(os::wall_now());
        return written.ok() || written.error().code == Errc::kNotFound ? Status() : written;
      },
      [this](const Status& set) {
        is_being_set_ = false;
        changed_at_ = loop_.now();
        has_clock_chip_ = has_working_clock_chip();
        set_error_ = set.ok() ? "" : "its clock could not be set: " + set.error().message;
        if (!set.ok()) log_.warn("cannot set the clock", {{"error", set.error()}});
      });
}

}  // namespace es::daemon
