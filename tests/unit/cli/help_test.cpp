// help.txt has the expected output of --help. ES_REWRITE=1 updates it: check the difference before
// you commit it.

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "core/base/text.h"
#include "doctest/doctest.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/cli.h"
#include "services/client/cli/commands.h"
#include "services/client/console/human.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

// Tests run at the root of the repository. With an absolute path, checkouts could not share their
// compiler cache.
constexpr const char* kGolden = "tests/unit/cli/help.txt";

std::string help_of(const std::string& name) {
  Recorder recorder;
  std::vector<std::string> words;
  std::istringstream split(name);
  for (std::string word; split >> word;) words.push_back(word);
  words.emplace_back("--help");
  CHECK(dispatch(words, "", recorder.console) == kExitSuccess);
  CHECK(recorder.err.empty());
  return recorder.out;
}

std::string all_help() {
  std::string all;
  std::vector<std::string> names{"", "node", "service", "image"};
  for (const Command& command : all_commands()) names.emplace_back(command.name);
  for (const std::string& name : names)
    all += "$ edgeswarm " + (name.empty() ? "" : name + " ") + "--help\n" + help_of(name) + "\n";
  return all;
}

TEST_CASE("--help of every command matches help.txt, and fits 80 columns") {
  const std::string help = all_help();
  if (std::getenv("ES_REWRITE") != nullptr) std::ofstream(kGolden) << help;
  std::ifstream file(kGolden);
  std::stringstream golden;
  golden << file.rdbuf();
  CHECK_MESSAGE(help == golden.str(), "help.txt differs; ES_REWRITE=1 updates it");
  std::istringstream lines(help);
  for (std::string line; std::getline(lines, line);) {
    CAPTURE(line);
    CHECK(text_width(line) <= 80);
  }
}

TEST_CASE("the overview fits one screen, and its help or that of a noun names every command") {
  const std::string overview = help_of("");
  CHECK(std::ranges::count(overview, '\n') < 24);
  CHECK(overview.find(":\n  node add ") == overview.find(":\n"));
  std::vector<std::string_view> listed;  // the words in the left column
  for (const std::string_view line : split_nonempty(overview, '\n')) {
    if (!line.starts_with("  ")) continue;
    const std::string_view left = line.substr(0, line.find("  ", 2));
    for (const std::string_view name : split_nonempty(left, ','))
      listed.push_back(cut_at(trimmed(name), ' ').first);
  }
  CHECK(std::ranges::count(listed, std::string_view("daemon")) == 0);
  for (const Command& command : all_commands()) {
    CAPTURE(command.name);
    const bool has_noun = command.group() != command.name;
    CHECK((std::ranges::count(listed, command.group()) > 0) == (has_noun || !is_hidden(command)));
    if (!has_noun) continue;
    const size_t row = help_of(command.group()).find("\n  " + std::string(command.name));
    CHECK((row == std::string::npos) == is_hidden(command));
  }
}

TEST_CASE("help is asked for in several ways") {
  const auto output_of = [](const std::vector<std::string>& words) {
    Recorder recorder;
    CHECK(dispatch(words, "", recorder.console) == kExitSuccess);
    CHECK(recorder.err.empty());
    return recorder.out;
  };
  const std::string create = help_of("service create");
  CHECK(output_of({"service", "create", "-h"}) == create);
  CHECK(output_of({"service", "create", "--replicas", "x", "-h"}) == create);
  CHECK(output_of({"help", "service", "create"}) == create);
  CHECK(output_of({"help", "service", "create", "busybox"}) == create);  // creates no service
  CHECK(output_of({"--run-dir", "/x", "help", "service", "create"}) == create);
  CHECK(output_of({"help", "service"}) == help_of("service"));
  for (const char* word : {"-h", "--help", "help"}) CHECK(output_of({word}) == help_of(""));

  // A command may have its own flag -h.
  Recorder recorder;
  Call call{*find_command("version"), {"-h", "x"}, recorder.console, ""};
  Syntax syntax(call, {});
  std::string given;
  syntax.text(given, "h,height", "N", "Height");
  CHECK_FALSE(syntax.parse());
  CHECK(given == "x");
}

TEST_CASE("every command has an example") {
  for (const Command& command : all_commands()) {
    CAPTURE(command.name);
    CHECK(help_of(std::string(command.name)).find("\nExamples:\n  edgeswarm ") !=
          std::string::npos);
  }
}

}  // namespace
}  // namespace es::client::cli
