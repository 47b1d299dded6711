#pragma once
// Syntax: the flags and arguments of a command, also of `daemon`. A command binds them to its
// variables and calls parse(). This class also handles --help, the global flags, and errors in the
// command line. We do not use CLI11, because it adds the C++ library's streams and locales to a
// static binary, about 1 MB (docs/decisions/0003-no-streams.md).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/cli/command.h"

namespace es::cli {

// Returns the path of the daemon's socket from unix://PATH. Errors: kInvalid.
Result<std::string> parse_host(const std::string& text);

// Returns the name of a flag for messages: "--quiet" for "q,quiet", "-H" for "H".
std::string long_name(std::string_view names);

class Syntax {
 public:
  // `call` outlives the syntax. `examples` are lines for --help, without the program's name.
  Syntax(Call& call, std::initializer_list<std::string_view> examples);
  ~Syntax();
  Syntax(const Syntax&) = delete;
  Syntax& operator=(const Syntax&) = delete;

  // Names are "quiet" or "q,quiet"; `word` is the name of the value in --help. The bound variables
  // outlive parse().
  void flag(bool& value, std::string_view names, std::string_view help);
  void text(std::string& value, std::string_view names, std::string_view word,
            std::string_view help);
  void texts(std::vector<std::string>& values, std::string_view names, std::string_view word,
             std::string_view help);
  // Called for each use of the flag, after all flags have been read. An error means that the user
  // made a mistake.
  using Take = std::function<Status(const std::string& text)>;
  void value(std::string_view names, std::string_view word, std::string_view help, Take take);
  // Like value(), but for a flag without a value: "--init" is "true", "--init=false" is "false".
  void toggle(std::string_view names, std::string_view help, Take take);
  // Refuses a Docker flag that is not supported, with the message `why`. Does not list it in
  // --help.
  void refuse(std::string_view names, std::string_view why);

  void arguments(std::vector<std::string>& values, size_t min, size_t max);
  // Treats all words after the first argument as arguments: they are a command for a container.
  void stop_at_first_argument();

  // Returns nothing if the command can run, or its exit code after help or an error.
  std::optional<int> parse();

  // Prints the error in the command line, and how to get help. Returns kMisused.
  int misuse(const std::string& message) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace es::cli
