#include "services/client/doctor/report.h"

#include <algorithm>
#include <utility>

#include "core/base/printable.h"
#include "services/client/console/human.h"

namespace es::client {

namespace {

void print_finding(const Console& console, const char* word, const Finding& finding) {
  constexpr size_t kWordColumns = 7;
  constexpr size_t kLeftColumns = 21;
  std::string left = word;
  left.resize(kWordColumns, ' ');
  left += finding.topic;
  const size_t width =
      console.is_terminal ? std::max<size_t>(static_cast<size_t>(console.columns), 40) : SIZE_MAX;
  for (const std::string& line : wrap(one_line(finding.message), width - kLeftColumns)) {
    left.resize(kLeftColumns, ' ');
    console.out(std::exchange(left, {}) + line + "\n");
  }
  for (const std::string& command : finding.commands)
    console.out(std::string(kLeftColumns + 2, ' ') + command + "\n");
}

// Applies the finding's fix if `fixes` is set, and prints the result. Returns false if an error
// remains.
bool fix_and_print(const Console& console, Finding finding, bool fixes) {
  if (finding.severity != Severity::kError) {
    const char* const word = finding.severity == Severity::kOk ? "ok" : "note";
    print_finding(console, finding.severity == Severity::kFixed ? "fixed" : word, finding);
    return true;
  }
  if (finding.fix && !fixes) finding.message += " (`edgeswarm doctor --fix` does this)";
  const auto fixed = finding.fix && fixes ? finding.fix() : invalid(finding.message);
  finding.message = fixed.ok() ? *fixed : fixed.error().message;
  print_finding(console, fixed.ok() ? "fixed" : "WRONG", finding);
  return fixed.ok();
}

}  // namespace

bool Report::print(const Console& console) {
  bool is_healthy = true;
  for (Finding& finding : std::exchange(findings, {}))
    is_healthy &= fix_and_print(console, std::move(finding), fixes);
  return is_healthy;
}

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

}  // namespace es::client
