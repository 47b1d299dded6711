#include "services/client/engine/credential_helper.h"

#include <unistd.h>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/local_program.h"
#include "services/client/console/document.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

// The protocol defines these two texts.
constexpr std::string_view kNoCredentialsAnswer = "credentials not found in native keychain";
constexpr std::string_view kIdentityTokenUser = "<token>";

// A user at a terminal may have to type a passphrase. The daemon closes an idle connection after 60 s.
Duration helper_timeout() { return seconds(isatty(STDERR_FILENO) != 0 ? 50 : 20); }

Error helper_failure(const std::string& program, const os::ProgramAnswer& answer) {
  std::string_view reason = trimmed(answer.output);
  if (reason.empty()) reason = trimmed(answer.errors);
  reason = reason.substr(0, reason.find_first_of("{\n"));  // a JSON object may hold the secret
  if (reason.empty())
    return precondition(program + " has failed with exit code " + std::to_string(answer.exit_code));
  return precondition(program + " has failed: " + shortened(reason, 256));
}

}  // namespace

Result<RegistryLogin> CredentialHelper::get() const {
  ES_TRY(const os::ProgramAnswer answer,
         os::ask_program({program, "get"}, {server, helper_timeout()}));
  RegistryLogin login;
  if (trimmed(answer.output) == kNoCredentialsAnswer) return login;
  if (answer.exit_code != 0) return helper_failure(program, answer);
  const Json document = json::parse(answer.output).value_or({});
  const Json* const user = json::find_member(document, "Username");
  const Json* const secret = json::find_member(document, "Secret");
  if (user == nullptr || secret == nullptr)
    return precondition("the answer of " + program + " is not JSON with Username and Secret");
  if (text_of(*user) == kIdentityTokenUser) {
    login.identity_token = text_of(*secret);
  } else {
    login.user = text_of(*user);
    login.password = text_of(*secret);
  }
  return login;
}

Status CredentialHelper::store(const std::string& user, const std::string& password) const {
  const Json login{{"ServerURL", server}, {"Username", user}, {"Secret", password}};
  ES_TRY(const os::ProgramAnswer answer,
         os::ask_program({program, "store"}, {json::print(login), helper_timeout()}));
  if (answer.exit_code != 0) return helper_failure(program, answer);
  return {};
}

Status CredentialHelper::erase() const {
  ES_TRY(const os::ProgramAnswer answer,
         os::ask_program({program, "erase"}, {server, helper_timeout()}));
  if (answer.exit_code == 0) return {};
  // Each helper has words of its own for a login that was not there.
  if (const auto left = get(); left.ok() && left->empty()) return {};
  return helper_failure(program, answer);
}

}  // namespace es::client
