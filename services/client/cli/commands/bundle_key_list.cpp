// bundle key-list: the only command that needs the root key
// (docs/internals/design/security.md#the-root-key).

#include <algorithm>
#include <set>

#include "core/base/amount.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/key_files.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/engine/signing_key.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::cli {

namespace {

// Nothing resets the version of a list, so there must always be room for a higher one.
constexpr uint64_t kMaxKeyListVersion = uint64_t{1} << 53;

Result<std::vector<std::string>> read_listed_keys(const std::vector<std::string>& sources,
                                                  const crypto::PrivateKey& root_key) {
  std::set<std::string> keys;
  for (const std::string& source : sources) {
    const auto private_key = read_signing_key(source);
    ES_TRY(const std::string key,
           private_key.ok() ? bundle::signer_of(*private_key) : bundles::read_public_key(source));
    if (key == bundle::signer_of(root_key))
      return invalid(source + " is the root key, which must stay offline; list only other keys");
    keys.insert(key);
  }
  if (keys.size() > bundle::kMaxListedKeys)
    return over_limit("a list can have at most " + std::to_string(bundle::kMaxListedKeys) +
                      " keys");
  return std::vector(keys.begin(), keys.end());
}

}  // namespace

Result<int> bundle_key_list(Call& call) {
  std::string root_file;
  std::vector<std::string> sources;
  uint64_t version = 0;
  Syntax syntax(call, {"bundle key-list --root-key root.key -k laptop.key.pub keys.list"});
  syntax.text(root_file, "root-key", "FILE", "Sign with this private key, which you keep offline");
  syntax.texts(sources, "k,key", "KEY",
               "File or digest of a key that may sign bundles; can be repeated");
  syntax.value("version", "N", "Number of the list; nodes reject older lists (default: Unix time)",
               [&version](const std::string& text) -> Status {
                 version = parse_count(text).value_or(0);
                 if (version != 0 && version <= kMaxKeyListVersion) return {};
                 return invalid("must be from 1 to " + std::to_string(kMaxKeyListVersion));
               });
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (root_file.empty()) return syntax.usage_error("missing --root-key FILE");
  if (sources.empty()) return syntax.usage_error("the list would be empty; use --key");

  ES_TRY(const crypto::PrivateKey root_key, read_signing_key(root_file));
  ES_TRY(auto keys, read_listed_keys(sources, root_key));
  // The file may be a key that was named by mistake. An offline computer may have a wrong clock.
  const auto last = os::exists(paths[0]) ? bundles::read_key_list(paths[0]) : bundle::KeyList();
  if (!last.ok()) return invalid(paths[0] + " exists, and is not a key list; choose another file");
  const auto now = static_cast<uint64_t>(call.console.now().ns / seconds(1).ns);
  if (version == 0) version = std::max(now, last->version + 1);
  if (version <= last->version)
    return invalid(paths[0] + " has version " + std::to_string(last->version) +
                   "; give a higher --version, or none");
  const bundle::KeyList list = bundle::sign_key_list(version, std::move(keys), root_key);
  ES_CHECK(os::write_file_atomically(paths[0], list.text + "\n", 0644));
  if (last->version != 0 && last->root_key != list.root_key)
    call.console.warn(
        "WARNING: the last list had another root key, whose boards refuse this one\n");
  call.console.out("Signed key list " + std::to_string(version) +
                   ". Put it into each bundle with --key-list.\n"
                   "Repeat --url and --window there, or sites return to those of their cards.\n"
                   "The list counts on boards with this setting:\nroot-key = " +
                   list.root_key + "\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
