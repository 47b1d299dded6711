#include "services/daemon/upgrade/system_trial.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/base64.h"
#include "core/node/leader/write_limit.h"
#include "core/orchestrator/reboot.h"
#include "core/orchestrator/upgrade.h"
#include "core/state/planned_downtime.h"
#include "platform/linux/dataplane/reserved_ports.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/daemon/host/reboot.h"
#include "services/daemon/membership/network_address.h"
#include "services/shared/registry/web_client.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/systems.h"

namespace es::daemon {

namespace {

// Between the report of a trial and the reboot. Without the report, the leader would take the board
// for one that is off, and go on with the next. It may hold a report back for one interval.
constexpr Duration kRebootDelay = node::kNodeWriteInterval + seconds(1);
// How long a board with a staged system waits for the managers to be ready again.
constexpr Duration kMaxRebootDelay = minutes(10);
constexpr Duration kSystemPollInterval = seconds(1);
// With the boot, these two must stay below the 10 minutes after which the card image reboots.
constexpr Duration kMaxSystemTrialPeriod = minutes(5);
constexpr Duration kMaxNetworkDelay = minutes(2);
constexpr Duration kMinNetworkDelay = seconds(30);

// Returns the first thing that the board had, but lacks now; null if there is none.
const char* lost_reach(const upgrade::NetworkReach& before, const upgrade::NetworkReach& now) {
  if (before.has_link && !now.has_link) return "network link";
  if (before.has_address && !now.has_address) return "address";
  if (before.has_peer && !now.has_peer) return "contact with another node";
  if (before.has_ssh && !now.has_ssh) return "SSH server";
  return before.has_leader && !now.has_leader ? "leader" : nullptr;
}

// The server of the card's own URL may be gone since a bundle has moved the channel.
config::Settings with_present_urls(config::Settings settings, const state::Tables* tables) {
  if (tables == nullptr || !tables->cluster()) return settings;
  for (const es::Channel& channel : tables->cluster()->channels) {
    std::vector<std::string>& urls = settings.bundle_urls[channel.name];
    urls = channel.settings.urls_to_ask(urls);
  }
  return settings;
}

// Any response of the server shows that a repair could be fetched; one from 500 on may be a proxy's.
std::vector<std::string> answering_channels(const config::Settings& settings,
                                            const os::Cancellation& cancellation) {
  registry::Settings web = settings.registries;
  web.timeout = seconds(20);
  registry::WebClient client(web, cancellation);
  const auto answers = [&client](const std::string& text) {
    const auto url = registry::Url::parse(text);
    if (!url.ok()) return false;
    const auto response =
        client.send({*url,
                     {"Range: bytes=0-0"},
                     url->user_info.empty() ? "" : "Basic " + base64(url->user_info)});
    return response.ok() && (*response)->status() < 500;
  };
  std::vector<std::string> names;
  for (const auto& [name, urls] : settings.bundle_urls) {
    if (std::ranges::any_of(urls, answers)) names.push_back(name);
  }
  return names;
}

bool has_ssh_server() {
  return std::ranges::any_of(std::array{"/proc/net/tcp", "/proc/net/tcp6"}, [](const char* path) {
    // A table begins with the sockets that listen.
    const std::string table = os::read_small_file(path, 64 << 10).value_or("");
    return dataplane::availability_in(table, {PortProtocol::kTcp, 22}) ==
           dataplane::Availability::kTaken;
  });
}

// Returns true if a program is staged. The change ends last, so the next start repeats all of this.
Result<bool> end_system_change(const config::Settings& settings, const upgrade::BootCard& card,
                               std::string error, UpgradeFault fault,
                               const os::Cancellation& cancellation) {
  const std::string& data_dir = settings.data_dir;
  ES_TRY(const os::FileHandle lock, upgrade::lock_installation(data_dir, true));
  upgrade::SystemSlots slots(data_dir, card);
  upgrade::ProgramFiles files(data_dir);
  if (!slots.record().change) return false;
  const upgrade::SystemChange change = *slots.record().change;
  if (error.empty()) ES_CHECK(slots.commit());
  Result<bool> is_staged = false;
  if (error.empty() && !change.bundle.empty())
    is_staged = files.stage_shipped(card.shipped_program(), change.bundle, os::program_path(),
                                    change.order, settings, cancellation);
  ES_CHECK(cancellation.check());
  if (!is_staged.ok()) error = is_staged.error().message;
  const bool has_program = is_staged.ok() && *is_staged;
  if (change.order != 0 && !has_program)
    ES_CHECK(files.set_outcome(change.order, error, change.is_retryable, fault));
  ES_CHECK(slots.end_change(error));
  return has_program;
}

}  // namespace

SystemTrial::SystemTrial(const Upgrader::Ports& ports, upgrade::BootCard card, Report report,
                         OnProgram on_program)
    : ports_(ports),
      card_(std::move(card)),
      report_(std::move(report)),
      on_program_(std::move(on_program)) {
  const upgrade::SystemRecord record = slots().record();
  if (!record.error.empty()) ports_.host.warn("the last `bundle apply` failed: " + record.error);
  if (!record.change) return;
  change_ = *record.change;
  report_trial();
  poll_after({}, &SystemTrial::resume);
}

void SystemTrial::poll_after(Duration delay, void (SystemTrial::*step)()) {
  step_ = step;
  timer_.after(delay);
}

void SystemTrial::report_trial() const {
  UpgradeReport report = ports_.host.description().upgrade;
  if (change_.order != 0) {
    report.order = change_.order;
    report.error.clear();
  }
  report.state = UpgradeState::kRunning;
  report.is_rebooting = true;
  report_(std::move(report));
}

upgrade::NetworkReach SystemTrial::reach() const {
  const Member* const member = ports_.member.get();
  return {has_link(member == nullptr ? "" : member->node().membership().address.ip, {}),
          has_configured_address(), member != nullptr && member->node().gossip().live_members() > 1,
          ports_.member.has_leader(), has_ssh_server()};
}

bool SystemTrial::is_staged() const {
  const auto change = slots().record().change;
  return change && !change->before;
}

Status SystemTrial::check_reboot() const {
  if (!ports_.vault.has_lock("")) return precondition(upgrade::kAutolockForbidsReboot);
  const state::Tables* const tables = ports_.member.tables();
  if (tables == nullptr || !ports_.member.has_leader()) return {};
  state::Liveness liveness;
  const auto self = tables->node(ports_.member.get()->node().membership().node);
  const state::Draft draft(*tables);
  // Another manager that is about to reboot is still ready, but must not be counted on.
  for (const auto& [id, one] : tables->rows<Node>())
    liveness.set(id, self && id != self->id && state::planned_downtime(draft, *one) != Duration()
                         ? NodeState::kDown
                         : ports_.member.liveness(id));
  if (!self || orchestrator::may_restart(draft, liveness, *self)) return {};
  return precondition(
      "the cluster would lose its quorum while this manager reboots; start or replace the "
      "managers that are not ready");
}

void SystemTrial::announce(uint64_t order, bool needs_leader) {
  change_ = {};
  change_.order = order;
  needs_leader_ = needs_leader;
  is_waiting_ = false;
  began_at_ = ports_.loop.now();
  // Not here: this may be a callback of the node's core.
  ports_.post([this] { report_trial(); });
  poll_after(kRebootDelay, &SystemTrial::request_when_safe);
}

// Writing the slot has taken minutes, in which another manager may have failed.
void SystemTrial::request_when_safe() {
  Status safe = check_reboot();
  if (safe.ok() && needs_leader_ && !ports_.member.has_leader())
    safe = unavailable("it has lost its leader before the reboot");
  if (!safe.ok()) {
    if (ports_.loop.now() - began_at_ > kMaxRebootDelay)
      return end(safe.error().message, UpgradeFault::kNotTried);
    if (!std::exchange(is_waiting_, true))
      ports_.log.warn("waiting to reboot", {{"reason", safe.error()}});
    return poll_after(kSystemPollInterval, &SystemTrial::request_when_safe);
  }
  upgrade::NetworkReach before = reach();
  before.has_leader = needs_leader_;
  ports_.log.info("rebooting to try another system", {{"slot", card_.idle_slot()}});
  jobs_.start(
      [this, before, settings = with_present_urls(ports_.settings, ports_.member.tables())](
          const loop::Job& job) -> Status {
        ES_TRY(const os::FileHandle lock,
               upgrade::lock_installation(ports_.settings.data_dir, true));
        upgrade::SystemSlots staged = slots();
        if (!staged.record().change) return not_found("the new system is gone");
        ES_CHECK(upgrade::pin_program(os::program_path(), card_.shipped_program()));
        upgrade::NetworkReach all = before;
        all.channels = answering_channels(settings, job.cancellation());
        ES_CHECK(staged.request_trial(all));
        return reboot_board(job.cancellation());
      },
      [this](const Status& requested) {
        if (!requested.ok()) end(requested.error().message, UpgradeFault::kInterrupted);
      });
}

void SystemTrial::resume() {
  jobs_.start<upgrade::BootState>(
      [this](const loop::Job&) { return card_.read_state(); },
      [this](const Result<upgrade::BootState>& read) {
        const upgrade::BootState state = read.ok() ? *read : upgrade::BootState{0, 0, 0};
        if (card_.running_slot() != change_.slot) {
          // What the new system has not reached may have been off.
          if (!change_.error.empty())
            return end(change_.error + ", so the old one was restored", UpgradeFault::kInterrupted);
          // A system that does not start cannot be told from one that loses power.
          return end(state.trial_slot == change_.slot && state.attempts_left == 0
                         ? "the new system did not start, did not keep its daemon running, or "
                           "lost power twice, so the old one was restored"
                         : "the new system was not tried: the power failed, the daemon "
                           "restarted, or U-Boot could not load it",
                     UpgradeFault::kInterrupted);
        }
        // Without a trial boot, U-Boot could not load the old system, so there is no way back.
        if (state.good_slot == change_.slot || !card_.is_trial_boot()) return end("");
        if (!change_.error.empty()) return give_up(change_.error);
        ports_.log.info("trying a new system", {{"version", card_.description().version}});
        began_at_ = ports_.loop.now();
        watch();
      });
}

// Wi-Fi, DHCP and an election may take longer than the period.
void SystemTrial::watch() {
  const Duration period = std::min(ports_.settings.upgrade_trial, kMaxSystemTrialPeriod);
  const Duration limit = period + std::clamp(period * 2, kMinNetworkDelay, kMaxNetworkDelay);
  const Duration elapsed = ports_.loop.now() - began_at_;
  const char* const lost = lost_reach(change_.before.value_or(upgrade::NetworkReach()), reach());
  if (lost == nullptr && elapsed >= period) return check_channels(elapsed >= limit);
  if (elapsed < limit) return poll_after(kSystemPollInterval, &SystemTrial::watch);
  give_up("the new system had no " + std::string(lost) + " after " +
          std::to_string(limit.ms() / 1'000) + " s");
}

// Without its channel, a site behind NAT could fetch no repair.
void SystemTrial::check_channels(bool is_last_attempt) {
  if (!change_.before || change_.before->channels.empty()) return end("");
  jobs_.start<std::vector<std::string>>(
      [settings = with_present_urls(ports_.settings, ports_.member.tables())](
          const loop::Job& job) { return answering_channels(settings, job.cancellation()); },
      [this, is_last_attempt](const Result<std::vector<std::string>>& names) {
        if (names.ok() && std::ranges::includes(*names, change_.before->channels)) return end("");
        if (!is_last_attempt) return poll_after(kSystemPollInterval * 5, &SystemTrial::watch);
        change_.is_retryable = true;
        give_up("the new system could not reach the server of its bundles");
      });
}

// Even without the boot state, reboots use up the attempts. Without the reboot, the image's follows.
void SystemTrial::give_up(const std::string& reason) {
  ports_.log.error("going back to the previous system", {{"reason", reason}});
  jobs_.start(
      [this, reason](const loop::Job& job) -> Status {
        const Status recorded = slots().give_up(reason, change_.is_retryable);
        ES_CHECK(reboot_board(job.cancellation()));
        return recorded;
      },
      [this](const Status& status) {
        if (!status.ok()) ports_.log.error("cannot change the system", {{"error", status.error()}});
      });
}

void SystemTrial::end(const std::string& error, UpgradeFault fault) {
  if (error.empty())
    ports_.log.info("keeping the new system", {{"reason", "it has passed its trial"}});
  else
    ports_.log.error("keeping the previous system", {{"reason", error}});
  jobs_.start<bool>(
      [this, error, fault](const loop::Job& job) {
        return end_system_change(ports_.settings, card_, error, fault, job.cancellation());
      },
      [this](const Result<bool>& has_program) {
        if (has_program.ok() && *has_program)
          return on_program_(change_.order, change_.before && change_.before->has_leader);
        UpgradeReport report = upgrade::ProgramFiles(ports_.settings.data_dir).record().report;
        const std::string failure =
            has_program.ok() ? slots().record().error : has_program.error().message;
        if (!failure.empty() && change_.order == 0) {
          ports_.host.warn("the last `bundle apply` failed: " + failure);
        } else if (!failure.empty()) {
          report.order = change_.order;
          report.state = UpgradeState::kFailed;
          report.error = failure;
        }
        report_(std::move(report));
      });
}

}  // namespace es::daemon
