#include "services/shared/status/alert_request.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/job_schedule.h"
#include "core/model/problem_kinds.h"
#include "core/model/volume_mirror.h"
#include "services/shared/http/message.h"
#include "services/shared/json/format_template.h"
#include "services/shared/json/json.h"
#include "services/shared/json/time_text.h"
#include "services/shared/json/write.h"

namespace es::status {

namespace {

using schema::HistoryEntry;
using wire::RecordLevel;

constexpr size_t kMaxAlertTextBytes = 3'500;  // Telegram and ntfy take 4,096
constexpr size_t kMaxPushMessageBytes = 240;  // for the query of a URL

// "2026-11-20 04:41 UTC"; empty if the clock was not set.
std::string minute_text(WallTime time) {
  if (time < kMinScheduleTime) return {};
  std::string text = json::rfc3339(time).substr(0, 16) + " UTC";
  text[10] = ' ';
  return text;
}

// Returns true if `entry` is shown below `cause`.
bool is_consequence_of(const HistoryEntry& entry, const HistoryEntry& cause) {
  return entry.caused_by == cause.name && problems::source_of(cause.kind) == problems::kLiveness &&
         entry.ended_at.has_value() == cause.ended_at.has_value();
}

const HistoryEntry* cause_of(const HistoryEntry& entry, const std::vector<HistoryEntry>& entries) {
  const auto found = std::ranges::find_if(
      entries, [&](const HistoryEntry& other) { return is_consequence_of(entry, other); });
  return found == entries.end() ? nullptr : &*found;
}

// A lost node and its consequences are one problem, also if the node was in an earlier message.
size_t count_problems(const std::vector<HistoryEntry>& entries, bool has_ended) {
  size_t count = 0;
  std::set<std::string> earlier_causes;
  for (const HistoryEntry& entry : entries) {
    if (entry.severity == RecordLevel::kEvent || entry.ended_at.has_value() != has_ended) continue;
    if (!entry.caused_by)
      ++count;
    else if (cause_of(entry, entries) == nullptr)
      earlier_causes.insert(*entry.caused_by);
  }
  return count + earlier_causes.size();
}

std::string entry_lines(const HistoryEntry& entry, bool is_below_cause) {
  const bool is_resolved = entry.ended_at && entry.severity != RecordLevel::kEvent;
  std::string when = minute_text(entry.began_at);
  if (!when.empty() && !entry.ended_at) when = "since " + when;
  if (is_resolved)
    when += (when.empty() ? "for " : ", for ") +
            age_text(std::max(*entry.ended_at - entry.began_at, Duration{}));
  const char* const word = is_resolved                             ? "RESOLVED"
                           : entry.severity == RecordLevel::kEvent ? "EVENT"
                           : entry.severity == RecordLevel::kError ? "ERROR"
                                                                   : "WARNING";
  const std::string advice = is_resolved || entry.command.empty() ? "" : "Advice: " + entry.command;
  if (is_below_cause) return "\n- " + entry.text() + (advice.empty() ? "" : "\n  " + advice);
  if (entry.caused_by)
    when += (when.empty() ? "after the loss of " : ", after the loss of ") + *entry.caused_by;
  return std::string("\n") + word + " " + entry.text() + (when.empty() ? "" : " (" + when + ")") +
         (advice.empty() ? "" : "\n" + advice);
}

// Problems that go on come first, because a long list is cut.
std::string entries_text(const std::vector<HistoryEntry>& entries) {
  std::string text;
  size_t left_out = 0;
  const auto add = [&](const std::string& lines) {
    if (text.size() + lines.size() > kMaxAlertTextBytes)
      ++left_out;
    else
      text += lines;
  };
  for (const bool has_ended : {false, true}) {
    for (const HistoryEntry& entry : entries) {
      if (entry.ended_at.has_value() != has_ended || cause_of(entry, entries) != nullptr) continue;
      add(entry_lines(entry, false));
      for (const HistoryEntry& other : entries) {
        if (cause_of(other, entries) == &entry) add(entry_lines(other, true));
      }
    }
  }
  if (left_out == 0) return text;
  return text + "\nAnd " + std::to_string(left_out) + " more: edgeswarm status --since 24h";
}

void add_count(std::vector<std::string>& parts, size_t count, const char* one, const char* many) {
  if (count > 0) parts.push_back(std::to_string(count) + " " + (count == 1 ? one : many));
}

// Slack reads "<…>" as a link or a mention, and tasks supply parts of the text.
std::string with_entities(std::string_view text) {
  std::string out;
  for (const char c : text)
    out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : std::string(1, c);
  return out;
}

AlertPost post_of(const AlertReceiver& receiver, std::string url, std::string body) {
  AlertPost post{std::move(url), receiver.headers, std::move(body)};
  const bool has_type = std::ranges::any_of(post.headers, [](const std::string& header) {
    return equal_ignoring_case(cut_at(header, ':').first, "Content-Type");
  });
  if (!has_type && !post.body.empty())
    post.headers.emplace_back(json::parse(post.body).ok()
                                  ? "Content-Type: application/json"
                                  : "Content-Type: text/plain; charset=utf-8");
  return post;
}

}  // namespace

Result<AlertPost> alert_post(const AlertReceiver& receiver,
                             const std::vector<HistoryEntry>& entries, bool is_late) {
  const size_t open = count_problems(entries, false);
  size_t events = 0;
  json::Json list = json::Json::array();
  for (const HistoryEntry& entry : entries) {
    events += entry.severity == RecordLevel::kEvent ? 1 : 0;
    list.push_back(json::write(entry));
    if (!entry.ended_at) list.back()["EndedAt"] = nullptr;  // a template may ask for it
  }
  const size_t resolved = count_problems(entries, true);
  std::vector<std::string> counts;
  add_count(counts, open, "problem", "problems");
  add_count(counts, events, "event", "events");
  add_count(counts, resolved, "resolved", "resolved");
  const std::string title = receiver.site + ": " + joined_with(counts, ", ");
  const std::string text =
      title + (is_late ? "\nThis is a summary: earlier messages did not arrive." : "") +
      entries_text(entries);
  const char* const state = open > 0 ? "problem" : events > 0 ? "event" : "resolved";
  json::Json data;
  if (receiver.body_template.empty()) {
    data["text"] = with_entities(text);
    data["site"] = receiver.site;
    data["status"] = state;
    data["entries"] = std::move(list);
    return post_of(receiver, receiver.url, json::print(data));
  }
  data["Site"] = receiver.site;
  data["Status"] = state;
  data["Title"] = title;
  data["Text"] = text;
  data["Entries"] = std::move(list);
  ES_TRY(std::string body,
         json::render_format(receiver.body_template, data, json::FormatInput::kMessage));
  if (body.empty()) return invalid("it has made an empty body");
  return post_of(receiver, receiver.url, std::move(body));
}

// Uptime Kuma reads the state from the query, and takes only GET in its older versions. Healthchecks
// reads it from the path, and shows the body.
AlertPost heartbeat_post(const AlertReceiver& receiver, const std::vector<HistoryEntry>& problems,
                         const std::string& versions, bool is_silenced) {
  const bool has_failed = !is_silenced && std::ranges::count(problems, RecordLevel::kError,
                                                             &HistoryEntry::severity) > 0;
  std::vector<std::string> parts;
  add_count(parts, count_problems(problems, false), "problem", "problems");
  const std::string health = receiver.site + ": " + (parts.empty() ? "no problems" : parts[0]) +
                             (is_silenced ? ", silenced" : "");
  const auto [path, query] = cut_at(cut_at(receiver.url, '#').first, '?');
  if (path.find("/api/push/") != path.npos) {
    const std::string message = health + "; " + std::string(cut_at(versions, '\n').first) +
                                (problems.empty() ? "" : "; " + problems.front().text());
    return post_of(receiver,
                   std::string(path) + (has_failed ? "?status=down&msg=" : "?status=up&msg=") +
                       http::percent_encode(shortened(message, kMaxPushMessageBytes)),
                   "");
  }
  std::string url(path);
  if (has_failed) url += url.ends_with('/') ? "fail" : "/fail";
  if (!query.empty()) url += "?" + std::string(query);
  return post_of(receiver, std::move(url),
                 health + entries_text(problems) + "\n" + versions + "\n");
}

std::string versions_text(const schema::Overview& overview) {
  std::set<std::string> versions;
  for (const schema::NodeOverview& node : overview.nodes) versions.insert(node.version);
  std::string text =
      "edgeswarm " + one_line(shortened(joined_with({versions.begin(), versions.end()}, ", ")));
  for (const schema::ChannelOverview& channel : overview.channels) {
    if (channel.digest.empty() || text.size() >= kMaxAlertTextBytes) continue;
    text += "; bundle " + channel.name + ", sequence " + std::to_string(channel.sequence);
  }
  for (const schema::ServiceOverview& service : overview.services) {
    if (text.size() < kMaxAlertTextBytes) text += "\n" + service.name + ": " + service.image;
  }
  return text;
}

}  // namespace es::status
