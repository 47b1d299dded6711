// The host info and sensors of boards, read from the files in trees/.

#include "platform/linux/board/board.h"

#include <unistd.h>

#include "core/base/text.h"
#include "doctest/doctest.h"
#include "platform/linux-arm/arm_board.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/x86/x86_board.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::board {

namespace {

class Tree {
 public:
  Tree() = default;
  // Unpacks the output of trees/record.
  explicit Tree(const std::string& name) {
    const std::string all = os::read_small_file("tests/unit/board/trees/" + name + ".txt").value();
    for (size_t at = all.find("==> "); at != all.npos;) {
      const size_t end = all.find("==> ", at + 1);
      const auto [path, text] = cut_at(std::string_view(all).substr(at + 4, end - at - 4), '\n');
      put(std::string(path), text);
      at = end;
    }
  }

  void put(const std::string& path, std::string_view text) const {
    REQUIRE(os::make_directories(root() + path.substr(0, path.rfind('/')), 0755).ok());
    unlink((root() + path).c_str());
    REQUIRE(os::create_file(root() + path, text, 0644).ok());
  }
  std::string root() const { return directory_.path(); }
  Machine machine(const char* name = "aarch64", int bits = 64) const {
    return {root(), name, bits};
  }

 private:
  layers::TempDir directory_;
};

// A tree has the firmware's responses as files.
std::string firmware_from_tree(const Machine& machine, std::string_view command) {
  return machine.text("/vcgencmd/" + std::string(command));
}

TEST_CASE("Zero 2 W: the memory controller is off, and nothing watches the voltage") {
  const Tree tree("zero-2-w");
  ArmBoard board(tree.machine("armv7l", 32), firmware_from_tree);
  CHECK(board.read() ==
        BoardReadings{47'800, 1'000'000'000, 1'000'000'000, 64 << 20, false, false});
  CHECK(board.description() == BoardDescription{"Raspberry Pi Zero 2 W Rev 1.0",
                                                "00000000a1b2c3d4",
                                                "Cortex-A53",
                                                4'096,
                                                WatchdogState::kPresent,
                                                {"SD", "SU08G", "06/2013", 7'948'206'080}});
  const ports::HostInfo info = board.host_info();
  CHECK(info.platform == Platform{"arm", "linux", "v7"});
  CHECK(info.os_name == "Raspbian GNU/Linux 11 (bullseye)");
  CHECK(info.kernel_release == "5.15.32-v7+");
  CHECK(info.memory_bytes == int64_t{438'180} * 1'024);
  CHECK_FALSE(info.has_voltage_sensor);
  CHECK(info.cpu_controller);
  CHECK_FALSE(info.memory_controller);
  CHECK(info.memory_controller_remedy ==
        "Add cgroup_enable=memory to the line in " + tree.root() + "/boot/cmdline.txt and reboot");
  tree.put("/proc/cmdline", "cgroup_enable=memory cgroup_memory=1 cgroup_disable=memory\n");
  CHECK(board.host_info().memory_controller_remedy.starts_with(
      "Move cgroup_enable=memory to the end"));
  tree.put("/proc/cmdline", "cgroup_disable=memory quiet cgroup_enable=memory\n");
  CHECK(board.host_info().memory_controller_remedy.ends_with("update the kernel"));
  CHECK(board.host_info().boot_file_to_fix.empty());
}

TEST_CASE("3B+: undervoltage") {
  const Tree tree("3-b-plus");
  ArmBoard board(tree.machine(), firmware_from_tree);
  const BoardReadings readings = board.read();
  CHECK(readings.has_undervoltage);
  CHECK(readings.is_throttled);
  CHECK(readings.cpu_hz == 600'000'000);  // the kernel says 1.4 GHz
  CHECK_FALSE(power_condition(board.description()).empty());
  CHECK(thermal_condition(board.description()).empty());
  CHECK(board.host_info().has_voltage_sensor);
  CHECK(board.host_info().detects_throttling);
  CHECK(board.host_info().boot_file_to_fix == tree.root() + "/boot/cmdline.txt");
}

TEST_CASE("the soft temperature limit is normal on a 3B+, and too hot on a BCM2711") {
  for (const bool is_too_hot : {false, true}) {
    const Tree tree(is_too_hot ? "cm4" : "3-b-plus");
    tree.put("/sys/class/hwmon/hwmon1/in0_lcrit_alarm", "0\n");
    tree.put("/vcgencmd/get_throttled", "throttled=0x80008\n");
    ArmBoard board(tree.machine(), firmware_from_tree);
    CHECK(board.read().is_throttled == is_too_hot);
    CHECK(board.description().was_throttled == is_too_hot);
  }
}

TEST_CASE("an error of the firmware is not taken for flags") {
  const Tree tree("cm4");
  tree.put("/vcgencmd/get_throttled", "error=1 error_msg=\"Command not registered\"\n");
  ArmBoard board(tree.machine(), firmware_from_tree);
  CHECK_FALSE(board.read().has_undervoltage);
}

TEST_CASE("4B: without the firmware's flags, the temperature indicates throttling") {
  const Tree tree("4-b");
  ArmBoard board(tree.machine());
  CHECK(board.read().is_throttled);
  tree.put("/sys/class/thermal/thermal_zone0/temp", "60000\n");
  CHECK_FALSE(board.read().is_throttled);
  CHECK_FALSE(thermal_condition(board.description()).empty());
  CHECK(board.description().core == "Cortex-A72");
  CHECK(board.description().card.name == "BC1S5");
  CHECK_FALSE(board.host_info().has_voltage_sensor);
  CHECK(board.description().watchdog == WatchdogState::kActive);
  CHECK(board.host_info().memory_controller);
}

TEST_CASE("5: large pages; a short undervoltage is remembered") {
  const Tree tree("5");
  ArmBoard board(tree.machine(), firmware_from_tree);
  board.read();
  CHECK(board.description().core == "Cortex-A76");
  CHECK(board.description().page_bytes == 16'384);
  CHECK(board.host_info().memory_bytes == int64_t{8'245'648} * 1'024);
  for (const auto condition : kHealthConditions) CHECK(condition(board.description()).empty());
  for (const bool is_low : {true, false}) {
    tree.put("/sys/class/hwmon/hwmon4/in0_lcrit_alarm", is_low ? "1\n" : "0\n");
    CHECK(board.read().has_undervoltage == is_low);
    CHECK(board.description().had_undervoltage);
  }
}

TEST_CASE("5: cmdline.txt is in /boot/firmware; Linux 6.12 omits memory from /proc/cgroups") {
  const Tree tree("5");
  const ArmBoard board(tree.machine());
  CHECK(board.host_info().boot_file_to_fix == tree.root() + "/boot/firmware/cmdline.txt");
  tree.put("/proc/cgroups", "#subsys_name\thierarchy\tnum_cgroups\tenabled\ncpu\t0\t70\t1\n");
  tree.put("/sys/fs/cgroup/cgroup.controllers", "cpuset cpu io memory pids\n");
  CHECK(board.host_info().memory_controller);
}

TEST_CASE("5: the kernel's log shows an undervoltage between two reads") {
  const Tree tree("5");
  tree.put("/dev/kmsg",
           "6,1,0,-;Booting Linux\n2,480,9123456,-;hwmon hwmon4: Undervoltage detected!\n");
  ArmBoard board(tree.machine());
  CHECK(board.host_info().has_voltage_sensor);
  CHECK_FALSE(board.read().has_undervoltage);
  CHECK(board.description().had_undervoltage);
}

TEST_CASE("CM4: a worn eMMC, and throttling before the daemon started") {
  const Tree tree("cm4");
  CHECK(card_condition(ArmBoard(tree.machine()).description()).empty());
  tree.put("/sys/block/mmcblk0/device/life_time", "0x03 0x0a\n");
  tree.put("/sys/block/mmcblk0/device/pre_eol_info", "0x02\n");
  tree.put("/vcgencmd/get_throttled", "throttled=0x60000\n");
  ArmBoard board(tree.machine(), firmware_from_tree);
  CHECK_FALSE(board.read().is_throttled);
  CHECK(board.description().was_throttled);
  CHECK(board.description().card ==
        Card{"eMMC", "BJTD4R", "10/2022", 31'268'536'320, 100, SpareBlocks::kLow});
  CHECK(card_condition(board.description()) ==
        "the eMMC has used up most of its spare blocks; replace it soon");
}

TEST_CASE("the card need not be mmcblk0") {
  const Tree tree;
  tree.put("/sys/block/mmcblk1/device/type", "SD\n");
  CHECK(ArmBoard(tree.machine()).description().card.kind == "SD");
}

TEST_CASE("the ARM versions are distinguished") {
  constexpr const char* kArm11 =
      "model name\t: ARMv6-compatible processor rev 7 (v6l)\nCPU architecture: 7\n";
  struct Case {
    const char* name;
    const char* machine;
    const char* cpuinfo;
    int bits;
    const char* platform;
  };
  for (const Case& one : {
           Case{"Pi Zero", "armv6l", kArm11, 32, "linux/arm/v6"},
           Case{"Pi Zero in a container that hides its machine", "armv7l", kArm11, 32,
                "linux/arm/v6"},
           Case{"Pi 2", "armv7l", "model name\t: ARMv7 Processor rev 5 (v7l)\n", 32,
                "linux/arm/v7"},
           Case{"Pi 4, 32-bit system on a 64-bit kernel", "aarch64", "", 32, "linux/arm/v8"},
           Case{"the same by setarch", "armv8l", "", 32, "linux/arm/v8"},
           Case{"Pi 5", "aarch64", "", 64, "linux/arm64"},
       }) {
    CAPTURE(one.name);
    const Tree tree;
    tree.put("/proc/cpuinfo", one.cpuinfo);
    CHECK(platform_text(ArmBoard(tree.machine(one.machine, one.bits)).host_info().platform) ==
          one.platform);
  }
}

TEST_CASE("a 64-bit node runs 32-bit programs only if its kernel and its processor can") {
  const Tree tree;
  Machine arm = tree.machine();
  arm.has_32_bit_mode = true;
  const auto pc_can = [&] {
    return X86Board(tree.machine("x86_64")).host_info().platform.runs_32_bit;
  };
  CHECK_FALSE(ArmBoard(arm).host_info().platform.runs_32_bit);
  CHECK_FALSE(pc_can());
  tree.put("/proc/sys/vm/mmap_rnd_compat_bits", "11\n");
  CHECK(ArmBoard(arm).host_info().platform.runs_32_bit);
  CHECK_FALSE(ArmBoard(tree.machine()).host_info().platform.runs_32_bit);
  tree.put("/proc/sys/abi/vsyscall32", "1\n");
  CHECK(pc_can());
  tree.put("/proc/cmdline", "quiet ia32_emulation=off\n");
  CHECK_FALSE(pc_can());
}

TEST_CASE("a PC") {
  const Tree tree;
  const std::string count = "/sys/devices/system/cpu/cpu0/thermal_throttle/package_throttle_count";
  tree.put("/sys/class/dmi/id/sys_vendor", "LENOVO\n");
  tree.put("/sys/class/dmi/id/product_name", "10MQS0\n");
  tree.put("/proc/cpuinfo", "model\t\t: 158\nmodel name\t: Intel(R) Core(TM) i5-7500T\n");
  tree.put("/proc/cmdline", "quiet cgroup_disable=memory\n");
  tree.put("/sys/class/hwmon/hwmon2/name", "coretemp\n");
  tree.put("/sys/class/hwmon/hwmon2/temp1_input", "45000\n");
  tree.put(count, "0\n");
  X86Board board(tree.machine("x86_64"));
  CHECK(board.read() == BoardReadings{45'000});
  CHECK(board.host_info().detects_throttling);
  CHECK_FALSE(ArmBoard(tree.machine()).host_info().detects_throttling);
  CHECK(board.description() ==
        BoardDescription{"LENOVO 10MQS0", "", "Intel(R) Core(TM) i5-7500T", 0, {}, {}});
  CHECK(board.host_info().memory_controller_remedy.starts_with("Remove cgroup_disable=memory"));
  tree.put(count, "3\n");
  CHECK(board.read().is_throttled);
  CHECK_FALSE(board.read().is_throttled);
  CHECK(board.description().was_throttled);
}

TEST_CASE("malformed values from the firmware do not reach the description") {
  const Tree tree("cm4");
  tree.put("/sys/firmware/devicetree/base/model",
           std::string("\x1b[2J\xff") + std::string(300, 'x') + '\0');
  tree.put("/proc/meminfo", "MemTotal: 9999999999999999999 kB\n");
  tree.put("/sys/block/mmcblk0/size", "-1\n");
  tree.put("/sys/block/mmcblk0/device/life_time", "0xff 0x00\n");
  tree.put("/sys/block/mmcblk0/device/pre_eol_info", "0x09\n");
  const ArmBoard board(tree.machine());
  CHECK(board.description().model == "[2J" + std::string(59, 'x'));
  CHECK(board.description().card == Card{"eMMC", "BJTD4R", "10/2022"});
  CHECK(board.host_info().memory_bytes == 0);
}

TEST_CASE("this machine's host info is complete") {
  const auto board = make_board();
  const ports::HostInfo info = board->host_info();
  CHECK_FALSE(info.kernel_release.empty());
  CHECK(info.os_name.empty() != os::exists("/etc/os-release"));
  CHECK(info.platform.os == "linux");
  CHECK_FALSE(info.platform.architecture.empty());
  CHECK(info.memory_bytes > 0);
  CHECK(info.cpu_count > 0);
  CHECK(info.memory_controller == info.memory_controller_remedy.empty());
  CHECK(board->description().page_bytes == sysconf(_SC_PAGESIZE));
}

}  // namespace

}  // namespace es::board
