// The text of a repair. What is accepted has one plain form, because that text identifies the repair.

#include "core/model/volume_repair.h"

#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto repair = es::VolumeRepair::parse(es::fuzz::Input(data, size).view());
  if (!repair.ok()) return 0;
  const auto again = es::VolumeRepair::parse(repair->to_string());
  ES_ASSERT(again.ok() && *again == *repair && !repair->volumes.empty());
  return 0;
}
