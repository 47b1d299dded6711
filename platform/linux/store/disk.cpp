#include "platform/linux/store/disk.h"

#include "platform/linux/os/cancellation.h"

namespace es::store {

Result<bool> Disk::exists(const std::string& name) {
  const auto bytes = size(name);
  if (bytes.ok() || bytes.error().code == Errc::kNotFound) return bytes.ok();
  return bytes.error();
}

Status Disk::write(const std::string& name, uint64_t offset, std::string_view bytes) {
  ES_ASSERT(!bytes.empty());
  ES_CHECK(do_write(name, offset, bytes));
  const uint64_t last = offset + bytes.size() - 1;
  const auto touched = [&](uint64_t unit) { return last / unit - offset / unit + 1; };
  wear_.written_bytes += bytes.size();
  wear_.blocks_4k += touched(4 << 10);
  wear_.pages_16k += touched(16 << 10);
  return {};
}

Status Disk::sync(const std::string& name) {
  const Instant began = os::steady_now();
  return count_flush(began, do_sync(name));
}

Status Disk::sync_directory() {
  const Instant began = os::steady_now();
  return count_flush(began, do_sync_directory());
}

Status Disk::count_flush(Instant began, Status outcome) {
  ++wear_.flushes;
  flush_durations_.observe(os::steady_now() - began);
  return outcome;
}

Status Disk::remove(const std::string& name) {
  ES_TRY(const bool is_present, exists(name));
  if (!is_present) return {};
  ES_CHECK(do_remove(name));
  return sync_directory();
}

}  // namespace es::store
