#include <algorithm>
#include <set>
#include <span>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

// The scripts call this program for each completion, so they never get out of date. If it prints
// nothing, they complete file names.
constexpr std::pair<std::string_view, std::string_view> kScripts[] = {
    {"bash", R"sh(_edgeswarm() {
  local words
  read -ra words <<<"${COMP_LINE:0:COMP_POINT}."
  words[-1]=${words[-1]%.}
  mapfile -t COMPREPLY < <(edgeswarm completion words "${words[@]:1}" 2>/dev/null)
  COMPREPLY=("${COMPREPLY[@]#"${words[-1]%"$2"}"}")
}
complete -o default -F _edgeswarm edgeswarm
)sh"},
    {"zsh", R"sh(#compdef edgeswarm
_edgeswarm() {
  compadd -- ${(f)"$(edgeswarm completion words "${(@)words[2,CURRENT]}" 2>/dev/null)"} || _files
}
if [[ $funcstack[1] == _edgeswarm ]]; then _edgeswarm; else compdef _edgeswarm edgeswarm; fi
)sh"},
    {"fish", R"sh(function __edgeswarm_words
  set -l word (commandline -ct)
  edgeswarm completion words (commandline -opc)[2..] "$word" 2>/dev/null | string match '*'
  or __fish_complete_path "$word"
end
complete -c edgeswarm -f -a '(__edgeswarm_words)'
)sh"}};

// Maps a placeholder in a command's usage to the API list that has its possible values.
struct NameSource {
  std::string_view metavar;
  const char* target;
  const char* name;
  const char* list = nullptr;  // where the response has the list; null: it is the list
};
constexpr NameSource kNameSources[] = {
    {"SERVICE", "/services", "/Spec/Name"},
    {"STACK", "/services", "/Spec/Labels/com.docker.stack.namespace"},
    {"NODE", "/nodes", "/Description/Hostname"},
    {"NETWORK", "/networks", "/Name"},
    {"VOLUME", "/volumes", "/Name", "/Volumes"},
    {"SECRET", "/secrets", "/Spec/Name"},
    {"CONFIG", "/configs", "/Spec/Name"},
    {"IMAGE", "/images/json", "/RepoTags/0"},
    {"CONTAINER", "/containers/json", "/Names/0"}};

// Returns the word of `usage` that stands for the argument at `position`; empty if there is none.
std::string_view placeholder_at(std::string_view usage, size_t position) {
  std::vector<std::string_view> all = split_nonempty(usage, ' ');
  std::erase(all, "[OPTIONS]");
  if (position < all.size()) return all[position];
  return usage.ends_with("...") || usage.ends_with("...]") ? all.back() : "";
}

void add_names(const Call& call, const NameSource& source, std::set<std::string>& found) {
  const auto add = [&](const Json& object) {
    const std::string name = text_at(object, source.name);
    if (!name.empty()) found.insert(one_line(name.substr(name.starts_with('/') ? 1 : 0)));
    return Status();
  };
  EngineClient engine(call.endpoint);
  if (source.list == nullptr) return static_cast<void>(engine.for_each(source.target, add));
  const Result<Json> response = engine.get(source.target);
  if (!response.ok()) return;
  for (const Json& object : value_at(*response, source.list)) static_cast<void>(add(object));
}

// `words` follow the name of the command. The last one is to be completed.
void add_arguments(Call& call, const Command& command, std::span<const std::string> words,
                   std::set<std::string>& found) {
  const std::vector<FlagHelp> flags = describe(command, call.console).flags;
  size_t position = 0;
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    const bool takes_value = std::ranges::any_of(flags, [&](const FlagHelp& flag) {
      return !flag.metavar.empty() && (words[i] == long_name(flag.names) ||
                                       words[i] == long_name(cut_at(flag.names, ',').first));
    });
    if (takes_value && ++i + 1 == words.size()) return;
    if (!takes_value && (words[i] == "-" || !words[i].starts_with('-'))) ++position;
  }
  if (words.back().starts_with('-')) {
    for (const FlagHelp& flag : flags) found.insert(long_name(flag.names));
    return;
  }
  const std::string_view placeholder = placeholder_at(command.usage, position);
  const auto is_meant = [&](const NameSource& source) {
    return placeholder.find(source.metavar) != placeholder.npos;
  };
  if (std::ranges::none_of(kNameSources, is_meant) || !select_manager(call).ok()) return;
  for (const NameSource& source : kNameSources) {
    if (is_meant(source)) add_names(call, source, found);
  }
}

// The last word is the one to complete.
void complete(Call& call, const std::vector<std::string>& words) {
  std::string typed;
  for (size_t i = 0; i + 1 < words.size(); ++i) typed += words[i] + " ";
  std::set<std::string> found;
  for (const Command* command : commands_of(call)) {
    std::vector<std::string_view> names = split_nonempty(command->alias, ',');
    names.push_back(command->name);
    for (const std::string_view name : names) {
      if (typed.starts_with(std::string(name) + " "))
        add_arguments(call, *command, std::span(words).subspan(split_nonempty(name, ' ').size()),
                      found);
      if (name.starts_with(typed) && !is_hidden(*command))
        found.emplace(cut_at(name.substr(typed.size()), ' ').first);
    }
  }
  for (const std::string& one : found) {
    if (one.starts_with(words.back())) call.console.out(one + "\n");
  }
}

}  // namespace

Result<int> completion(Call& call) {
  Syntax syntax(call, {"completion bash > /etc/bash_completion.d/edgeswarm",
                       "completion zsh > /usr/local/share/zsh/site-functions/_edgeswarm",
                       "completion fish > ~/.config/fish/completions/edgeswarm.fish"});
  auto& words = syntax.arguments(1, SIZE_MAX);
  syntax.stop_at_first_argument();
  if (const auto code = syntax.parse()) return *code;

  if (words.size() > 1 && words[0] == "words") {
    complete(call, {words.begin() + 1, words.end()});
    return kExitSuccess;
  }
  for (const auto& [shell, script] : kScripts) {
    if (words.size() > 1 || words[0] != shell) continue;
    call.console.out(script);
    return kExitSuccess;
  }
  return syntax.usage_error("the shell must be bash, zsh or fish");
}

}  // namespace es::client::cli
