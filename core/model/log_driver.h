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

constexpr std::string_view kJsonFile = "json-file";  // the default: `service logs` can read it
constexpr std::string_view kMemoryLog = "memory";    // an alias of json-file
constexpr std::string_view kNoLog = "none";
inline constexpr std::array kLogDrivers{kJsonFile, kMemoryLog, kNoLog};

// How much of the newest output of each task is kept at most. It is in memory
// (docs/formats/shim.md), and smaller boards keep less.
constexpr int64_t kMaxLogBytes = 2 << 20;

struct LogDriver {
  std::string name;  // empty: the default
  Labels options;    // "max-size", "max-file"; Docker's others have no effect

  static constexpr auto fields() {
    return field_list(field(1, "Name", &LogDriver::name), field(2, "Options", &LogDriver::options));
  }
  bool operator==(const LogDriver&) const = default;
};

// How many bytes of a task's output the service wants to keep; 0: none. Default: kMaxLogBytes.
// Errors: kInvalid.
Result<int64_t> requested_log_bytes(const LogDriver& driver);

// True for options without an effect: edgeswarm does not store Docker's tags and attributes of
// lines, and does not compress logs.
bool is_log_option_ignored(std::string_view name);

}  // namespace es
