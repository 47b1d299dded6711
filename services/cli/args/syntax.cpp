#include "services/cli/args/syntax.h"

#include <algorithm>

#include "core/base/closest_match.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "services/cli/args/help.h"
#include "services/cli/args/values.h"
#include "services/cli/client/endpoint.h"
#include "services/cli/remote/board_selection.h"
#include "services/config/settings.h"

namespace es::cli {

std::string long_name(std::string_view names) {
  if (names.size() == 1) return "-" + std::string(names);
  const size_t comma = names.find(',');
  return "--" + std::string(comma == std::string_view::npos ? names : names.substr(comma + 1));
}

struct Syntax::State {
  State(Call& call_, std::initializer_list<std::string_view> lines)
      : call(call_), examples(lines.begin(), lines.end()) {}

  enum class Kind { kValue, kToggle, kRefused };

  // A flag and the values from the command line. A value is after '=', or is the next word.
  struct Option {
    char letter = 0;   // 0: none
    std::string name;  // "--quiet", or "-H" for a flag without a long name
    Kind kind = Kind::kValue;
    Handler handler;
    std::vector<std::string> values;
  };

  Call& call;
  std::vector<std::string> examples;
  std::vector<Option> options;
  std::vector<FlagHelp> flag_help;
  std::vector<std::string> long_names{"--help"};
  std::vector<std::string>* arguments = nullptr;
  size_t min_arguments = 0;
  size_t max_arguments = 0;
  bool stops_at_first = false;
  bool wants_help = false;

