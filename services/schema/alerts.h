#pragma once
// The documents of alerts, and of the history of problems.

#include <optional>
#include <string>
#include <vector>

#include "core/wire/problem_history.h"
#include "services/schema/schema.h"

namespace es::schema {

// POST /alerts.
struct AlertRequest {
  std::string name;
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::string body_template;         // empty: the default body
  std::string site;  // empty: that of the other alerts, or else the name of this manager
  std::optional<Duration> delay;               // for which a problem must last; default: 2 minutes
  std::optional<Duration> heartbeat_interval;  // the URL gets heartbeats instead of alerts

  static constexpr auto fields() {
    using A = AlertRequest;
    return field_list(field(1, "Name", &A::name), field(2, "URL", &A::url),
                      field(3, "Headers", &A::headers), field(4, "Template", &A::body_template),
                      field(5, "Site", &A::site), field(6, "Delay", &A::delay),
                      field(7, "HeartbeatInterval", &A::heartbeat_interval));
  }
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

  static constexpr auto fields() {
    using A = AlertOverview;
    return field_list(field(1, "Name", &A::name), field(2, "Origin", &A::origin),
                      field(3, "Site", &A::site), field(4, "DelaySeconds", &A::delay_s),
                      field(5, "HeartbeatSeconds", &A::heartbeat_interval_s),
                      field(6, "SilenceSeconds", &A::silence_s), field(7, "Error", &A::error));
  }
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
  std::optional<WallTime> ended_at;  // of an event: the same time

  // "node pi-2: down"
  std::string text() const { return (name.empty() ? "" : object + " " + name + ": ") + cause; }

  static constexpr auto fields() {
    using H = HistoryEntry;
    return field_list(field(1, "Severity", &H::severity), field(2, "Kind", &H::kind),
                      field(3, "Object", &H::object), field(4, "Name", &H::name),
                      field(5, "Cause", &H::cause), field(6, "Command", &H::command),
                      field(7, "BeganAt", &H::began_at), field(8, "EndedAt", &H::ended_at));
  }
};

inline HistoryEntry history_entry(const wire::ProblemRecord& record) {
  return {record.level, record.kind,    record.object,   record.name,
          record.cause, record.command, record.began_at, record.ended_at};
}

}  // namespace es::schema
