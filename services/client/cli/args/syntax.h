#pragma once
// Syntax: the flags and arguments of a command, also of `daemon`. A command binds them to its
// variables and calls parse(). This class also handles --help, the global flags, and errors in the
// command line. We do not use CLI11, because it adds the C++ library's streams and locales to a
// static binary, about 1 MB (docs/internals/design/code.md#libraries).

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "services/client/cli/command.h"

namespace es::client::cli {

// Returns the name of a flag for messages: "--quiet" for "q,quiet", "-H" for "H".
std::string long_name(std::string_view names);

class Syntax {
 public:
  // `call` outlives the syntax. `examples` are lines for --help, without the program's name.
  Syntax(Call& call, std::initializer_list<std::string_view> examples);
  Syntax(const Syntax&) = delete;
  Syntax& operator=(const Syntax&) = delete;

  // flag(), text() and texts() bind a boolean flag, a flag with a value, and a repeatable flag to a
  // variable, which must outlive parse(). `names` is "quiet" or "q,quiet"; `metavar` is the
  // placeholder for the value in --help.
  void flag(bool& value, std::string_view names, std::string_view help);
  void text(std::string& value, std::string_view names, std::string_view metavar,
            std::string_view help);
  void texts(std::vector<std::string>& values, std::string_view names, std::string_view metavar,
             std::string_view help);
  // Called for each use of a flag, after all flags have been read, in the order of their
  // declaration. parse() reports its error as a usage error.
  using Handler = std::function<Status(const std::string& text)>;
  void value(std::string_view names, std::string_view metavar, std::string_view help,
             Handler handler);
  // Declares a flag whose value is optional: `handler` gets "true" for "--init", and "false" for
  // "--init=false".
  void toggle(std::string_view names, std::string_view help, Handler handler);
  // Declares an unsupported Docker flag. Using it fails with the message `why`; --help omits it.
  void refuse(std::string_view names, std::string_view why);
  // Leaves a declared flag out of --help, completion and the manual. It still works.
  void hide(std::string_view names);

  // Declares `min` to `max` positional arguments. Returns their list, which parse() fills.
  std::vector<std::string>& arguments(size_t min, size_t max);
  // Treats all words after the first argument as arguments: they are a command for a container.
  void stop_at_first_argument();

  // Returns nothing if the command can run, or its exit code after help or an error. Also selects
  // the endpoint, for which it may ask the boards of a context.
  std::optional<int> parse();
  // Takes the place of parse() for words from a file: prints nothing, and returns the arguments.
  // Errors: kInvalid.
  Result<std::vector<std::string>> parse_flags();

  // Prints `message`, the usage line, and how to get help. Returns kExitUsage.
  int usage_error(const std::string& message) const;

 private:
  enum class Kind { kValue, kToggle, kRefused };

  // A flag and the values from the command line. A value is after '=', or is the next word.
  struct Option {
    char letter = 0;   // 0: none
    std::string name;  // "--quiet", or "-H" for a flag without a long name
    Kind kind = Kind::kValue;
    Handler handler;
    std::vector<std::string> values;
  };

  void add(std::string_view names, Kind kind, Handler handler);
  Option* find(std::string_view name);
  Option* find(char letter);
  // Both parse words[at]. If the value is the next word, they advance `at` to it.
  Status read_long(const std::vector<std::string>& words, size_t& at);
  Status read_short(const std::vector<std::string>& words, size_t& at);
  Result<std::vector<std::string>> read_all();
  std::string hint_for(const std::string& flag) const;
  static Status run_handler(const Option& option, const std::string& text);
  Status run_handlers();

  Call& call_;
  std::vector<std::string> examples_;
  std::vector<Option> options_;
  std::vector<FlagHelp> flag_help_;
  std::vector<std::string> arguments_;
  size_t min_arguments_ = 0;
  size_t max_arguments_ = 0;
  bool stops_at_first_ = false;
  bool wants_help_ = false;
};

// Returns a handler that stores in `value` what `parse` makes of the text.
template <class T, class Parse>
Syntax::Handler parse_into(T& value, Parse parse) {
  return [&value, parse = std::move(parse)](const std::string& text) -> Status {
    ES_TRY(value, parse(text));
    return {};
  };
}

}  // namespace es::client::cli
