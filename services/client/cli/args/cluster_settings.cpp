#include "services/client/cli/args/cluster_settings.h"

#include "core/model/floating_address.h"
#include "core/model/manager_policy.h"
#include "core/model/reschedule_policy.h"
#include "services/client/console/document.h"
#include "services/client/spec/values.h"

namespace es::client::cli {

namespace {

// Docker's API has no fields for these settings, so they are labels of the cluster.
void declare_label_settings(Syntax& syntax, Json& changes) {
  const auto label = [&changes](std::string_view name, auto check) {
    return [&changes, name, check](const std::string& text) -> Status {
      ES_CHECK(check(name, text));
      changes["Labels"][std::string(name)] = text;
      return {};
    };
  };
  constexpr const char* kHelp[kRescheduleSettings.size()] = {
      "Time until the stateful tasks of a node that is down are replaced (default 1m)",
      "A node that returns within this time keeps its running tasks (default 10m)",
      "Time for nodes to appear after the whole cluster has started (default 30s)",
      "Time until a node that has returned gets its tasks back (default 30s)"};
  for (size_t i = 0; i < kRescheduleSettings.size(); ++i) {
    const std::string_view name = kRescheduleSettings[i].label;
    const std::string suffix(name.substr(name.rfind('.') + 1));
    syntax.value("reschedule-" + suffix, "DURATION", kHelp[i], label(name, check_reschedule_label));
  }
  syntax.value("managers", "N", "Keep 3, 5 or 7 managers automatically; 0: by hand (default 3)",
               label(kManagersLabel, check_manager_label));
  syntax.value("manager-replace-delay", "DURATION",
               "With --managers: time until a manager that is down is replaced (default 10m)",
               label(kManagerReplaceDelayLabel, check_manager_label));
}

}  // namespace

void declare_cluster_settings(Syntax& syntax, Json& changes) {
  const auto setting = [&changes](const char* group, const char* name, auto parse) {
    return [&changes, group, name, parse](const std::string& text) -> Status {
      ES_TRY(changes[group][name], parse(text));
      return {};
    };
  };
  syntax.toggle("autolock",
                "Require an unlock key to start a manager; --autolock=false turns this off",
                setting("EncryptionConfig", "AutoLockManagers", parse_bool));
  syntax.value("cert-expiry", "DURATION", "Validity of new node certificates (default 2160h)",
               setting("CAConfig", "NodeCertExpiry", parse_nanoseconds));
  syntax.value("dispatcher-heartbeat", "DURATION",
               "Heartbeat period; if above 5s, "
               "an unreachable node keeps its tasks for three periods",
               setting("Dispatcher", "HeartbeatPeriod", parse_nanoseconds));
  syntax.value("task-history-limit", "N", "Tasks to keep for each replica (default 5)",
               setting("Orchestration", "TaskHistoryRetentionLimit", parse_integer));
  declare_label_settings(syntax, changes);
  syntax.value("floating-addr", "CIDR", "Address that one node holds, or none",
               [&changes](const std::string& text) -> Status {
                 const bool is_none = text.empty() || text == "none";
                 if (!is_none) ES_CHECK(parse_floating_address(text));
                 changes["Labels"][kFloatingAddressLabel] = is_none ? "" : text;
                 return {};
               });
  syntax.refuse("external-ca", "external certificate authorities are not supported");
  for (const char* name : {"max-snapshots", "snapshot-interval"})
    syntax.refuse(name, "not supported: edgeswarm takes snapshots automatically");
}

}  // namespace es::client::cli
