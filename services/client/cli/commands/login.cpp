#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/human.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/spec/values.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

Result<int> login(Call& call) {
  std::string user;
  bool reads_input = false;
  Syntax syntax(call, {"login registry.lan:5000", "login -u alice --password-stdin < token.txt"});
  syntax.text(user, "u,username", "NAME", "User name");
  syntax.flag(reads_input, "password-stdin", "Read the password from standard input");
  syntax.refuse("p,password",
                "other users could read it in the process list; use --password-stdin");
  auto& words = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;

  if (user.empty() && !reads_input) user = prompt(call.console, "Username: ", false);
  if (user.empty()) return syntax.usage_error("missing user name; use --username");
  ES_TRY(std::string password,
         reads_input ? read_text_input("-", 16 << 10) : prompt(call.console, "Password: ", true));
  password.erase(password.find_last_not_of("\r\n") + 1);
  if (password.empty() || !is_utf8(password))
    return invalid("the password is empty, or is not UTF-8 text");
  const std::string registry = images::registry_of_address(words.empty() ? "" : words[0]);
  ES_CHECK(EngineClient(call.endpoint)
               .post("/auth",
                     {{"username", user}, {"password", password}, {"serveraddress", registry}}));
  ES_CHECK(store_credentials(call.console, registry, user, password));
  call.console.out("Login Succeeded\n");
  return kExitSuccess;
}

Result<int> logout(Call& call) {
  Syntax syntax(call, {"logout registry.lan:5000"});
  auto& words = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_CHECK(remove_credentials(images::registry_of_address(words.empty() ? "" : words[0])));
  return kExitSuccess;
}

}  // namespace es::client::cli