  void declare(std::string_view names, std::string_view metavar, std::string_view help) {
    flag_help.push_back({std::string(names), std::string(metavar), std::string(help)});
    long_names.push_back(long_name(names));
  }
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
};

void Syntax::State::add(std::string_view names, Kind kind, Handler handler) {
  const bool has_letter = names.size() == 1 || names.find(',') == 1;
  options.push_back({has_letter ? names[0] : '\0', long_name(names), kind, std::move(handler), {}});
}

Syntax::State::Option* Syntax::State::find(std::string_view name) {
  const auto found = std::ranges::find(options, name, &Option::name);
  return found == options.end() ? nullptr : &*found;
}

Syntax::State::Option* Syntax::State::find(char letter) {
  const auto found = std::ranges::find(options, letter, &Option::letter);
  return found == options.end() ? nullptr : &*found;
}

// "--name", "--name=value", "--name value".
Status Syntax::State::read_long(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  const size_t equals = word.find('=');
  const std::string name = word.substr(0, equals);
  if (name == "--help") {
    wants_help = true;
    return {};
  }
  Option* const option = find(name);
  if (option == nullptr) return invalid("unknown flag " + name + hint_for(word));
  if (equals != std::string::npos) {
    option->values.push_back(word.substr(equals + 1));
  } else if (option->kind != Kind::kValue) {
    option->values.emplace_back();
  } else if (at + 1 < words.size()) {
    option->values.push_back(words[++at]);
  } else {
    return invalid("flag " + word + " needs a value");
  }
  return {};
}

// "-q", "-dq", "-d=false", "-ePATH", "-e=PATH", "-e PATH".
Status Syntax::State::read_short(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  if (word == "-h" && find('h') == nullptr) {
    wants_help = true;
    return {};
  }
  for (size_t i = 1; i < word.size(); ++i) {
    Option* const option = find(word[i]);
    // The rest of the word may be a password, so messages never quote it.
    if (option == nullptr) return invalid(std::string("unknown flag -") + word[i] + hint_for(word));
    const bool has_equals = i + 1 < word.size() && word[i + 1] == '=';
    const size_t from = i + (has_equals ? 2 : 1);
    if (option->kind != Kind::kValue) {
      option->values.push_back(has_equals ? word.substr(from) : "");
      if (has_equals || option->kind == Kind::kRefused) break;
      continue;
    }
    if (from < word.size()) {
      option->values.push_back(word.substr(from));
    } else if (at + 1 < words.size()) {
      option->values.push_back(words[++at]);
    } else {
      return invalid("flag " + word + " needs a value");
    }
    break;
  }
  return {};
}

// Reads all flags, and returns the other words. Errors: kInvalid.
Result<std::vector<std::string>> Syntax::State::read_all() {
  std::vector<std::string> rest;
  const std::vector<std::string>& words = call.arguments;
  for (size_t at = 0; at < words.size(); ++at) {
    const std::string& word = words[at];
    if (word == "--") {
      rest.insert(rest.end(), words.begin() + static_cast<ptrdiff_t>(at) + 1, words.end());
      break;
    }
    if (word.starts_with("--")) {
      ES_CHECK(read_long(words, at));
    } else if (word.size() > 1 && word[0] == '-') {
      ES_CHECK(read_short(words, at));
    } else if (stops_at_first) {
      rest.insert(rest.end(), words.begin() + static_cast<ptrdiff_t>(at), words.end());
      break;
    } else {
      rest.push_back(word);
    }
  }
  return rest;
}

std::string Syntax::State::hint_for(const std::string& flag) const {
  const auto suggestion = closest_match(flag.substr(0, flag.find('=')), long_names);
  return suggestion ? "; did you mean " + *suggestion + "?" : "";
}

Status Syntax::State::run_handler(const Option& option, const std::string& text) {
  const Status status = option.handler(text);
  if (status.ok()) return {};
  const Error& error = status.error();
  const std::string quoted = "\"" + shortened(text) + "\"";
  const bool explains_itself =
      error.code != Errc::kInvalid || text.empty() || error.message.starts_with(quoted);
  return Error{error.code,
               option.name + ": " + (explains_itself ? "" : quoted + ": ") + error.message};
}

Status Syntax::State::run_handlers() {
  for (const Option& one : options) {
    for (const std::string& text : one.values) ES_CHECK(run_handler(one, text));
  }
  return {};
}

Syntax::Syntax(Call& call, std::initializer_list<std::string_view> examples)
    : state_(std::make_unique<State>(call, examples)) {
  if (!call.command.is_client) return;
  State& state = *state_;
  state.long_names.emplace_back("--run-dir");
  state.long_names.emplace_back("--context");
  state.add("H", State::Kind::kValue, [&call](const std::string& text) -> Status {
    ES_TRY(call.endpoint, parse_endpoint(text));
    call.context.reset();
    return {};
  });
  state.add("run-dir", State::Kind::kValue, [&call](const std::string& text) -> Status {
    if (text.empty()) return invalid("must be the directory of the daemon socket");
    call.endpoint = config::socket_in(text);
    call.context.reset();
    return {};
  });
  state.add("context", State::Kind::kValue, [&call](const std::string& text) -> Status {
    if (text.empty()) return invalid("must be the name of a context");
    call.endpoint = kDefaultSocket;
    call.context = text;
    return {};
  });
}

Syntax::~Syntax() = default;

void Syntax::flag(bool& value, std::string_view names, std::string_view help) {
  toggle(names, help, parse_into(value, parse_bool));
}

void Syntax::text(std::string& value, std::string_view names, std::string_view metavar,
                  std::string_view help) {
  this->value(names, metavar, help, [&value](const std::string& text) -> Status {
    value = text;
    return {};
  });
}

void Syntax::texts(std::vector<std::string>& values, std::string_view names,
                   std::string_view metavar, std::string_view help) {
  value(names, metavar, help, [&values](const std::string& text) -> Status {
    values.push_back(text);
    return {};
  });
}

void Syntax::value(std::string_view names, std::string_view metavar, std::string_view help,
                   Handler handler) {
  state_->declare(names, metavar, help);
  state_->add(names, State::Kind::kValue, std::move(handler));
}

void Syntax::toggle(std::string_view names, std::string_view help, Handler handler) {
  state_->declare(names, "", help);
  state_->add(names, State::Kind::kToggle, [handler = std::move(handler)](const std::string& text) {
    return handler(text.empty() ? "true" : text);
  });
}

void Syntax::refuse(std::string_view names, std::string_view why) {
  state_->add(
      names, State::Kind::kRefused,
      [message = std::string(why)](const std::string&) -> Status { return unsupported(message); });
}

void Syntax::arguments(std::vector<std::string>& values, size_t min, size_t max) {
  state_->arguments = &values;
  state_->min_arguments = min;
  state_->max_arguments = max;
}

void Syntax::stop_at_first_argument() { state_->stops_at_first = true; }

std::optional<int> Syntax::parse() {
  State& state = *state_;
  if (state.call.description != nullptr) {
    *state.call.description = {state.flag_help, state.examples};
    return kExitSuccess;
  }
  auto read = state.read_all();
  if (state.wants_help) {
    state.call.console.out(command_help(state.call.command, state.flag_help, state.examples));
    return kExitSuccess;
  }
  if (!read.ok()) return usage_error(read.error().message);
  const auto is_given = [](const State::Option* option) {
    return option != nullptr && !option->values.empty();
  };
  if (is_given(state.find('H')) && is_given(state.find("--run-dir")))
    return usage_error("-H and --run-dir both select the daemon socket; use only one of them");
  if (is_given(state.find("--context")) &&
      (is_given(state.find('H')) || is_given(state.find("--run-dir"))))
    return usage_error("--context selects the daemon, so leave out -H and --run-dir");
  if (const Status status = state.run_handlers(); !status.ok())
    return usage_error(status.error().message);
  std::vector<std::string> rest = std::move(read).value();
  if (rest.size() < state.min_arguments) return usage_error("missing argument");
  if (rest.size() > state.max_arguments)
    return usage_error("unexpected argument \"" + rest[state.max_arguments] + "\"");
  const auto empty = std::ranges::find(rest, "");
  // A container's command can have empty arguments.
  if (empty != rest.end() && !state.stops_at_first)
    return usage_error("argument " + std::to_string(empty - rest.begin() + 1) + " is empty");
  if (state.arguments != nullptr) *state.arguments = std::move(rest);
  if (const Status selected = apply_context(state.call); !selected.ok()) {
    state.call.console.err("edgeswarm: " + one_line(selected.error().message) + "\n");
    return kExitFailure;
  }
  return std::nullopt;
}

int Syntax::usage_error(const std::string& message) const {
  const Call& call = state_->call;
  const std::string name = "edgeswarm " + std::string(call.command.name);
  call.console.err(name + ": " + one_line(message) + "\n\nUsage:  " + name + " " +
                   std::string(call.command.usage) + "\nRun `" + name +
                   " --help` for more information.\n");
  return kExitUsage;
}

}  // namespace es::cli
