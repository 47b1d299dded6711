// The checks of `doctor` that need a Raspberry Pi. tests/e2e has the others.

#include <algorithm>

#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "services/client/console/board_text.h"
#include "services/onboard/doctor/checks.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::client {
namespace {

Finding find_finding(const ports::HostInfo& host_info, const BoardDescription& board,
                     std::string_view topic, bool has_thermal_sensor = true) {
  Report report{EngineClient("/nosuch"), {}, {}, host_info, board};
  if (has_thermal_sensor) report.readings.temperature_millicelsius = 50'000;
  check_system(report);
  check_storage(report);
  const auto found = std::ranges::find(report.findings, topic, &Finding::topic);
  REQUIRE(found != report.findings.end());
  return *found;
}

TEST_CASE("doctor enables the memory controller in cmdline.txt once, and keeps a backup") {
  const layers::TempDir directory;
  ports::HostInfo host_info;
  host_info.memory_controller = false;
  host_info.boot_file_to_fix = directory.path() + "/cmdline.txt";
  const std::string before = "console=tty1 cgroup_disable=memory rootwait\r\n";
  REQUIRE(os::create_file(host_info.boot_file_to_fix, before, 0644).ok());
  const Finding found = find_finding(host_info, {}, "cmdline");
  CHECK(found.severity == Severity::kError);
  CHECK(os::read_small_file(host_info.boot_file_to_fix).value() == before);
  REQUIRE(found.fix().ok());
  CHECK(os::read_small_file(host_info.boot_file_to_fix).value() ==
        "console=tty1 rootwait cgroup_enable=memory\n");
  CHECK(os::read_small_file(host_info.boot_file_to_fix + ".old").value() == before);

  const Finding again = find_finding(host_info, {}, "cmdline");
  CHECK(again.severity == Severity::kError);
  CHECK(again.message.ends_with("enables it; reboot with `edgeswarm node reboot NODE`"));
  CHECK_FALSE(again.fix);
}

TEST_CASE("doctor distinguishes undervoltage from heat, and finds a worn card") {
  BoardDescription board;
  board.was_throttled = true;
  board.card = {"eMMC", "8GTF4R", "", 0, 90, SpareBlocks::kNormal};
  CHECK(find_finding({}, board, "heat").severity == Severity::kError);
  CHECK(find_finding({}, board, "heat", false).severity == Severity::kError);
  CHECK(find_finding({}, {}, "heat", false).severity == Severity::kNote);
  CHECK(find_finding({}, board, "power").severity == Severity::kNote);
  CHECK(find_finding({}, board, "card").message == "eMMC 8GTF4R has used up to 90 % of its life");
  board.had_undervoltage = true;
  board.card.wear_percent = 100;
  CHECK(find_finding({}, board, "heat").severity == Severity::kOk);
  CHECK(find_finding({}, board, "power").severity == Severity::kError);
  CHECK(find_finding({}, board, "card").severity == Severity::kError);
}

TEST_CASE("a board as text") {
  const Json board = json::parse(R"({"Model": "Raspberry Pi 5 Model B Rev 1.0", "PageBytes": 16384,
      "Watchdog": "active", "HadUndervoltage": true, "WasThrottled": true,
      "Card": {"Kind": "eMMC", "Name": "BJTD4R", "Made": "06/2024", "SizeBytes": 31268536320,
               "WearPercent": 10, "SpareBlocks": "normal"},
      "Readings": {"TemperatureMillicelsius": -550, "CPUHz": 1500000000, "CPUMaxHz": 2400000000,
                   "Throttled": true}})")
                         .value();
  CHECK(board_lines(board) == R"(Board:
 Model:                 Raspberry Pi 5 Model B Rev 1.0
 Frequency:             1500 of 2400 MHz
 Temperature:           -0.5 °C
 Undervoltage:          since the last boot
 Throttled:             now
 Page size:             16KiB
 Watchdog:              active
 Card:                  eMMC BJTD4R, 31.3GB, made 06/2024
 Card wear:             up to 10 % of its life, spare blocks normal
)");
}

}  // namespace
}  // namespace es::client
