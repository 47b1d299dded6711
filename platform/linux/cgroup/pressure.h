#pragma once
// Pressure stall information (PSI): how much of the time programs wait for a resource of this
// machine (Linux: Documentation/accounting/psi.rst). Raspberry Pi OS has it only with `psi=1`.

#include <optional>
#include <string>

#include "core/wire/readings.h"
#include "platform/linux/os/file_handle.h"

namespace es::cgroup {

// `resource`: "memory", "cpu" or "io". Returns nothing without PSI.
std::optional<wire::Pressure> read_pressure(const std::string& resource);

// Returns a file that has POLLPRI, at most every 2 s, while programs wait for memory; empty without
// PSI. The kernel does no work for it at other times.
os::FileHandle open_memory_trigger();

}  // namespace es::cgroup
