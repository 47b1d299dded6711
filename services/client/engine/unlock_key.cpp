#include "services/client/engine/unlock_key.h"

#include "core/model/unlock_key.h"
#include "platform/linux/crypto/random.h"
#include "services/client/console/document.h"

namespace es::client {

static std::string unlock_key_lines(const std::string& key, bool quiet) {
  if (quiet) return key + "\n";
  return "After each start of a manager, run `edgeswarm unlock` and enter this key:\n\n    " + key +
         "\n\nKeep it in a safe place. Without it, managers cannot start.\n";
}

Status print_unlock_key(const Console& console, EngineClient& engine, bool quiet) {
  ES_TRY(const Json response, engine.get("/swarm/unlockkey"));
  const std::string key = text_at(response, "/UnlockKey");
  if (key.empty())
    return precondition(
        "there is no unlock key; to get one, run `edgeswarm swarm update --autolock`");
  console.out(unlock_key_lines(key, quiet));
  return {};
}

Status set_new_unlock_key(const Console& console, EngineClient& engine, bool quiet,
                          const std::function<Status(const std::string& key)>& send) {
  const std::string key = format_unlock_key(crypto::random_bytes(kUnlockKeyBytes));
  console.out(unlock_key_lines(key, quiet));
  const Status sent = send(key);
  // This read waits behind the one after which the manager changes the lock of its disk.
  const Result<Json> current = sent.ok() ? engine.get("/swarm/unlockkey") : sent.error();
  if (!current.ok()) {
    console.err(
        "The new key may not be in effect. Keep it, and any earlier key, until `edgeswarm "
        "unlock-key` shows which one is.\n");
    return current.error();
  }
  if (text_at(*current, "/UnlockKey") == key) return {};
  // Another client has changed the key since.
  console.err("That key is not in effect. Keep the following one instead.\n");
  return print_unlock_key(console, engine, quiet);
}

}  // namespace es::client
