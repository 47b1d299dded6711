#include "services/client/cli/args/passphrase.h"

#include <unistd.h>

#include "core/base/text.h"
#include "core/model/backup_schedule.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/console/terminal.h"

namespace es::client::cli {

namespace {

crypto::Secret ask_secret(const Console& console, std::string_view question) {
  std::string line = prompt(console, question, true);
  crypto::Secret secret(line);
  crypto::wipe_memory(line.data(), line.size());
  return secret;
}

Result<crypto::Secret> read_raw_passphrase(const Console& console, const std::string& key_file) {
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
  if (!secret.empty()) return secret;
  return invalid(key_file.empty() ? "no passphrase was entered; enter one, or use --key-file"
                                  : "the key file " + key_file + " is empty");
}

Result<crypto::Secret> typed_form_of(const crypto::Secret& raw, const std::string& key_file) {
  ES_TRY(std::string text,
         os::plain_text(raw.view(), key_file.empty() ? "standard input" : key_file));
  crypto::Secret words(std::string_view(text).substr(0, text.find_last_not_of('\n') + 1));
  crypto::wipe_memory(text.data(), text.size());
  return words;
}

}  // namespace

void declare_key_file(Syntax& syntax, std::string& path) {
  syntax.text(path, "k,key-file", "FILE",
              "Use the content of FILE as the passphrase (default: ask, or read a line of standard "
              "input)");
}

Result<std::vector<crypto::Secret>> read_passphrases(const Console& console,
                                                     const std::string& key_file) {
  ES_TRY(crypto::Secret raw, read_raw_passphrase(console, key_file));
  std::vector<crypto::Secret> passphrases;
  if (auto words = typed_form_of(raw, key_file);
      words.ok() && !words->empty() && words->view() != raw.view())
    passphrases.push_back(std::move(*words));
  passphrases.push_back(std::move(raw));
  return passphrases;
}

Result<crypto::Secret> read_new_passphrase(const Console& console, const std::string& key_file) {
  ES_TRY(const crypto::Secret raw, read_raw_passphrase(console, key_file));
  ES_TRY(crypto::Secret secret, typed_form_of(raw, key_file));
  // Nobody sees such white space, so nobody would type it.
  if (!key_file.empty() && trimmed(secret.view()).size() != secret.size())
    return invalid("the passphrase in " + key_file +
                   " begins or ends with white space; remove that");
  if (secret.size() < kMinPassphraseBytes)
    return invalid("the passphrase protects all secrets of the cluster, and needs at least " +
                   std::to_string(kMinPassphraseBytes) + " characters");
  if (key_file.empty() && isatty(STDIN_FILENO) == 1 &&
      ask_secret(console, "The same again: ").view() != raw.view())
    return invalid("the two passphrases differ");
  return secret;
}

}  // namespace es::client::cli
