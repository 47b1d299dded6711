#include "services/client/doctor/reservations.h"

#include "core/base/amount.h"

namespace es::client {

namespace {

// A smaller program needs no reservation, and a smaller surplus keeps no task from a board.
constexpr int64_t kNotableBytes = 64 << 20;

// Returns the peak and a quarter, rounded up to 16 MiB.
int64_t advised_mib(int64_t peak_bytes) { return ((peak_bytes / 4 * 5 >> 24) + 1) * 16; }

bool suits_its_peak(const schema::ServiceUsage& service) {
  const int64_t peak_bytes = service.peak_memory_bytes;
  const int64_t reserved_bytes = service.reserved_memory_bytes;
  if (reserved_bytes == 0) return peak_bytes < kNotableBytes;
  const int64_t advised_bytes = advised_mib(peak_bytes) << 20;
  const bool is_far_too_high =
      service.is_settled && peak_bytes > 0 && reserved_bytes > 2 * advised_bytes + kNotableBytes;
  return peak_bytes <= reserved_bytes && !is_far_too_high;
}

}  // namespace

void check_reservations(Report& report, const schema::SiteUsage& usage) {
  const auto text = [](int64_t bytes) { return human_memory(static_cast<uint64_t>(bytes)); };
  for (const schema::ServiceUsage& service : usage.services) {
    if (suits_its_peak(service)) continue;
    const int64_t reserved_bytes = service.reserved_memory_bytes;
    report.add_note("memory", "service " + service.name + " has used up to " +
                                  text(service.peak_memory_bytes) + ", and reserves " +
                                  (reserved_bytes == 0 ? "nothing" : text(reserved_bytes)) +
                                  "; in its Compose file, write");
    report.findings.back().commands = {"deploy: {resources: {reservations: {memory: " +
                                       std::to_string(advised_mib(service.peak_memory_bytes)) +
                                       "M}}}"};
  }
}

}  // namespace es::client
