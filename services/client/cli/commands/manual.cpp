// Makes manual pages from the table of commands, and from the flags that they declare.

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"

namespace es::client::cli {

namespace {

// One line of text; see groff_man(7).
std::string roff(std::string_view text) {
  std::string line = "\\&";
  for (const char c : text)
    line += c == '\\' ? "\\e" : c == '-' ? "\\-" : c == '\'' ? "\\(aq" : std::string(1, c);
  return line + "\n";
}

std::string page_name(const Command& command) {
  std::string name = "edgeswarm-" + std::string(command.name);
  std::ranges::replace(name, ' ', '-');
  return name;
}

std::string page_head(const std::string& name, std::string_view summary,
                      const std::string& synopsis) {
  return ".TH " + name + " 1 \"\" edgeswarm\n.ad l\n.nh\n.SH NAME\n" + name + " \\- " +
         roff(summary) + ".SH SYNOPSIS\n.B edgeswarm\n" + roff(synopsis);
}

std::string page_of(const Command& command, const Description& description) {
  std::string page = page_head(page_name(command), command.summary,
                               std::string(command.name) + " " + std::string(command.usage));
  for (const std::string_view alias : split_nonempty(command.alias, ','))
    page += ".br\n.B edgeswarm\n" + roff(alias) + roff(command.usage);
  page += ".SH OPTIONS\n";
  for (const FlagHelp& flag : description.flags) {
    const std::string letter = flag.names.find(',') == 1 ? "-" + flag.names.substr(0, 2) + " " : "";
    page +=
        ".TP\n.B " + roff(letter + long_name(flag.names) + " " + flag.metavar) + roff(flag.text);
  }
  page += ".SH EXAMPLES\n.nf\n";
  for (const std::string& example : description.examples) page += roff("edgeswarm " + example);
  return page + ".fi\n.SH SEE ALSO\n.BR edgeswarm (1)\n";
}

}  // namespace

Result<int> manual(Call& call) {
  Syntax syntax(call, {"manual /usr/local/share/man/man1"});
  auto& words = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_CHECK(os::make_directories(words[0], 0755));
  std::string overview = page_head("edgeswarm", "Run containers on a small cluster of boards",
                                   "COMMAND [OPTIONS] [ARG...]") +
                         ".SH COMMANDS\n";
  for (const Command* command : commands_of(call)) {
    const std::string name = page_name(*command);
    if (!is_hidden(*command)) overview += ".TP\n.BR " + name + " (1)\n" + roff(command->summary);
    ES_CHECK(os::write_file_atomically(words[0] + "/" + name + ".1",
                                       page_of(*command, describe(*command, call.console)), 0644));
  }
  overview +=
      ".SH EXIT STATUS\n0 on success, 1 after an error, and 2 for an invalid command line.\n";
  ES_CHECK(os::write_file_atomically(words[0] + "/edgeswarm.1", overview, 0644));
  return kExitSuccess;
}

}  // namespace es::client::cli
