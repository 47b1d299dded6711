#include "services/daemon/host/status_led.h"

#include <fcntl.h>
#include <sys/file.h>
#include <utility>
#include <vector>

#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr Duration kBlinkInterval = seconds(1);
constexpr Duration kFlickerInterval = milliseconds(100);

// Returns its directory, or nothing. Kernels before 6.1 call the activity LED led0.
std::string find_led(const std::string& setting, bool is_card_image) {
  if (setting == "no" || (setting.empty() && !is_card_image)) return {};
  const bool is_named = !setting.empty() && setting != "yes";
  for (const std::string& name :
       is_named ? std::vector{setting} : std::vector<std::string>{"ACT", "led0"}) {
    if (os::exists("/sys/class/leds/" + name + "/brightness")) return "/sys/class/leds/" + name;
  }
  return {};
}

}  // namespace

StatusLed::StatusLed(const Resources& resources) : node_(resources) {
  const std::string led =
      find_led(node_.settings.status_led, !node_.host.description().system.version.empty());
  if (led.empty()) return;
  if (const Status taken = os::write_small_file(led + "/trigger", "none"); !taken.ok()) {
    node_.log.with_component("host").warn("cannot use the status LED", {{"error", taken.error()}});
    return;
  }
  brightness_path_ = led + "/brightness";
  show();
}

StatusLed::~StatusLed() {
  if (!brightness_path_.empty()) set(true);
}

void StatusLed::show() {
  const bool has_stick = is_busy();
  set(has_stick || is_well() ? !is_lit_ : true);
  timer_.after(has_stick ? kFlickerInterval : kBlinkInterval);
}

// A lock ends with its process, however that ends.
bool StatusLed::is_busy() const {
  const os::FileHandle lock(
      open(config::stick_lock_in(node_.settings.run_dir).c_str(), O_RDONLY | O_CLOEXEC));
  return lock && flock(lock.get(), LOCK_EX | LOCK_NB) != 0;
}

bool StatusLed::is_well() const {
  return node_.member.has_leader() && node_.member.get()->readings().is_site_well();
}

void StatusLed::set(bool is_lit) {
  if (std::exchange(is_lit_, is_lit) != is_lit)
    static_cast<void>(os::write_small_file(brightness_path_, is_lit ? "1" : "0").ok());
}

}  // namespace es::daemon
