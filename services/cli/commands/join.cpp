#include <fcntl.h>
#include <unistd.h>

#include "core/identity/join_token.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/json/json.h"
#include "services/json/write.h"
#include "services/schema/join.h"

namespace es::cli {

namespace {

constexpr size_t kMaxAddresses = 16;      // more than a cluster needs managers
constexpr size_t kMaxTokenBytes = 4'096;  // must exceed a token with kMaxTokenAddresses addresses

// Returns the first word of a file, or of standard input for "-". Errors: kIo, kInvalid.
Result<std::string> read_token(const std::string& path) {
  const std::string name = path == "-" ? "standard input" : path;
  ES_TRY(const std::string text, read_input(path, kMaxTokenBytes + 1));
  constexpr const char* kBlanks = " \t\r\n";
  const size_t from = text.find_first_not_of(kBlanks);
  if (from == text.npos || text.size() > kMaxTokenBytes)
    return invalid("no token found in " + name);
  return text.substr(from, text.find_first_of(kBlanks, from) - from);
}

}  // namespace

Result<int> join(Call& call) {
  schema::JoinRequest body;
  const auto member = [](std::string& value) {
    return [&value](const std::string& text) -> Status {
      value = text;
      return {};
    };
  };
};
std::vector<std::string> words;
Syntax syntax(call, {"join ESWTKN-1-…", "join ESWTKN-1-… 192.168.1.10:2377", "join - < token.txt"});
std::string token_file;
syntax.value("advertise-addr", "IP[:PORT]",
             "Address at which other nodes reach this one (default: detected)",
             member(body.advertise_address));
syntax.value("listen-addr", "IP[:PORT]",
             "Address to listen on (default: the daemon's --listen-addr)",
             member(body.listen_address));
syntax.value("availability", "AVAILABILITY",
             "Node availability: active, pause or drain (default active)",
             [&body](const std::string& text) -> Status {
               ES_CHECK(check_availability(text));
               from_string(text, body.availability);
               return {};
             });
syntax.value("data-path-addr", "IP",
             "Address or interface for overlay traffic (default: the advertise address)",
             member(body.data_path));
syntax.value("token", "TOKEN", "Join token, instead of the TOKEN argument", member(body.token));
syntax.text(token_file, "token-file", "FILE",
            "Read the token from FILE, to keep it out of the process list "
            "(TOKEN \"-\": read standard input)");
syntax.arguments(words, 0, kMaxAddresses + 1);
if (const auto code = syntax.parse()) return *code;
if (!token_file.empty()) {
  ES_TRY(body.token, read_token(token_file));
} else if (body.token.empty()) {
  if (words.empty())
    return syntax.usage_error(
        "missing TOKEN; to get one, run `edgeswarm join-token worker` on a manager");
  body.token = words.front();
  if (words.front() == "-") {
    ES_TRY(body.token, read_token("-"));
  }
  words.erase(words.begin());
}
body.addresses = words;

EngineClient engine(call.endpoint);
ES_TRY(const auto response,
       read_as<schema::JoinResponse>(engine.post("/edgeswarm/v1/join", json::write(body))));
call.console.out("This node joined the cluster as a " +
                 std::string(response.is_manager ? "manager" : "worker") + ".\n");
const auto token = identity::JoinToken::parse(body.token);
if (token.ok() && token->role == NodeRole::kManager && !response.is_manager)
  call.console.out("It is a candidate: the cluster promotes it when it needs a manager.\n");
return kExitSuccess;
}

}  // namespace es::cli
