#include "platform/linux/runtime/task_records.h"

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/oci_runtime.h"

namespace es::runtime {

namespace {

constexpr size_t kMaxRecordBytes = 4096;  // must exceed the shim's kMaxRecordBytes

constexpr std::pair<const char*, Duration HealthCheck::*> kHealthDurations[] = {
    {"interval_ns", &HealthCheck::interval},
    {"timeout_ns", &HealthCheck::timeout},
    {"start_period_ns", &HealthCheck::start_period},
    {"start_interval_ns", &HealthCheck::start_interval}};

int64_t number(const RecordLines& lines, std::string_view key) {
  const auto found = lines.find(key);
  return found == lines.end() ? 0 : leading_number<int64_t>(found->second);
}

RecordLines read_record(const std::string& path) {
  return parse_record(os::read_small_file(path, kMaxRecordBytes).value_or(""));
}

}  // namespace

RecordLines parse_record(std::string_view text) {
  RecordLines lines;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const size_t space = line.find(' ');
    if (space != std::string_view::npos)
      lines.emplace(line.substr(0, space), line.substr(space + 1));
  }
  return lines;
}

int read_container_pid(const std::string& task_directory) {
  return static_cast<int>(number(read_record(task_directory + "/started"), "pid"));
}

Storage read_storage(const std::string& task_directory) {
  const RecordLines lines = read_record(task_directory + "/started");
  if (!lines.contains("stateful")) return Storage::kUnknown;
  return number(lines, "stateful") != 0 ? Storage::kStateful : Storage::kStateless;
}

int read_shim_pid(const std::string& task_directory) {
  return static_cast<int>(number(read_record(task_directory + "/shim"), "pid"));
}

std::optional<ports::ContainerEvent> read_exit(const std::string& task_directory) {
  const RecordLines lines = read_record(task_directory + "/exit");
  if (const auto error = lines.find("start_error"); error != lines.end()) {
    return ports::ContainerStartFailed{parse_runtime_error(error->second)};
  }
  if (!lines.contains("code")) return std::nullopt;
  ports::ContainerExited exited;
  exited.exit_code = number(lines, "code");
  exited.signal = static_cast<int>(number(lines, "signal"));
  // If only a child was killed and the task then succeeded, the kill did not end the task.
  exited.oom_killed = number(lines, "oom_kills") > 0 && exited.exit_code != 0;
  exited.stayed_within_limit = number(lines, "within_limit") != 0;
  exited.at = WallTime{number(lines, "finished_ns")};
  return exited;
}

std::string write_start_error(std::string_view reason) {
  return "code 127\nsignal 0\nstart_error " + std::string(reason) + "\n";
}

std::string write_stop(const StopRecord& stop) {
  return "signal " + std::to_string(stop.signal) + "\ngrace_period_ns " +
         std::to_string(stop.grace_period.ns) + "\n";
}

StopRecord read_stop(const std::string& task_directory) {
  return parse_stop(os::read_small_file(task_directory + "/stop").value_or(""));
}

StopRecord parse_stop(std::string_view text) {
  const RecordLines lines = parse_record(text);
  StopRecord stop;
  if (const int64_t signal = number(lines, "signal"); signal > 0 && signal <= 64)
    stop.signal = static_cast<int>(signal);
  if (lines.contains("grace_period_ns")) {
    stop.grace_period = nanoseconds(std::max<int64_t>(number(lines, "grace_period_ns"), 0));
  }
  return stop;
}

std::string write_health(const HealthCheck& check) {
  std::string text = "retries " + std::to_string(check.retries) + "\n";
  for (const auto& [key, member] : kHealthDurations)
    text += std::string(key) + " " + std::to_string((check.*member).ns) + "\n";
  return text;
}

std::optional<HealthCheck> read_health(const std::string& task_directory) {
  const RecordLines lines = read_record(task_directory + "/health");
  if (lines.empty()) return std::nullopt;
  HealthCheck check;
  check.retries = number(lines, "retries");
  for (const auto& [key, member] : kHealthDurations) (check.*member).ns = number(lines, key);
  return check;
}

std::string write_volumes(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) text += std::to_string(i) + " " + names[i] + "\n";
  return text;
}

std::vector<std::string> read_volumes(const std::string& task_directory) {
  constexpr size_t kMaxBytes = 1 << 20;
  const std::string text = os::read_small_file(task_directory + "/volumes", kMaxBytes).value_or("");
  std::vector<std::string> names;
  for (auto& [number, name] : parse_record(text)) names.push_back(std::move(name));
  return names;
}

}  // namespace es::runtime
