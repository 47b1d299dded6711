#pragma once
// The documents of alerts, and of the history of problems.

#include <optional>
#include <string>
#include <vector>

#include "core/wire/problem_history.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// POST /alerts.
struct AlertRequest {
  std::string name;
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::string body_template;         // empty: the default body
  std::string site;  // empty: the name of the site, or as in the other alerts, or one from its ID
  std::optional<uint32_t> delay_s;  // for which a problem must last; default: 2 minutes
  std::optional<uint32_t> heartbeat_interval_s;  // the URL gets heartbeats instead of alerts

  static constexpr auto kFields = field_list(
      field(1, "Name", &AlertRequest::name), field(2, "URL", &AlertRequest::url),
      field(3, "Headers", &AlertRequest::headers),
      field(4, "Template", &AlertRequest::body_template), field(5, "Site", &AlertRequest::site),
      field(6, "DelaySeconds", &AlertRequest::delay_s),
      field(7, "HeartbeatSeconds", &AlertRequest::heartbeat_interval_s));
};

// GET /alerts returns a list of these.
struct AlertOverview {
  std::string name;
  std::string origin;  // the scheme and host of its URL; the rest is secret
  std::string site;
  int64_t delay_s = 0;
  int64_t heartbeat_interval_s = 0;  // 0: it gets alerts
  int64_t silence_s = 0;             // what is left of a silence
  std::string error;                 // of the last request; empty if that has succeeded

  static constexpr auto kFields = field_list(
      field(1, "Name", &AlertOverview::name), field(2, "Origin", &AlertOverview::origin),
      field(3, "Site", &AlertOverview::site), field(4, "DelaySeconds", &AlertOverview::delay_s),
      field(5, "HeartbeatSeconds", &AlertOverview::heartbeat_interval_s),
      field(6, "SilenceSeconds", &AlertOverview::silence_s),
      field(7, "Error", &AlertOverview::error));
};

// GET /history returns a list of these, the oldest first. The texts are those of a Problem.
struct HistoryEntry {
  wire::RecordLevel severity = wire::RecordLevel::kEvent;
  std::string kind;
  std::string object;
  std::string name;
  std::string cause;
  std::string command;
  WallTime began_at;
  std::optional<WallTime> ended_at;  // of an event: when it has last happened
  std::optional<std::string> caused_by = {};

  // "node pi-2: down"
  std::string text() const { return (name.empty() ? "" : object + " " + name + ": ") + cause; }

  static constexpr auto kFields = field_list(
      field(1, "Severity", &HistoryEntry::severity), field(2, "Kind", &HistoryEntry::kind),
      field(3, "Object", &HistoryEntry::object), field(4, "Name", &HistoryEntry::name),
      field(5, "Cause", &HistoryEntry::cause), field(6, "Command", &HistoryEntry::command),
      field(7, "BeganAt", &HistoryEntry::began_at), field(8, "EndedAt", &HistoryEntry::ended_at),
      field(9, "CausedBy", &HistoryEntry::caused_by));
};

inline HistoryEntry history_entry(const wire::ProblemRecord& record) {
  const std::string count =
      record.repeats == 0 ? "" : std::to_string(record.repeats + 1) + " times, the last: ";
  return {record.level,
          record.kind,
          record.object,
          record.name,
          count + record.cause,
          record.command,
          record.began_at,
          record.ended_at,
          record.caused_by.empty() ? std::nullopt : std::optional(record.caused_by)};
}

}  // namespace es::schema
