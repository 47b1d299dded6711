#include "services/client/cli/cli.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "core/base/printable.h"
#include "services/client/cli/args/advice.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/commands.h"
#include "services/client/engine/endpoint.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

// The compiler has no pin, so a report of a fault must name it.
#ifdef __clang__
constexpr const char* kCompiler = __VERSION__;
#else
constexpr const char* kCompiler = "GCC " __VERSION__;
#endif

bool is_help(const std::string& word) { return word == "--help" || word == "-h" || word == "help"; }

// Removes the global flags before the command, and returns them. The caller adds them after the
// command's name, where each command parses them. --host becomes -H, and -c becomes --context, because
// a command may have its own flags with these names. Errors: kInvalid (a flag without its value).
Result<std::vector<std::string>> extract_global_flags(std::vector<std::string>& words) {
  constexpr std::string_view kHost = "--host";
  std::vector<std::string> flags;
  while (!words.empty()) {
    const std::string word = words.front() == "-c" ? "--context" : words.front();
    const bool takes_next =
        word == "-H" || word == kHost || word == "--run-dir" || word == "--context";
    const bool has_value = word.starts_with("--host=") || word.starts_with("--run-dir=") ||
                           word.starts_with("--context=") ||
                           (word.starts_with("-H") && word.size() > 2);
    if (!takes_next && !has_value) break;
    flags.push_back(word.starts_with(kHost) ? "-H" : word);
    if (word.starts_with("--host=")) flags.push_back(word.substr(kHost.size() + 1));
    words.erase(words.begin());
    if (!takes_next) continue;
    if (words.empty()) return invalid("flag " + word + " needs a value");
    flags.push_back(words.front());
    words.erase(words.begin());
  }
  return flags;
}

bool is_group(const std::string& word) {
  return std::ranges::any_of(all_commands(),
                             [&](const Command& one) { return one.name.starts_with(word + " "); });
}

// `words` are the arguments after `given`.
int unknown_command(const Console& console, std::string given,
                    const std::vector<std::string>& words) {
  const std::string first = given.substr(0, given.find(' '));
  const std::string longer = words.empty() ? given : given + " " + words.front();  // "compose up"
  std::string hint = advice_for(longer);
  if (!hint.empty())
    given = longer;
  else
    hint = advice_for(given);
  if (!hint.empty())
    hint = ": " + hint;
  else if (const std::string similar = similar_command(given); !similar.empty())
    hint = "; did you mean `edgeswarm " + similar + "`?";
  console.error("edgeswarm: unknown command \"" + one_line(given) + "\"" + hint + "\n");
  console.err("Run `edgeswarm " + (is_group(first) ? first + " " : "") +
              "--help` for a list of commands.\n");
  return kExitUsage;
}

int global_usage_error(const Console& console, const std::string& message) {
  console.error("edgeswarm: " + one_line(message) + "\n");
  console.err("Run `edgeswarm --help` for more information.\n");
  return kExitUsage;
}

Result<std::string> default_endpoint(const std::string& host) {
  if (host.empty()) return std::string(kDefaultSocket);
  auto endpoint = parse_endpoint(host);
  if (!endpoint.ok())
    return invalid("EDGESWARM_HOST: \"" + host + "\": " + endpoint.error().message);
  return endpoint;
}

int run_command(const Command& command, std::vector<std::string> words, const std::string& host,
                Console& console, const Command* daemon, const Onboard* onboard) {
  Call call{command, std::move(words), console, "", daemon};
  call.onboard = onboard;
  if (command.is_client) {
    auto endpoint = default_endpoint(host);
    if (!endpoint.ok()) return global_usage_error(console, endpoint.error().message);
    call.endpoint = std::move(*endpoint);
    if (host.empty()) call.context = "";
  }
  const Result<int> code = command.run(call);
  if (code.ok()) return *code;
  console.error("edgeswarm: " + one_line(code.error().message) + "\n");
  return exit_code_of(code.error());
}

constexpr const char* kTokenPrefix = "ESWTKN-";

// Overwrites join tokens as soon as they have been read, because all users of the machine can read
// the arguments of a process in /proc. With `join -` and --token-file, a token is never there.
void redact_join_tokens(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    char* token = std::strstr(argv[i], kTokenPrefix);
    if (token != nullptr) std::memset(token, 'x', std::strlen(token));
  }
}

}  // namespace

int dispatch(std::vector<std::string> words, const std::string& host, Console& console,
             const Command* daemon_command, const Onboard* onboard) {
  const auto globals = extract_global_flags(words);
  if (!globals.ok()) return global_usage_error(console, globals.error().message);
  // `help service create` is `service create --help`.
  const bool asks_for_help = words.size() > 1 && words.front() == "help";
  if (asks_for_help) words.erase(words.begin());
  if (words.empty() || is_help(words.front())) {
    console.out(group_help(""));
    return kExitSuccess;
  }
  if (words.front() == "--version") {
    console.out("edgeswarm " + std::string(version::kVersion) + " (" + kCompiler + ")\n");
    return kExitSuccess;
  }
  std::string name = words.front();
  words.erase(words.begin());
  if (is_group(name)) {
    if (words.empty() || is_help(words.front())) {
      console.out(group_help(name));
      return kExitSuccess;
    }
    name += " " + words.front();
    words.erase(words.begin());
  }
  const bool is_daemon = daemon_command != nullptr && name == daemon_command->name;
  const Command* const command = is_daemon ? daemon_command : find_command(name);
  if (command == nullptr) return unknown_command(console, name, words);
  if (asks_for_help) words = {"--help"};
  words.insert(words.begin(), globals->begin(), globals->end());
  return run_command(*command, std::move(words), host, console, daemon_command, onboard);
}

int run(int argc, char** argv, const Command& daemon, const Onboard* onboard) {
  Console console = system_console();
  const char* const host = std::getenv("EDGESWARM_HOST");
  std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  redact_join_tokens(argc, argv);
  return dispatch(std::move(words), host == nullptr ? "" : host, console, &daemon, onboard);
}

}  // namespace es::client::cli
