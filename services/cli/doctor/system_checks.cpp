#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

#include "core/base/text.h"
#include "platform/linux/board/linux_board.h"
#include "platform/linux/board/troubles.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/dataplane/kernel_support.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/engine.h"
#include "services/cli/format/board_text.h"
#include "services/cli/doctor/examination.h"
#include "services/daemon/version.h"
#include "services/json/time_text.h"

namespace es::cli {

namespace {

// A wrong boot line can stop a board from booting, so the old one is kept.
Result<std::string> fix_boot_line(const std::string& path) {
  ES_TRY(const std::string before, os::read_file(path, os::kSmallFileBytes));
  ES_CHECK(os::write_file_atomically(path + ".old", before, 0755));
  ES_CHECK(os::write_file_atomically(path, with_memory_controller(before), 0755));
  return "added cgroup_enable=memory to " + path + "; reboot to use it";
}

void check_boot_line(Examination& exam) {
  const std::string& path = exam.facts.boot_file_to_fix;
  const bool is_fixed =
      !path.empty() &&
      board::boot_line_has(os::read_small_file(path).value_or(""), "cgroup_enable=memory");
  exam.judge("boot line", board::memory_trouble(exam.facts), "the memory controller is on");
  Finding& finding = exam.findings.back();
  if (is_fixed)
    finding.sentence = "the memory controller is off, but " + path + " enables it; reboot";
  else if (!path.empty())
    finding.fix = [path] { return fix_boot_line(path); };
}

void check_cgroups(Examination& exam) {
  const cgroup::Host host = cgroup::detect();
  std::vector<std::string> troubles = cgroup::shortcomings(host);
  if (host.layout != cgroup::Layout::kNone) {
    for (std::string& trouble : troubles) trouble += "; enable it in the kernel or the boot line";
  }
  exam.judge_all("cgroups", troubles, cgroup::describe(host));
}

// Uses each feature, which also loads its module.
void check_kernel(Examination& exam) {
  if (!exam.can_check("kernel")) return;
  const std::string& release = exam.facts.kernel_release;
  std::vector<std::string> troubles;
  if (std::string trouble = dataplane::try_networks().trouble(); !trouble.empty())
    troubles.push_back(std::move(trouble));
  if (!os::FileHandle(static_cast<int>(syscall(SYS_fsopen, "overlay", 0))) && errno == ENODEV)
    troubles.emplace_back("no task can run, because the kernel has no overlay file system");
  const bool was_updated = os::exists("/lib/modules") && !os::exists("/lib/modules/" + release);
  for (std::string& trouble : troubles) {
    trouble += was_updated ? "; an update has removed this kernel's modules, so reboot"
                           : "; install the modules of this kernel";
  }
  if (!os::open_process(getpid()))
    troubles.push_back("Linux " + release + " is too old; install 5.3 or later");
  exam.judge_all("kernel", troubles,
                 "Linux " + release + " has the modules for tasks and networks");
  if (!dataplane::try_encrypted_networks(std::string(32, 'k')).ok())
    exam.note("kernel", "it has no WireGuard, which only encrypted networks need");
}

void check_runtime(Examination& exam) {
  const auto engine = runtime::find_engine(exam.settings.runtime);
  if (!engine.ok()) return exam.judge("runtime", engine.error().message, {});
  const std::string version = runtime::ask_version(*engine);
  exam.judge("runtime",
             version.empty() ? engine->path + " does not run; install one for this processor" : "",
             engine->path + ", version " + version);
}

void check_clock(Examination& exam) {
  const WallTime now = os::wall_now();
  const std::string says = "it is " + json::rfc3339(now).substr(0, 16).replace(10, 1, " ") + " UTC";
  // The clock of the machine that made the commit may have been a little ahead.
  if (now + hours(24) < json::parse_rfc3339(daemon::kCommitTime).value_or({})) {
    return exam.judge("clock",
                      says +
                          ", before this version was made, so logs have wrong times; set the clock "
                          "with `date -s`, a time server or a real-time clock",
                      {});
  }
  timex state{};
  if (adjtimex(&state) == TIME_ERROR)
    exam.note("clock", says + "; no time server has confirmed this");
  else
    exam.judge("clock", {}, says);
}

}  // namespace

// The firmware reads only the first line.
std::string with_memory_controller(std::string_view file) {
  const auto [line, rest] = cut_at(file, '\n');
  std::string fixed;
  for (const std::string_view word : parts_of(trimmed(line), ' ')) {
    if (word != "cgroup_disable=memory") fixed.append(word).append(" ");
  }
  return fixed + "cgroup_enable=memory\n" + std::string(rest);
}

void check_system(Examination& exam) {
  check_boot_line(exam);
  check_cgroups(exam);
  check_kernel(exam);
  check_runtime(exam);
  check_clock(exam);
  const auto temperature = exam.readings.temperature_millicelsius;
  if (exam.facts.has_voltage_sensor || exam.board.had_undervoltage)
    exam.judge("power", board::power_trouble(exam.board), "no undervoltage since the last boot");
  else
    exam.note("power", "not checked; this board or its kernel does not report the voltage");
  exam.judge("heat", board::heat_trouble(exam.board),
             temperature ? celsius_text(*temperature) : "no throttling was reported");
}

}  // namespace es::cli
