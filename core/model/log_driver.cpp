#include "core/model/log_driver.h"

#include <algorithm>
#include <limits>
#include <optional>

#include "core/base/amount.h"
#include "core/base/utf8.h"

namespace es {

namespace {

constexpr std::array<std::string_view, 8> kIgnored{
    "compress", "env", "env-regex", "labels", "labels-regex", "max-buffer-size", "mode", "tag"};

std::string in_quotes(const std::string& text) { return "\"" + shortened(text, 64) + "\""; }

}  // namespace

bool is_log_option_ignored(std::string_view name) { return std::ranges::count(kIgnored, name) > 0; }

LogStorage log_storage_of(const LogDriver& driver) {
  if (driver.name == kLocalLog || driver.name == kJsonFile) return LogStorage::kDisk;
  return driver.name == kJournald ? LogStorage::kJournal : LogStorage::kMemory;
}

Result<LogSize> requested_log_size(const LogDriver& driver) {
  if (driver.name == kNoLog) return LogSize{};
  if (!driver.name.empty() && std::ranges::count(kLogDrivers, driver.name) == 0)
    return invalid("there is no log driver " + in_quotes(driver.name) +
                   "; use memory, local, json-file, journald or none");
  std::optional<int64_t> size_bytes;
  std::optional<int64_t> files;
  for (const auto& [name, value] : driver.options) {
    if (name == "max-size") {
      const auto size = parse_size(value);
      if (!size.ok() || *size == 0)
        return invalid("max-size " + in_quotes(value) + " must be a size such as 512k or 10m");
      size_bytes = *size;
    } else if (name == "max-file") {
      const auto count = read_decimal(value, 0);
      if (!count || !count->rest.empty() || count->whole == 0)
        return invalid("max-file " + in_quotes(value) + " must be a whole number, 1 or more");
      files = count->whole;
    } else if (!is_log_option_ignored(name)) {
      return invalid("unknown log opt " + in_quotes(name) + " for " +
                     (driver.name.empty() ? std::string(kMemoryLog) : driver.name) + " log driver");
    }
  }
  if (!size_bytes && log_storage_of(driver) != LogStorage::kDisk) return LogSize{kMaxLogBytes};
  // As in Docker, except that json-file has no limit there without max-size.
  LogSize size{0, files.value_or(driver.name == kLocalLog || !size_bytes ? kDefaultLogFiles : 1)};
  if (__builtin_mul_overflow(size_bytes.value_or(kDefaultLogFileBytes), size.files, &size.bytes))
    size.bytes = std::numeric_limits<int64_t>::max();
  return size;
}

}  // namespace es
