#pragma once
// SiteReport: what a site tells an owner who cannot log in (docs/internals/formats/report.md).

#include <string>
#include <vector>

#include "services/client/engine/engine_client.h"
#include "services/shared/config/settings.h"
#include "services/shared/schema/overview.h"
#include "services/shared/schema/usage.h"

namespace es::client::fleet {

// Both are part of the format. New members do not change its number.
constexpr uint64_t kReportFormat = 1;
constexpr size_t kMaxReportBytes = 128 << 10;

// A report has all its members, even empty ones (services/shared/json/write.h).
template <class Document>
void writes_defaults(const Document&);

struct ReportedNode {
  std::string id;
  std::string name;
  schema::Role role = schema::Role::kNone;  // the leader is a manager, so an election is no change
  schema::NodeCondition state = schema::NodeCondition::kUnknown;
  std::string version;
  std::string system;

  static constexpr auto kFields = field_list(
      field(1, "ID", &ReportedNode::id), field(2, "Name", &ReportedNode::name),
      field(3, "Role", &ReportedNode::role), field(4, "State", &ReportedNode::state),
      field(5, "Version", &ReportedNode::version), field(6, "System", &ReportedNode::system));
};

struct FailedTask {
  std::string object;  // "bundle", "stack" or "service"
  std::string name;    // of the object
  std::string output;  // lines

  static constexpr auto kFields =
      field_list(field(1, "Object", &FailedTask::object), field(2, "Name", &FailedTask::name),
                 field(3, "Output", &FailedTask::output));
};

struct SiteReport {
  uint64_t format = 0;
  std::string site;
  std::string cluster_id;
  std::string site_key;  // the line of SITE.pub
  uint64_t key_list = 0;
  WallTime time;         // by the reporter's clock, which may be wrong
  std::string reporter;  // the name of a manager
  std::vector<schema::ChannelOverview> channels;
  std::vector<ReportedNode> nodes;        // those that are not ready come first
  std::vector<schema::Problem> problems;  // errors come first
  std::vector<FailedTask> failed_tasks;
  bool is_truncated = false;
  // The hosts of the reporter's bundle-url that did not answer its last request.
  std::vector<std::string> failing_card_hosts;
  std::optional<int64_t> backup_age_s;  // of the last good backup of the schedule, if there is one
  std::vector<schema::HistoryEntry> history;   // the newest first
  std::vector<schema::ServiceUsage> services;  // the largest first
  std::vector<schema::BoardUsage> boards;
  std::vector<schema::ReportedVolume> volumes;  // the stranded ones come first
  std::string last_backup;                      // the file of that backup

  static constexpr auto kFields = field_list(
      field(1, "Format", &SiteReport::format), field(2, "Site", &SiteReport::site),
      field(3, "ClusterID", &SiteReport::cluster_id), field(4, "SiteKey", &SiteReport::site_key),
      field(5, "KeyList", &SiteReport::key_list), field(6, "Time", &SiteReport::time),
      field(7, "Reporter", &SiteReport::reporter), field(8, "Channels", &SiteReport::channels),
      field(9, "Nodes", &SiteReport::nodes), field(10, "Problems", &SiteReport::problems),
      field(11, "FailedTasks", &SiteReport::failed_tasks),
      field(12, "Truncated", &SiteReport::is_truncated),
      field(13, "FailingCardHosts", &SiteReport::failing_card_hosts),
      field(14, "BackupAge", &SiteReport::backup_age_s), field(15, "History", &SiteReport::history),
      field(16, "Services", &SiteReport::services), field(17, "Boards", &SiteReport::boards),
      field(18, "Volumes", &SiteReport::volumes),
      field(19, "LastBackup", &SiteReport::last_backup));
};

// Returns the part of a report that the overview has. Of a URL, only the server remains. The output
// of health checks remains only `with_logs`.
SiteReport report_of(const schema::Overview& overview, bool with_logs);

// Returns the run directory of the daemon at `endpoint`, whatever the settings say.
std::string run_directory(const std::string& endpoint, const config::Settings& settings);

// Asks a manager, which needs no quorum. Errors: kPrecondition if the node is none; those of
// fetch_overview().
Result<SiteReport> fetch_report(const std::string& endpoint, const config::Settings& settings);

// Returns one printable line of at most kMaxReportBytes, with its line feed.
std::string report_text(SiteReport report);

// Returns a digest that changes only if the report has news, and not with times or readings.
std::string report_digest(SiteReport report);

// Reads untrusted text. The strings of the result may have any content. Errors: kInvalid, kLimit,
// kUnsupported.
Result<SiteReport> parse_report(std::string_view text);

}  // namespace es::client::fleet
