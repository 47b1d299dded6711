#pragma once
// Findings: collects the problems of one object, such as a node or a service.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/model/problem_kinds.h"
#include "services/shared/schema/overview.h"

namespace es::status {

class Findings {
 public:
  Findings(std::vector<schema::Problem>& all, const char* object, std::string name,
           std::optional<NodeId> node = {})
      : all_(all), object_(object), name_(std::move(name)), node_(node) {}

  // Both functions ignore an empty `cause`. In `command`, "{}" stands for the name of the object.
  void error(const char* kind, std::string_view cause, std::string_view command) const {
    add(schema::Severity::kError, kind, cause, command);
  }
  void warn(const char* kind, std::string_view cause, std::string_view command) const {
    add(schema::Severity::kWarning, kind, cause, command);
  }

 private:
  void add(schema::Severity severity, const char* kind, std::string_view cause,
           std::string_view command) const {
    ES_ASSERT(problems::source_of(kind) != problems::kUnknown);
    if (cause.empty()) return;
    std::string filled(command);
    if (const size_t at = filled.find("{}"); at != std::string::npos) filled.replace(at, 2, name_);
    all_.push_back({severity, kind, object_, name_, std::string(cause), std::move(filled), node_});
  }

  std::vector<schema::Problem>& all_;
  const char* object_;
  std::string name_;
  std::optional<NodeId> node_;
};

constexpr std::string_view kJournal = "on {}: journalctl -u edgeswarm";

inline std::string_view either(const std::string& advice, std::string_view otherwise) {
  return advice.empty() ? otherwise : advice;
}

inline std::string with_colon(const std::string& detail) {
  return detail.empty() ? "" : ": " + detail;
}

}  // namespace es::status
