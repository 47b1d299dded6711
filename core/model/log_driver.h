#pragma once
// LogDriver: where the output of a service's tasks goes, with Docker's names and options.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/model/meta.h"

namespace es {

constexpr std::string_view kMemoryLog = "memory";  // the default
constexpr std::string_view kLocalLog = "local";
constexpr std::string_view kJsonFile = "json-file";  // as `local`, also in the format of its files
constexpr std::string_view kJournald = "journald";
constexpr std::string_view kNoLog = "none";
inline constexpr std::array kLogDrivers{kJournald, kJsonFile, kLocalLog, kMemoryLog, kNoLog};

// How much of the newest output of each task is kept in memory at most
// (docs/internals/formats/shim.md). Smaller boards keep less.
constexpr int64_t kMaxLogBytes = 2 << 20;
// For logs on disk, if the service does not set max-size and max-file. These are the defaults of
// Docker's driver `local`.
constexpr int64_t kDefaultLogFileBytes = 20 << 20;
constexpr int64_t kDefaultLogFiles = 5;

enum class LogStorage : uint8_t {
  kMemory,
  kDisk,
  kJournal,  // and in memory, for `service logs`
};

struct LogDriver {
  std::string name;  // empty: the default
  Labels options;    // "max-size", "max-file"; Docker's others have no effect

  static constexpr auto kFields =
      field_list(field(1, "Name", &LogDriver::name), field(2, "Options", &LogDriver::options));
  bool operator==(const LogDriver&) const = default;
};

LogStorage log_storage_of(const LogDriver& driver);

struct LogSize {
  int64_t bytes = 0;  // of all files together; 0: no output is kept
  int64_t files = 1;  // at least 1
};
// How much of a task's output the service wants to keep. Errors: kInvalid.
Result<LogSize> requested_log_size(const LogDriver& driver);

// True for options without an effect: edgeswarm does not store Docker's tags and attributes of
// lines, and does not compress logs.
bool is_log_option_ignored(std::string_view name);

}  // namespace es
