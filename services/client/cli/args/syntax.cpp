#include "services/client/cli/args/syntax.h"

#include <algorithm>

#include "core/base/closest_match.h"
#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/engine/endpoint.h"
#include "services/client/spec/values.h"
#include "services/shared/config/settings.h"

namespace es::client::cli {

std::string long_name(std::string_view names) {
  if (names.size() == 1) return "-" + std::string(names);
  const size_t comma = names.find(',');
  return "--" + std::string(comma == std::string_view::npos ? names : names.substr(comma + 1));
}

void Syntax::add(std::string_view names, Kind kind, Handler handler) {
  const bool has_letter = names.size() == 1 || names.find(',') == 1;
  options_.push_back(
      {has_letter ? names[0] : '\0', long_name(names), kind, std::move(handler), {}});
}

Syntax::Option* Syntax::find(std::string_view name) {
  const auto found = std::ranges::find(options_, name, &Option::name);
  return found == options_.end() ? nullptr : &*found;
}

Syntax::Option* Syntax::find(char letter) {
  const auto found = std::ranges::find(options_, letter, &Option::letter);
  return found == options_.end() ? nullptr : &*found;
}

// "--name", "--name=value", "--name value".
Status Syntax::read_long(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  const size_t equals = word.find('=');
  const std::string name = word.substr(0, equals);
  if (name == "--help") {
    wants_help_ = true;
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
Status Syntax::read_short(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  if (word == "-h" && find('h') == nullptr) {
    wants_help_ = true;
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
Result<std::vector<std::string>> Syntax::read_all() {
  std::vector<std::string> rest;
  const std::vector<std::string>& words = call_.arguments;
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
    } else if (stops_at_first_) {
      rest.insert(rest.end(), words.begin() + static_cast<ptrdiff_t>(at), words.end());
      break;
    } else {
      rest.push_back(word);
    }
  }
  return rest;
}

std::string Syntax::hint_for(const std::string& flag) const {
  std::vector<std::string> names{"--help"};
  for (const Option& one : options_) {
    if (one.kind != Kind::kRefused && one.name != "-H") names.push_back(one.name);
  }
  const auto suggestion = closest_match(flag.substr(0, flag.find('=')), names);
  return suggestion ? "; did you mean " + *suggestion + "?" : "";
}

Status Syntax::run_handler(const Option& option, const std::string& text) {
  const Status status = option.handler(text);
  if (status.ok()) return {};
  const Error& error = status.error();
  const std::string quoted = "\"" + shortened(text) + "\"";
  const bool explains_itself =
      error.code != Errc::kInvalid || text.empty() || error.message.starts_with(quoted);
  return Error{error.code,
               option.name + ": " + (explains_itself ? "" : quoted + ": ") + error.message};
}

Status Syntax::run_handlers() {
  for (const Option& one : options_) {
    for (const std::string& text : one.values) ES_CHECK(run_handler(one, text));
  }
  return {};
}

Syntax::Syntax(Call& call, std::initializer_list<std::string_view> examples)
    : call_(call), examples_(examples.begin(), examples.end()) {
  if (!call.command.is_client) return;
  add("H", Kind::kValue, [&call](const std::string& text) -> Status {
    ES_TRY(call.endpoint, parse_endpoint(text));
    call.context.reset();
    return {};
  });
  add("run-dir", Kind::kValue, [&call](const std::string& text) -> Status {
    if (text.empty()) return invalid("must be the directory of the daemon socket");
    call.endpoint = config::socket_in(text);
    call.context.reset();
    return {};
  });
  add("context", Kind::kValue, [&call](const std::string& text) -> Status {
    if (text.empty()) return invalid("must be the name of a context");
    call.endpoint = kDefaultSocket;
    call.context = text;
    return {};
  });
}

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
  flag_help_.push_back({std::string(names), std::string(metavar), std::string(help)});
  add(names, Kind::kValue, std::move(handler));
}

void Syntax::toggle(std::string_view names, std::string_view help, Handler handler) {
  flag_help_.push_back({std::string(names), "", std::string(help)});
  add(names, Kind::kToggle, [handler = std::move(handler)](const std::string& text) {
    return handler(text.empty() ? "true" : text);
  });
}

void Syntax::refuse(std::string_view names, std::string_view why) {
  add(names, Kind::kRefused,
      [message = std::string(why)](const std::string&) -> Status { return unsupported(message); });
}

void Syntax::hide(std::string_view names) {
  std::erase_if(flag_help_, [&](const FlagHelp& flag) { return flag.names == names; });
}

std::vector<std::string>& Syntax::arguments(size_t min, size_t max) {
  min_arguments_ = min;
  max_arguments_ = max;
  return arguments_;
}

void Syntax::stop_at_first_argument() { stops_at_first_ = true; }

std::optional<int> Syntax::parse() {
  if (call_.description != nullptr) {
    *call_.description = {flag_help_, examples_};
    return kExitSuccess;
  }
  auto read = read_all();
  if (wants_help_) {
    call_.console.out(command_help(call_.command, flag_help_, examples_));
    return kExitSuccess;
  }
  if (!read.ok()) return usage_error(read.error().message);
  const auto is_given = [](const Option* option) {
    return option != nullptr && !option->values.empty();
  };
  if (is_given(find('H')) && is_given(find("--run-dir")))
    return usage_error("-H and --run-dir both select the daemon socket; use only one of them");
  if (is_given(find("--context")) && (is_given(find('H')) || is_given(find("--run-dir"))))
    return usage_error("--context selects the daemon, so leave out -H and --run-dir");
  if (const Status status = run_handlers(); !status.ok())
    return usage_error(status.error().message);
  std::vector<std::string> rest = std::move(read).value();
  if (rest.size() < min_arguments_) return usage_error("missing argument");
  if (rest.size() > max_arguments_)
    return usage_error("unexpected argument \"" + rest[max_arguments_] + "\"");
  const auto empty = std::ranges::find(rest, "");
  // A container's command can have empty arguments.
  if (empty != rest.end() && !stops_at_first_)
    return usage_error("argument " + std::to_string(empty - rest.begin() + 1) + " is empty");
  arguments_ = std::move(rest);
  if (const Status selected = apply_context(call_); !selected.ok()) {
    call_.console.error("edgeswarm: " + one_line(selected.error().message) + "\n");
    return kExitFailure;
  }
  return std::nullopt;
}

Result<std::vector<std::string>> Syntax::parse_flags() {
  ES_TRY(std::vector<std::string> rest, read_all());
  ES_CHECK(run_handlers());
  return rest;
}

int Syntax::usage_error(const std::string& message) const {
  const std::string name = "edgeswarm " + std::string(call_.command.name);
  call_.console.error(name + ": " + one_line(message) + "\n");
  call_.console.err("\nUsage:  " + name + " " + std::string(call_.command.usage) + "\nRun `" +
                    name + " --help` for more information.\n");
  return kExitUsage;
}

}  // namespace es::client::cli
