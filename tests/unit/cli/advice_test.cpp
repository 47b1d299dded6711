// What the command line answers to a command that it lacks.

#include "services/client/cli/args/advice.h"

#include <algorithm>

#include "core/base/text.h"
#include "doctest/doctest.h"
#include "services/client/cli/args/help.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/cli.h"
#include "services/client/cli/commands.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

// The command that the answer to `typed` names, without "edgeswarm"; empty if it names none.
std::string suggestion_for(std::string_view typed) {
  Recorder recorder;
  const std::vector<std::string_view> words = split_nonempty(typed, ' ');
  CHECK(dispatch({words.begin(), words.end()}, "", recorder.console) == kExitUsage);
  const std::string_view quoted = cut_at(cut_at(recorder.err, '\n').first, '`').second;
  return std::string(cut_at(cut_at(quoted, '`').first, ' ').second);
}

// Whether a command line begins with a command, and has only flags of that command.
bool is_valid_command_line(std::string_view line) {
  const std::vector<std::string_view> words = split_nonempty(line, ' ');
  const Command* command = find_command(words[0]);
  if (command == nullptr && words.size() > 1)
    command = find_command(std::string(words[0]) + " " + std::string(words[1]));
  if (command == nullptr) return false;
  Recorder recorder;
  const std::vector<FlagHelp> flags = describe(*command, recorder.console).flags;
  return std::ranges::all_of(words, [&](std::string_view word) {
    return !word.starts_with("--") || std::ranges::any_of(flags, [&](const FlagHelp& flag) {
      return long_name(flag.names) == word;
    });
  });
}

struct Suggestion {
  const char* typed;
  const char* meant;
};

TEST_CASE("a habit from another program leads to the command that does the same") {
  for (const Suggestion& one : {
           // Docker
           Suggestion{"service restart web", "service update --force SERVICE"},
           {"service exec web sh", "exec SERVICE COMMAND"},
           {"service cp web:/etc/hosts .", "cp SERVICE:PATH ."},
           {"service top web", "top SERVICE"},
           {"service stats", "stats SERVICE"},
           {"stack update shop", "stack deploy -c FILE STACK"},
           {"stack diff", "stack deploy --dry-run -c FILE STACK"},
           {"stack inspect shop", "stack services STACK"},
           {"node drain pi-3", "node update --availability drain NODE"},
           {"node join", "join TOKEN"},
           {"node leave", "leave"},
           {"swarm token", "join-token worker"},
           {"swarm create", "init"},
           {"container start 3kx9", "service scale SERVICE=1"},
           // Other programs for backups
           {"backup site.backup", "backup create FILE"},
           {"backup --volumes site.backup", "backup create FILE"},
           {"backup status", "backup schedule"},
           {"backup verify site.backup", "backup inspect FILE"},
           // Compose
           {"compose up -d", "stack deploy"},
           {"up", "stack deploy"},
           {"rollback", "stack rollback STACK"},
           {"run web ls", "stack run SERVICE COMMAND"},
           {"compose down", "stack rm STACK"},
           {"compose ps", "stack ps STACK"},
           {"compose ls", "stack ls"},
           {"compose config", "stack config -c FILE"},
           {"compose logs -f", "stack logs STACK"},
           {"compose restart", "service update --force SERVICE"},
           // kubectl
           {"apply -f app.yaml", "stack deploy -c FILE STACK"},
           {"get pods", "service ps SERVICE"},
           {"get nodes", "node ls"},
           {"get events", "events"},
           {"get anything", "service ls"},
           {"describe web", "service inspect --pretty SERVICE"},
           {"describe node pi-1", "node inspect --pretty NODE"},
           {"edit web", "service update SERVICE"},
           {"expose web", "service update --publish-add PORT SERVICE"},
           {"delete web", "service rm SERVICE"},
           {"rollout restart web", "service update --force SERVICE"},
           {"rollout undo web", "service rollback SERVICE"},
           {"cordon pi-3", "node update --availability pause NODE"},
           {"uncordon pi-3", "node update --availability active NODE"},
           {"label pi-3 a=b", "node update --label-add KEY=VALUE NODE"},
           {"cluster-info", "info"},
           {"scale web=2", "service scale"},
           // systemctl
           {"service stop web", "service scale SERVICE=0"},
           {"service start web", "service scale SERVICE=1"},
           {"service status web", "service ps SERVICE"},
           {"service reload web", "service update --force SERVICE"},
           // other verbs, plurals, and verbs without their noun
           {"volume delete data", "volume rm"},
           {"secret add key", "secret create"},
           {"network show back", "network inspect"},
           {"nodes", "node ls"},
           {"services", "service ls"},
           {"deploy", "stack deploy"},
           {"promote pi-2", "node promote"},
       }) {
    CAPTURE(std::string(one.typed));
    CHECK(suggestion_for(one.typed) == one.meant);
    CHECK(is_valid_command_line(one.meant));
  }
}

TEST_CASE("a misspelling leads to the similar word, and another word to nothing") {
  for (const Suggestion& one : {
           Suggestion{"servce ls", "service"},
           {"service lss", "service ls"},
           {"stack depoly", "stack deploy"},
           {"swarm inti", "swarm init"},
           {"volme ls", "volume"},
           {"exce", "exec"},
           {"deamon", "daemon"},
           {"service suspend", ""},
           {"network up", ""},
           {"xyzzy", ""},
       }) {
    CAPTURE(std::string(one.typed));
    CHECK(suggestion_for(one.typed) == one.meant);
  }
}

}  // namespace
}  // namespace es::client::cli
