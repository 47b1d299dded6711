#include "services/client/fleet/site_report.h"

#include <algorithm>
#include <map>

#include "core/base/printable.h"
#include "core/base/redaction.h"
#include "core/base/text.h"
#include "core/model/key_list.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/own_site.h"
#include "services/client/console/document.h"
#include "services/client/engine/overview.h"
#include "services/client/engine/task_output.h"
#include "services/shared/json/write.h"

namespace es::client::fleet {

namespace {

constexpr size_t kMaxReportedCauseBytes = 600;
// Each request for the output of a task may wait for a silent node.
constexpr size_t kMaxReportedTasks = 4;

std::string reported_cause(const std::string& cause, bool with_logs) {
  return shortened(without_url_secrets(one_line(with_logs ? cause : redacted(cause))),
                   kMaxReportedCauseBytes);
}

// A task that its node restarts in place is not in the state `failed`.
TaskId last_failed_task_of(EngineClient& engine, ServiceId service) {
  std::map<std::pair<bool, int64_t>, TaskId> failed;
  const std::string filters = filters_document({"service=" + service.to_string()});
  (void)engine.for_each("/tasks" + query({{"filters", filters}}), [&](Json& task) {
    const bool has_ended = text_at(task, "/Status/State") == "failed";
    if (has_ended || number_at(task, "/Status/Restarts/FailureStreak") > 0)
      failed[{has_ended, number_at(task, "/Version/Index")}] =
          TaskId::parse(text_at(task, "/ID")).value_or(TaskId());
    return Status();
  });
  return failed.empty() ? TaskId() : failed.rbegin()->second;
}

std::vector<FailedTask> fetch_failed_tasks(EngineClient& engine, const schema::Overview& overview) {
  std::vector<FailedTask> all;
  const auto add = [&](const char* object, const std::string& name, const std::string& lines) {
    const std::string output = without_url_secrets(lines);
    const bool is_new =
        !output.empty() && std::ranges::count(all, output, &FailedTask::output) == 0;
    if (is_new && all.size() < kMaxReportedTasks) all.push_back({object, name, output});
  };
  size_t request_count = 0;
  const auto output_of = [&](TaskId task) -> std::string {
    if (task.empty() || ++request_count > kMaxReportedTasks) return {};
    return last_lines_within(last_output_of(engine, task), kMaxChannelOutputBytes);
  };
  for (const Channel& channel : bundles::fetch_channels(engine).value_or({}))
    add("bundle", channel.name, channel.output);
  for (const schema::StackOverview& stack : overview.stacks) {
    if (stack.failed_task) add("stack", stack.name, output_of(*stack.failed_task));
  }
  for (const schema::ServiceOverview& service : overview.services) {
    if (service.crash_looping || service.failed)
      add("service", service.name, output_of(last_failed_task_of(engine, service.id)));
  }
  return all;
}

// A report is worth sending without these parts, so a failure leaves them empty.
void add_past(EngineClient& engine, bool with_logs, SiteReport& report) {
  report.history =
      read_as<std::vector<schema::HistoryEntry>>(engine.get("/edgeswarm/v1/history")).value_or({});
  std::ranges::reverse(report.history);
  for (schema::HistoryEntry& entry : report.history) {
    entry.cause = reported_cause(entry.cause, with_logs);
    entry.command = reported_cause(entry.command, with_logs);
  }
  auto usage = read_as<schema::SiteUsage>(engine.get("/edgeswarm/v1/usage")).value_or({});
  report.services = std::move(usage.services);
  for (schema::ServiceUsage& service : report.services) service.task_peak_bytes.clear();
  std::ranges::sort(report.services, std::greater(), &schema::ServiceUsage::peak_memory_bytes);
  report.boards = std::move(usage.boards);
}

// Returns false if the lists are empty already.
bool shorten(auto&... lists) {
  const size_t longest = std::max({lists.size()...});
  (lists.resize(std::min(lists.size(), longest * 3 / 4)), ...);
  return longest > 0;
}

}  // namespace

SiteReport report_of(const schema::Overview& overview, bool with_logs) {
  SiteReport report;
  report.format = kReportFormat;
  report.time = overview.self.time;
  report.reporter = shortened(overview.self.name);
  report.channels = overview.channels;
  for (schema::ChannelOverview& channel : report.channels) {
    channel.cause = reported_cause(channel.cause, with_logs);
    if (channel.repairs.size() > kMaxBundleRepairs)
      channel.repairs.erase(channel.repairs.begin(), channel.repairs.end() - kMaxBundleRepairs);
    for (RepairRecord& record : channel.repairs)
      record.cause = reported_cause(record.cause, with_logs);
  }
  for (const bool is_ready : {false, true}) {
    for (const schema::NodeOverview& node : overview.nodes) {
      if ((node.state == schema::NodeCondition::kReady) != is_ready) continue;
      report.nodes.push_back(
          {node.id.to_string(), shortened(node.name),
           node.role == schema::Role::kLeader ? schema::Role::kManager : node.role, node.state,
           shortened(node.version), shortened(node.system)});
    }
  }
  if (overview.backup) report.backup_age_s = overview.backup->age_s;
  if (overview.backup) report.last_backup = overview.backup->file;
  if (overview.problems) report.problems = *overview.problems;
  for (schema::Problem& problem : report.problems) {
    problem.name = shortened(problem.name);
    problem.cause = reported_cause(problem.cause, with_logs);
    problem.command = reported_cause(problem.command, with_logs);
  }
  return report;
}

std::string run_directory(const std::string& endpoint, const config::Settings& settings) {
  if (!os::exists(endpoint)) return settings.run_dir;
  const std::string socket = os::resolved_path(endpoint);
  return socket.substr(0, socket.rfind('/'));
}

Result<SiteReport> fetch_report(const std::string& endpoint, const config::Settings& settings) {
  EngineClient engine(endpoint);
  ES_TRY(const schema::Overview overview, fetch_overview(engine, false));
  if (!overview.self.is_manager)
    return precondition("this node is not a manager; ask a manager for the report of the site");
  SiteReport report = report_of(overview, settings.reports_logs);
  const bundles::OwnSite own = bundles::OwnSite::read(engine, settings.site_name);
  report.site = own.name;
  report.cluster_id = own.cluster_id;
  report.site_key = own.public_part;
  report.key_list =
      read_as<SignedKeyList>(engine.get("/edgeswarm/v1/key-list")).value_or({}).version;
  const std::string hosts =
      os::read_small_file(config::failing_hosts_in(run_directory(endpoint, settings))).value_or("");
  for (const std::string_view host : split_nonempty(hosts, '\n'))
    report.failing_card_hosts.emplace_back(host);
  report.volumes =
      read_as<std::vector<schema::ReportedVolume>>(engine.get("/edgeswarm/v1/channels/volumes"))
          .value_or({});
  std::ranges::sort(report.volumes, {},
                    [](const auto& one) { return std::pair(!one.is_stranded, one.name); });
  add_past(engine, settings.reports_logs, report);
  if (settings.reports_logs) report.failed_tasks = fetch_failed_tasks(engine, overview);
  return report;
}

// The past gives way to the present, and the longest list loses its end first. A report with one entry in each list always fits.
std::string report_text(SiteReport report) {
  for (;;) {
    std::string text = printable_json(json::print(json::write(report))) + "\n";
    const size_t longest = std::max({report.nodes.size(), report.problems.size(),
                                     report.channels.size(), report.volumes.size()});
    if (text.size() <= kMaxReportBytes) return text;
    report.is_truncated = true;
    if (shorten(report.history, report.services, report.boards)) continue;
    if (longest <= 1) return text;
    shorten(report.nodes, report.problems, report.channels, report.volumes);
  }
}

// The causes of most problems have ages or readings, and the output of a crash loop has times.
std::string report_digest(SiteReport report) {
  report.time = {};
  report.history.clear();
  report.services.clear();
  report.boards.clear();
  report.last_backup.clear();
  if (report.backup_age_s) report.backup_age_s = 0;
  for (schema::Problem& problem : report.problems) {
    if (problem.object != "bundle") problem.cause = problem.command = "";
  }
  for (FailedTask& task : report.failed_tasks) task.output.clear();
  return layers::digest_of(report_text(std::move(report)));
}

Result<SiteReport> parse_report(std::string_view text) {
  if (text.size() > kMaxReportBytes) return over_limit("it is larger than any report");
  const Result<Json> document = json::parse(text);
  if (!document.ok()) return document.error();
  if (number_at(*document, "/Format") > int64_t{kReportFormat})
    return unsupported("it has a newer format; update edgeswarm");
  ES_TRY(SiteReport report, read_as<SiteReport>(document));
  if (report.format != kReportFormat || report.nodes.empty() ||
      report.channels.size() > kMaxChannels)
    return invalid("it is not the report of a site");
  return report;
}

}  // namespace es::client::fleet
