#include "services/cli/doctor/report.h"

namespace es::cli {

void Report::add_note(const char* topic, std::string message) {
  findings.push_back({topic, Severity::kNote, std::move(message)});
}

void Report::add_result(const char* topic, std::string error, std::string ok_message) {
  const bool is_ok = error.empty();
  findings.push_back(
      {topic, is_ok ? Severity::kOk : Severity::kError, std::move(is_ok ? ok_message : error)});
}

void Report::add_results(const char* topic, const std::vector<std::string>& errors,
                         std::string ok_message) {
  for (const std::string& error : errors) add_result(topic, error, {});
  if (errors.empty()) add_result(topic, {}, std::move(ok_message));
}

bool Report::require_root(const char* topic) {
  if (!is_root) add_note(topic, "not checked; run this command with sudo");
  return is_root;
}

}  // namespace es::cli
