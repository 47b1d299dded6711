#include "core/agent/peak_meter.h"

#include <doctest.h>

#include "core/model/service_peak.h"

namespace es::agent::peak_meter_test {
namespace {

constexpr int64_t kMiB = 1 << 20;
constexpr Instant kStart{seconds(100).ns};

TEST_CASE("a peak has a burst between two samples, and no cache") {
  PeakMeter meter(kStart, {});
  meter.add(kStart + minutes(1), {10 * kMiB, 200 * kMiB, 270 * kMiB, 0}, false);
  CHECK(meter.peak({}).memory_bytes == 70 * kMiB);
  // The kernel has dropped the cache, and its own peak still has it.
  meter.add(kStart + minutes(2), {10 * kMiB, 0, 270 * kMiB, 0}, false);
  meter.add(kStart + minutes(3), {10 * kMiB, 0, 270 * kMiB, 0}, false);
  CHECK(meter.peak({}).memory_bytes == 70 * kMiB);
}

TEST_CASE("what a task gains while it keeps growing is no need") {
  PeakMeter meter(kStart, {});
  meter.add(kStart + minutes(1), {20 * kMiB}, false);
  meter.add(kStart + minutes(2), {300 * kMiB}, true);
  CHECK(meter.peak({}).memory_bytes == 300 * kMiB);
  CHECK(meter.peak({}).needed_bytes == 20 * kMiB);
  meter.add(kStart + minutes(3), {300 * kMiB}, false);
  CHECK(meter.peak({}).needed_bytes == 300 * kMiB);
}

TEST_CASE("a peak lasts for one to two weeks") {
  PeakMeter meter(kStart, {});
  meter.add(kStart + minutes(1), {90 * kMiB, 0, 0, seconds(30).ns}, false);
  meter.add(kStart + kPeakWindow, {10 * kMiB, 0, 0, seconds(31).ns}, false);
  CHECK(meter.peak({}).needed_bytes == 90 * kMiB);
  CHECK(meter.peak({}).cpu_nano == 500'000'000);
  meter.add(kStart + kPeakWindow * 2, {10 * kMiB, 0, 0, seconds(32).ns}, false);
  CHECK(meter.peak({}).needed_bytes == 10 * kMiB);
}

TEST_CASE("a run of three seconds has a peak") {
  PeakMeter meter(kStart, {});
  meter.finish(kStart + seconds(3), {0, kMiB, 61 * kMiB, seconds(3).ns});
  CHECK(meter.peak({}).needed_bytes == 60 * kMiB);
  CHECK(meter.peak({}).cpu_nano == 50'000'000);
}

}  // namespace
}  // namespace es::agent::peak_meter_test
