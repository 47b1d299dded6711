// What an agent reports about its devices, when they count as changed, and who may share one.

#include "core/agent/node_devices.h"

#include <doctest.h>

namespace es::agent {
namespace {

constexpr const char* kStickName = "/dev/serial/by-id/usb-Zigbee-if00";

struct DeviceBench {
  NodeDevices devices;
  std::vector<Effect> effects;
  Instant now{0};
  uint64_t last_instance = 0;

  DeviceBench() { devices.set_requested({kStickName}); }

  Instant advance() { return devices.advance(now, {}, effects); }
  Instant plug_in(const char* path) {
    const FoundDevice stick{{path, DeviceClass::kSerial, {kStickName}}, ++last_instance};
    devices.set_scan({{stick}, {kStickName}});
    return advance();
  }
  void pull_out() {
    devices.set_scan({{}, {kStickName}});
    advance();
  }
  bool has_stick() const { return find_device(devices.inventory(), kStickName) != nullptr; }
  uint64_t fingerprint() const { return devices.fingerprint({{kStickName, "/dev/stick"}}); }
};

TEST_CASE("devices are reported once the host has looked, and again only after a change") {
  DeviceBench bench;
  bench.advance();
  CHECK(std::holds_alternative<WatchDevices>(bench.effects.at(0)));
  CHECK_FALSE(bench.devices.has_unreported());
  CHECK(bench.fingerprint() == 0);

  bench.pull_out();
  CHECK(bench.devices.take_inventory().value().missing.size() == 1);
  bench.plug_in("/dev/ttyUSB0");
  CHECK(bench.devices.take_inventory().value().missing.empty());

  // The container must be replaced, but the managers have nothing to write.
  const uint64_t before = bench.fingerprint();
  bench.plug_in("/dev/ttyUSB0");
  CHECK(bench.fingerprint() != before);
  CHECK_FALSE(bench.devices.has_unreported());
}

TEST_CASE("a device that flaps must stay for a while before it counts") {
  DeviceBench bench;
  bench.pull_out();
  for (int64_t i = 0; i < kFreeDeviceFlaps - 1; ++i) {
    bench.plug_in("/dev/ttyUSB0");
    CHECK(bench.has_stick());
    bench.pull_out();
    CHECK_FALSE(bench.has_stick());
  }
  const Instant counts_at = bench.plug_in("/dev/ttyUSB1");
  CHECK_FALSE(bench.has_stick());
  bench.now = counts_at;
  bench.advance();
  CHECK(bench.has_stick());
}

TEST_CASE("a serial device has one user under all its names, unless both share it") {
  const DeviceInventory node{
      {{"/dev/ttyUSB0", DeviceClass::kSerial, {kStickName}}, {"/dev/i2c-1", DeviceClass::kI2c}},
      {}};
  const auto collides = [&](const char* wanted, bool is_shared, const char* held,
                            bool is_held_shared) {
    const DeviceList first{{wanted, wanted, "rwm", is_shared}};
    const DeviceList second{{held, held, "rwm", is_held_shared}};
    return contested_device(node, first, second) != nullptr;
  };
  CHECK(collides(kStickName, false, "/dev/ttyUSB0", false));
  CHECK(collides(kStickName, true, "/dev/ttyUSB0", false));
  CHECK_FALSE(collides(kStickName, true, "/dev/ttyUSB0", true));
  CHECK_FALSE(collides("/dev/i2c-1", false, "/dev/i2c-1", false));
}

}  // namespace
}  // namespace es::agent
