#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/board/linux_board.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/cgroup/pressure.h"
#include "platform/linux/dataplane/kernel_support.h"
#include "platform/linux/layers/pack_mount.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "services/client/console/document.h"
#include "services/onboard/doctor/checks.h"
#include "services/shared/json/time_text.h"
#include "services/shared/version/version.h"

namespace es::client {

namespace {

std::string reboot_advice(const Report& report) {
  const std::string name = text_at(report.info, "/Name");
  return "reboot with `edgeswarm node reboot " + (name.empty() ? "NODE" : name) + "`";
}

// A wrong kernel command line can stop a board from booting, so the old file is kept.
Result<std::string> fix_cmdline(const std::string& path, const std::string& reboot) {
  ES_TRY(const std::string before, os::read_file(path, os::kSmallFileBytes));
  ES_CHECK(os::write_file_atomically(path + ".old", before, 0755));
  ES_CHECK(os::write_file_atomically(
      path, with_kernel_option(before, "cgroup_enable=memory", "cgroup_disable=memory"), 0755));
  return "added cgroup_enable=memory to " + path + "; to use it, " + reboot;
}

void check_cmdline(Report& report) {
  const std::string& path = report.host_info.boot_file_to_fix;
  const bool is_fixed = !path.empty() && board::cmdline_has(os::read_small_file(path).value_or(""),
                                                            "cgroup_enable=memory");
  report.add_result("cmdline", board::memory_condition(report.host_info),
                    "the memory controller is on");
  Finding& finding = report.findings.back();
  if (is_fixed)
    finding.message =
        "the memory controller is off, but " + path + " enables it; " + reboot_advice(report);
  else if (!path.empty())
    finding.fix = [path, reboot = reboot_advice(report)] { return fix_cmdline(path, reboot); };
}

Result<std::string> enable_pressure(const std::string& path, const std::string& reboot) {
  ES_TRY(const std::string before, os::read_file(path, os::kSmallFileBytes));
  if (!os::exists(path + ".old")) ES_CHECK(os::write_file_atomically(path + ".old", before, 0755));
  ES_CHECK(os::write_file_atomically(path, with_kernel_option(before, "psi=1", "psi=0"), 0755));
  return "added psi=1 to " + path + "; to use it, " + reboot;
}

void check_pressure(Report& report) {
  const std::string& path = report.host_info.cmdline_file;
  const std::string fault =
      "pressure stall information (PSI) is off, so `status` cannot see that this board thrashes; ";
  if (cgroup::read_pressure("memory"))
    return report.add_result("pressure", {}, "pressure stall information (PSI) is on");
  if (path.empty() ||
      board::cmdline_has(os::read_small_file("/proc/cmdline").value_or(""), "psi=1"))
    return report.add_note("pressure",
                           fault + "it needs CONFIG_PSI, and psi=1 on the kernel command line");
  if (board::cmdline_has(os::read_small_file(path).value_or(""), "psi=1"))
    return report.add_result("pressure", fault + path + " enables it; " + reboot_advice(report),
                             {});
  report.add_result("pressure", fault + "add psi=1 to the line in " + path + " and reboot", {});
  report.findings.back().fix = [path, reboot = reboot_advice(report)] {
    return enable_pressure(path, reboot);
  };
}

void check_cgroups(Report& report) {
  const cgroup::Host host = cgroup::detect();
  std::vector<std::string> errors = cgroup::controller_warnings(host);
  if (host.layout != cgroup::Layout::kNone) {
    for (std::string& error : errors) error += "; enable it in the kernel or on its command line";
  }
  report.add_results("cgroups", errors, cgroup::describe(host));
}

Status try_packed_layers() {
  std::string point = "/run/edgeswarm-doctor.XXXXXX";
  if (mkdtemp(point.data()) == nullptr) return os::os_error("cannot create a directory in /run");
  Status mounted = layers::try_pack_mount(point);
  rmdir(point.c_str());
  return mounted;
}

// Uses each feature, which also loads its module.
void check_kernel(Report& report) {
  if (!report.require_root("kernel")) return;
  const std::string& release = report.host_info.kernel_release;
  std::vector<std::string> errors;
  if (std::string error = dataplane::try_networks().warning(); !error.empty())
    errors.push_back(std::move(error));
  if (!os::FileHandle(static_cast<int>(syscall(SYS_fsopen, "overlay", 0))) && errno == ENODEV)
    errors.emplace_back("no task can run, because the kernel has no overlay file system");
  const bool was_updated = os::exists("/lib/modules") && !os::exists("/lib/modules/" + release);
  for (std::string& error : errors) {
    error += was_updated
                 ? "; an update has removed this kernel's modules, so " + reboot_advice(report)
                 : "; install the modules of this kernel";
  }
  if (!os::open_process(getpid()))
    errors.push_back("Linux " + release + " is too old; install 5.3 or later");
  report.add_results("kernel", errors,
                     "Linux " + release + " has the modules for tasks and networks");
  if (!dataplane::try_encrypted_networks(std::string(32, 'k')).ok())
    report.add_note("kernel",
                    "it has no WireGuard, so the traffic of its tasks to other boards is in clear");
  if (const Status mounted = try_packed_layers(); !mounted.ok()) {
    report.add_note("kernel",
                    "it cannot mount packed layers (" + mounted.error().message +
                        "), so images are unpacked, which takes about four times the space "
                        "and the time; it needs Linux 5.8 with the modules loop and squashfs");
  }
}

void check_runtime(Report& report) {
  const auto engine = runtime::find_oci_runtime(report.settings.runtime);
  if (!engine.ok()) return report.add_result("runtime", engine.error().message, {});
  const std::string version = runtime::query_version(*engine);
  report.add_result(
      "runtime",
      version.empty() ? engine->path + " does not run; install one for this architecture" : "",
      engine->path + ", version " + version);
}

void check_clock(Report& report) {
  const WallTime now = os::wall_now();
  const std::string time_text =
      "it is " + json::rfc3339(now).substr(0, 16).replace(10, 1, " ") + " UTC";
  // The clock of the machine that made the commit may have been a little ahead.
  if (now + hours(24) < json::parse_rfc3339(version::kCommitTime).value_or({})) {
    return report.add_result("clock",
                             time_text +
                                 ", before this version was built, so logs have wrong times; "
                                 "set the clock with `date -s`, a time server or a real-time clock",
                             {});
  }
  timex state{};
  if (adjtimex(&state) == TIME_ERROR)
    report.add_note("clock", time_text + "; no time server has confirmed this");
  else
    report.add_result("clock", {}, time_text);
}

}  // namespace

// The firmware reads only the first line.
std::string with_kernel_option(std::string_view file, std::string_view option,
                               std::string_view opposite) {
  const auto [line, rest] = cut_at(file, '\n');
  std::string fixed;
  for (const std::string_view word : split_nonempty(trimmed(line), ' ')) {
    if (word != opposite) fixed.append(word).append(" ");
  }
  return fixed + std::string(option) + "\n" + std::string(rest);
}

void check_system(Report& report) {
  check_cmdline(report);
  check_cgroups(report);
  check_pressure(report);
  check_kernel(report);
  check_runtime(report);
  check_clock(report);
  const auto temperature = report.readings.temperature_millicelsius;
  if (report.host_info.has_voltage_sensor || report.board.had_undervoltage)
    report.add_result("power", board::power_condition(report.board),
                      "no undervoltage since the last boot");
  else
    report.add_note("power", "not checked; this board or its kernel does not report the voltage");
  const std::string overheating = board::thermal_condition(report.board);
  if (temperature || !overheating.empty())
    report.add_result("heat", overheating, temperature ? celsius_text(*temperature) : "");
  else
    report.add_note("heat", "not checked; this board or its kernel reports no temperature");
}

}  // namespace es::client
