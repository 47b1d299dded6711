#include "services/client/cli/args/passphrase.h"

#include <unistd.h>

#include "core/model/backup_schedule.h"
#include "platform/linux/os/file.h"
#include "services/client/console/terminal.h"

namespace es::client::cli {

namespace {

crypto::Secret ask_secret(const Console& console, std::string_view question) {
  std::string line = prompt(console, question, true);
  crypto::Secret secret(line);
  crypto::wipe_memory(line.data(), line.size());
  return secret;
}

}  // namespace

void declare_key_file(Syntax& syntax, std::string& path) {
  syntax.text(path, "k,key-file", "FILE",
              "Use the content of FILE as the passphrase (default: ask, or read a line of standard "
              "input)");
}

Result<crypto::Secret> read_passphrase(const Console& console, const std::string& key_file,
                                       bool is_new) {
  crypto::Secret secret;
  if (key_file.empty()) {
    secret = ask_secret(console, "Passphrase of the backup: ");
  } else {
    // It may be a pipe, as from a password manager.
    ES_TRY(std::string text, os::read_file(key_file, os::kSmallFileBytes));
    secret = crypto::Secret(text);
    if (text.ends_with('\n')) secret.truncate(text.size() - 1);
    crypto::wipe_memory(text.data(), text.size());
  }
  if (secret.empty())
    return invalid(key_file.empty() ? "no passphrase was entered; enter one, or use --key-file"
                                    : "the key file " + key_file + " is empty");
  if (!is_new) return secret;
  if (secret.size() < kMinPassphraseBytes)
    return invalid("the passphrase protects all secrets of the cluster, and needs at least " +
                   std::to_string(kMinPassphraseBytes) + " characters");
  if (key_file.empty() && isatty(STDIN_FILENO) == 1 &&
      ask_secret(console, "The same again: ").view() != secret.view())
    return invalid("the two passphrases differ");
  return secret;
}

}  // namespace es::client::cli
