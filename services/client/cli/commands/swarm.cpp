#include "core/model/floating_address.h"
#include "services/client/cli/args/cluster_settings.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/engine_client.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

Result<bool> has_autolock(EngineClient& engine) {
  ES_TRY(const Json cluster, engine.get("/swarm"));
  return flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers");
}

}  // namespace

Result<int> swarm_update(Call& call) {
  Json changes = Json::object();
  Syntax syntax(call, {"swarm update --task-history-limit 2", "swarm update --autolock"});
  declare_cluster_settings(syntax, changes);
  if (const auto code = syntax.parse()) return *code;
  if (changes.empty()) return syntax.usage_error("specify at least one setting");

  EngineClient engine(call.endpoint);
  const auto edit = [&](Json& cluster) {
    cluster["Spec"].update(changes, true);
    if (Json& labels = cluster["Spec"]["Labels"];
        labels.contains(kFloatingAddressLabel) && text_of(labels[kFloatingAddressLabel]).empty())
      labels.erase(kFloatingAddressLabel);
    return Status();
  };
  const auto send = [&](const std::string& key) {
    changes["UnlockKey"] = key;
    return update_cluster(engine, edit, "");
  };
  const bool wants_lock = flag_at(changes, "/EncryptionConfig/AutoLockManagers");
  ES_TRY(const bool has_lock, wants_lock ? has_autolock(engine) : false);
  if (wants_lock && !has_lock) {
    ES_CHECK(set_new_unlock_key(call.console, engine, false, send));
  } else {
    ES_CHECK(update_cluster(engine, edit, ""));
    if (wants_lock) ES_CHECK(print_unlock_key(call.console, engine, false));
  }
  call.console.out("Cluster updated.\n");
  return kExitSuccess;
}

Result<int> swarm_ca(Call& call) {
  bool rotate = false;
  bool detach = false;
  bool quiet = false;
  Syntax syntax(call, {"swarm ca", "swarm ca --rotate"});
  syntax.flag(rotate, "rotate", "Rotate the root CA, all node certificates and both join tokens");
  syntax.flag(detach, "d,detach", "Do not wait for the rotation to finish on all nodes");
  syntax.flag(quiet, "q,quiet", "Do not show progress");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const auto edit = [](Json& cluster) {
    cluster["Spec"]["CAConfig"]["ForceRotate"] =
        number_at(cluster, "/Spec/CAConfig/ForceRotate") + 1;
    return Status();
  };
  if (rotate) ES_CHECK(update_cluster(engine, edit, ""));
  if (rotate && detach) return kExitSuccess;
  Json cluster;
  for (Polling poll; poll.next();) {
    ES_TRY(cluster, engine.get("/swarm"));
    if (!rotate || !flag_at(cluster, "/RootRotationInProgress")) break;
    if (poll.elapsed() > seconds(5) && !std::exchange(quiet, true))
      call.console.err("Waiting for all nodes; start or remove those that are down.\n");
  }
  call.console.out(text_at(cluster, "/TLSInfo/TrustRoot"));
  return kExitSuccess;
}

Result<int> swarm_unlock(Call& call) {
  Syntax syntax(call, {"unlock", "unlock < /media/usb/key.txt"});
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const Json node, engine.get("/info"));
  if (text_at(node, "/Swarm/LocalNodeState") != "locked") return invalid("this node is not locked");
  ES_CHECK(engine.post("/swarm/unlock",
                       {{"UnlockKey", prompt(call.console, "Enter the unlock key: ", true)}}));
  return kExitSuccess;
}

Result<int> swarm_unlock_key(Call& call) {
  bool rotate = false;
  bool quiet = false;
  Syntax syntax(call, {"unlock-key", "unlock-key --rotate"});
  syntax.flag(rotate, "rotate",
              "Replace the key; a manager that is down now still needs the old one");
  syntax.flag(quiet, "q,quiet", "Show only the key");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const auto send = [&](const std::string& key) {
    if (!quiet) call.console.out("Keep the old key, too, until each manager has taken this one.\n");
    const auto edit = [&](Json& cluster) {
      cluster["Spec"]["UnlockKey"] = key;
      return Status();
    };
    return update_cluster(engine, edit, "rotateManagerUnlockKey");
  };
  ES_TRY(const bool rotates, rotate ? has_autolock(engine) : false);
  ES_CHECK(rotates ? set_new_unlock_key(call.console, engine, quiet, send)
                   : print_unlock_key(call.console, engine, quiet));
  return kExitSuccess;
}

}  // namespace es::client::cli
