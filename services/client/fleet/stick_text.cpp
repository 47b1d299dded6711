#include "services/client/fleet/stick_text.h"

#include <algorithm>

#include "core/base/printable.h"

namespace es::client::fleet {

namespace {

constexpr size_t kMaxListedProblems = 10;

std::string text_line(const std::string& text) { return one_line(text) + "\n"; }

std::string update_verdict(const schema::ChannelOverview& channel, const BundleId& bundle,
                           const std::string& error) {
  if (!bundle.empty() && channel.digest == bundle.digest) return "The update has worked.";
  const bool is_last = !bundle.empty() && channel.last_sequence == bundle.sequence;
  const std::string cause = is_last && !channel.cause.empty() ? channel.cause : error;
  if (is_last && channel.outcome == BundleOutcome::kFailed)
    return "The update has FAILED: " + cause;
  if (!cause.empty()) return "The update has NOT worked: " + cause;
  if (bundle.sequence < channel.last_sequence)
    return "The site has a newer update than this stick.";
  return "The update is NOT finished. Plug the stick in again in ten minutes.";
}

bool is_error(const schema::Problem& problem) {
  return problem.severity == schema::Severity::kError;
}

std::string board_line(const SiteReport& report, const ReportedNode& node) {
  const auto is_its = [&](const schema::Problem& one) {
    return one.node && one.node->to_string() == node.id;
  };
  const auto first = std::ranges::find_if(report.problems, is_its);
  if (first == report.problems.end()) return text_line("  " + node.name + " is well.");
  return text_line("  " + node.name + (is_error(*first) ? " NEEDS ATTENTION: " : ": ") +
                   first->cause);
}

std::string other_problem_lines(const SiteReport& report) {
  std::string text;
  size_t count = 0;
  for (const schema::Problem& problem : report.problems) {
    if (problem.node || !is_error(problem) || ++count > kMaxListedProblems) continue;
    text += text_line("  " + problem.object + (problem.name.empty() ? "" : " ") + problem.name +
                      ": " + problem.cause);
  }
  if (count > kMaxListedProblems) text += "  The owner finds the others in the report.\n";
  return text.empty() ? "" : "\nTell the owner:\n" + text;
}

std::string volume_lines(const SiteReport& report) {
  std::string text;
  for (const schema::ReportedVolume& volume : report.volumes)
    text += text_line("  " + volume.name + (volume.is_stranded ? " is STRANDED on " : " is on ") +
                      volume.node +
                      (volume.mirror.empty() ? "" : ", with a mirror on " + volume.mirror));
  return text.empty() ? "" : "\nFor the owner's repairs:\n" + text;
}

}  // namespace

std::string stick_text(const SiteReport& report, const std::string& channel, const BundleId& bundle,
                       const std::string& error) {
  const auto found = std::ranges::find(report.channels, channel, &schema::ChannelOverview::name);
  const schema::ChannelOverview row =
      found == report.channels.end() ? schema::ChannelOverview() : *found;
  std::string text =
      text_line("Site " + report.site) + "\n" + text_line(update_verdict(row, bundle, error));
  for (const RepairRecord& record : row.repairs) {
    if (record.bundle != bundle.digest) continue;
    text += text_line("The repair `" + record.repair + "` " +
                      (record.outcome == RepairOutcome::kDone ? "has worked."
                       : record.cause.empty()                 ? "is NOT finished."
                                                              : "has NOT worked: " + record.cause));
  }
  text += "\nBoards:\n";
  for (const ReportedNode& node : report.nodes) text += board_line(report, node);
  return text + other_problem_lines(report) + volume_lines(report);
}

std::string stick_text_without_report(const std::string& reason) {
  return text_line("The update has NOT worked: " + reason) +
         "\nThis board could not tell how the site is. Try the stick in another board.\n";
}

}  // namespace es::client::fleet
