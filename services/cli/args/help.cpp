#include "services/cli/args/help.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/cli/commands.h"
#include "services/cli/format/human.h"

namespace es::cli {

namespace {

constexpr size_t kHelpColumns = 80;
// Leaves 44 of the 80 columns for the description. That of a longer flag starts on the next line.
constexpr size_t kMaxFlagColumns = 36;

// "q,quiet" -> "  -q, --quiet"; "quiet" -> "      --quiet".
std::string flag_synopsis(const FlagHelp& flag) {
  const size_t comma = flag.names.find(',');
  std::string shown = flag.names.size() == 1 ? "  -" + flag.names : "      --" + flag.names;
  if (comma != std::string::npos)
    shown = "  -" + flag.names.substr(0, comma) + ", --" + flag.names.substr(comma + 1);
  return flag.metavar.empty() ? shown : shown + " " + flag.metavar;
}

std::string sort_key(const FlagHelp& flag) {
  const size_t comma = flag.names.find(',');
  return comma == std::string::npos ? flag.names : flag.names.substr(comma + 1);
}

// Formats a row with two columns. Long text continues on the next line.
std::string two_columns(const std::string& left, std::string_view right, size_t width,
                        size_t min_gap = 2) {
  std::string out = left;
  size_t used = left.size();
  const auto new_line = [&] {
    out += "\n";
    used = 0;
  };
  if (used + min_gap > width) new_line();
  for (const std::string& line : wrap(right, kHelpColumns - width)) {
    out += std::string(width - used, ' ') + line;
    new_line();
  }
  return out;
}

std::string flag_list(std::string_view title, const std::vector<FlagHelp>& flags) {
  if (flags.empty()) return {};
  size_t width = 0;
  for (const FlagHelp& flag : flags) width = std::max(width, flag_synopsis(flag).size() + 3);
  width = std::min(width, kMaxFlagColumns);
  std::string out = "\n" + std::string(title) + ":\n";
  for (const FlagHelp& flag : flags) out += two_columns(flag_synopsis(flag), flag.text, width);
  return out;
}

std::vector<FlagHelp> global_flags(bool is_client = true) {
  const FlagHelp help{"help", "", "Show this help"};
  if (!is_client) return {help};
  return {{"H", "unix://PATH", "Daemon socket (or set $EDGESWARM_HOST)"},
          {"run-dir", "DIR", "Directory of the daemon socket (default /run/edgeswarm)"},
          help};
}

}  // namespace

std::string command_help(const Command& command, std::vector<FlagHelp> flags,
                         const std::vector<std::string>& examples) {
  std::ranges::stable_sort(flags, {}, sort_key);
  const std::string usage = "Usage:  edgeswarm " + std::string(command.name);
  std::string out = two_columns(usage, command.usage, usage.size() + 1, 1);
  out += "\n" + std::string(command.summary) + "\n";
  if (!command.alias.empty()) out += "\nAlias:\n";
  for (const std::string_view alias : split_nonempty(command.alias, ','))
    out += "  edgeswarm " + std::string(alias) + "\n";
  out += flag_list("Options", flags);
  out += flag_list("Global options", global_flags(command.is_client));
  if (!examples.empty()) out += "\nExamples:\n";
  for (const std::string& example : examples) out += "  edgeswarm " + example + "\n";
  return out;
}

std::string group_help(std::string_view group) {
  const std::string prefix = group.empty() ? "" : std::string(group) + " ";
  std::string out = "Usage:  edgeswarm " + prefix + "COMMAND\n";
  if (group.empty()) out += "\nRun containers on a small cluster of boards.\n";
  out += "\nCommands:\n";
  if (group.empty())
    out +=
        two_columns("  daemon", "Run the daemon on this node (other commands connect to it)", 21);
  for (const Command& command : all_commands()) {
    if (command.name.starts_with(prefix))
      out += two_columns("  " + std::string(command.name), command.summary, 21);
  }
  out += flag_list("Global options", global_flags());
  if (group.empty()) {
    out +=
        "\nExamples:\n"
        "  edgeswarm init                                      on the first board\n"
        "  edgeswarm join TOKEN                                on every other board\n"
        "  edgeswarm service create --name web --network host busybox httpd -f\n"
        "  edgeswarm service ps web\n";
  }
  return out + "\nRun `edgeswarm " + prefix +
         "COMMAND --help` for more information on a command.\n";
}

Description describe(const Command& command, Console& console) {
  Description description;
  Call call{command, {}, console, "", nullptr, &description};
  static_cast<void>(command.run(call));
  for (FlagHelp& flag : global_flags(command.is_client))
    description.flags.push_back(std::move(flag));
  std::ranges::stable_sort(description.flags, {}, sort_key);
  return description;
}

std::vector<const Command*> commands_of(const Call& call) {
  std::vector<const Command*> all;
  if (call.daemon != nullptr) all.push_back(call.daemon);
  for (const Command& command : all_commands()) all.push_back(&command);
  return all;
}

}  // namespace es::cli
