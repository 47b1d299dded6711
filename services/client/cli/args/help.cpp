#include "services/client/cli/args/help.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/client/cli/commands.h"
#include "services/client/console/human.h"

namespace es::client::cli {

namespace {

constexpr size_t kHelpColumns = 80;
// Leaves 44 of the 80 columns for the description. That of a longer flag starts on the next line.
constexpr size_t kMaxFlagColumns = 36;

// A line of the overview. It names commands, their first words, or aliases.
struct Topic {
  std::string_view heading;  // starts a section; empty: the line continues the one above
  std::string_view names;    // separated by ", "
  std::string_view text;
};

// The overview must fit a screen of 24 rows, or its beginning would scroll away. It lists a command
// that is missing here under "Other".
constexpr Topic kTopics[] = {
    {"Run containers on a small cluster of boards", "node add",
     "Install edgeswarm on a board, and add it"},
    {"", "stack deploy", "Run or update a Compose project"},
    {"", "status", "See whether all is well"},
    {"", "logs", "Show the output of a stack or service"},
    {"", "restart", "Restart a service"},
    {"", "exec", "Run a command in a service"},
    {"More commands", "stack, service, container, ps", "List, scale, stop and roll back"},
    {"", "network, volume, secret, config", "Manage what services use"},
    {"", "image, bundle, login, logout", "Bring images to the cluster"},
    {"", "cp, top, stats, port-forward", "Work with a running task"},
    {"", "dashboard, events, alert", "Watch the cluster"},
    {"", "backup, restore, upgrade", "Save and restore it; upgrade edgeswarm"},
    {"", "node, device, site, time, swarm", "Manage boards, cards, clocks and settings"},
    {"", "init, join, join-token, leave", "Form a cluster by hand, on its boards"},
    {"", "info, doctor, system, shutdown", "Show, check and stop one node"},
    {"", "context, completion, version", "Set up the command line"},
};

constexpr size_t kTopicColumns = 38;

// What the nouns mean, for the help of each.
constexpr std::pair<std::string_view, std::string_view> kNouns[] = {
    {"alert", "An alert is a URL to which the cluster posts its problems."},
    {"bundle", "A bundle is a signed file with images, stacks and edgeswarm itself."},
    {"config", "A config is a file that the cluster stores, and gives to tasks."},
    {"container", "A container runs one task. Tasks belong to services."},
    {"device", "A task that needs a device runs on a node that has it."},
    {"image", "Each node has its own images, and copies missing ones from the others."},
    {"network", "Services in one network reach each other by name."},
    {"node", "A node is a board in the cluster: a manager or a worker."},
    {"secret", "A secret is a file that the cluster stores encrypted, and gives to tasks."},
    {"service", "A service keeps a number of tasks running, all from one image."},
    {"site", "A site is a cluster that comes from a stack of cards, with no command typed."},
    {"stack", "A stack is what a compose file describes: services, and what they use."},
    {"swarm", "The swarm is the cluster as a whole."},
    {"volume", "A volume keeps data on one node. The tasks that mount it run there."},
};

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
  return {{"H", "URL", "ssh://[USER@]HOST or unix://PATH (or set $EDGESWARM_HOST)"},
          {"context", "NAME", "Use a board of this context (or set $EDGESWARM_CONTEXT)"},
          {"run-dir", "DIR", "Directory of the daemon socket (default /run/edgeswarm)"},
          help};
}

bool has_topic(const Command& command) {
  return std::ranges::any_of(kTopics, [&](const Topic& topic) {
    return std::ranges::any_of(split_nonempty(topic.names, ','), [&](std::string_view name) {
      return trimmed(name) == command.group();
    });
  });
}

std::string overview() {
  std::string out = "Usage:  edgeswarm [-H ssh://[USER@]HOST | --context NAME] COMMAND\n";
  for (const Topic& topic : kTopics) {
    if (!topic.heading.empty()) out += "\n" + std::string(topic.heading) + ":\n";
    out += two_columns("  " + std::string(topic.names), topic.text, kTopicColumns);
  }
  std::string others;
  for (const Command& command : all_commands()) {
    if (!has_topic(command) && !is_hidden(command))
      others += two_columns("  " + std::string(command.name), command.summary, kTopicColumns);
  }
  if (!others.empty()) out += "\nOther:\n" + others;
  return out + "\nRun `edgeswarm COMMAND --help` for its subcommands, options and examples.\n";
}

// The name of a command that starts with `prefix`: "swarm init" for `init`. Empty if it has none.
std::string_view name_with_prefix(const Command& command, std::string_view prefix) {
  if (command.name.starts_with(prefix)) return command.name;
  return command.alias.starts_with(prefix) ? cut_at(command.alias, ',').first : "";
}

}  // namespace

bool is_hidden(const Command& command) {
  constexpr std::string_view kHidden[] = {"daemon", "provision", "manual", "site apply",
                                          "system dial-stdio"};
  return std::ranges::count(kHidden, command.name) > 0;
}

std::string command_help(const Command& command, std::vector<FlagHelp> flags,
                         const std::vector<std::string>& examples) {
  std::ranges::stable_sort(flags, {}, sort_key);
  const std::string usage = "Usage:  edgeswarm " + std::string(command.name);
  std::string out = two_columns(usage, command.usage, usage.size() + 1, 1);
  out += "\n" + std::string(command.summary) + "\n";
  if (!command.alias.empty()) out += "\nAlias:\n";
  for (const std::string_view alias : split_nonempty(command.alias, ','))
    out += "  edgeswarm " + std::string(alias) + "\n";
  std::string subcommands;
  for (const Command& other : all_commands()) {
    if (other.name.starts_with(std::string(command.name) + " "))
      subcommands += two_columns("  " + std::string(other.name), other.summary, 21);
  }
  if (!subcommands.empty()) out += "\nCommands:\n" + subcommands;
  out += flag_list("Options", flags);
  out += flag_list("Global options", global_flags(command.is_client));
  if (!examples.empty()) out += "\nExamples:\n";
  for (const std::string& example : examples) out += "  edgeswarm " + example + "\n";
  return out;
}

std::string group_help(std::string_view group) {
  if (group.empty()) return overview();
  const std::string prefix = std::string(group) + " ";
  std::string out = "Usage:  edgeswarm " + prefix + "COMMAND\n";
  for (const auto& [noun, meaning] : kNouns) {
    if (noun == group) out += "\n" + std::string(meaning) + "\n";
  }
  out += "\nCommands:\n";
  for (const Command& command : all_commands()) {
    const std::string_view name = name_with_prefix(command, prefix);
    if (!name.empty() && !is_hidden(command))
      out += two_columns("  " + std::string(name), command.summary, 21);
  }
  return out + flag_list("Global options", global_flags()) + "\nRun `edgeswarm " + prefix +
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

}  // namespace es::client::cli
