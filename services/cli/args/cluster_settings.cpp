#include "services/cli/args/cluster_settings.h"

#include <array>

#include "core/model/failover.h"
#include "core/model/floating_address.h"
#include "core/model/manager_policy.h"
#include "services/console/document.h"
#include "services/spec/values.h"

namespace es::cli {

namespace {

struct FailoverFlag {
  std::string_view name;
  std::string_view help;
};

// In the order of kFailoverSettings.
constexpr std::array kFailoverFlags{
    FailoverFlag{"failover-stateful-delay",
                 "Time until the stateful tasks of a node that is down are replaced (default 1m)"},
    FailoverFlag{"failover-keep-original",
                 "A node that returns within this time keeps its running tasks (default 10m)"},
    FailoverFlag{"failover-startup-grace",
                 "Time for nodes to appear after the whole cluster has started (default 30s)"},
    FailoverFlag{"failover-rebalance-delay",
                 "Time until a node that has returned gets its tasks back (default 30s)"}};
static_assert(kFailoverFlags.size() == kFailoverSettings.size());

void declare_failover_settings(Syntax& syntax, Json& changes) {
  for (size_t i = 0; i < kFailoverFlags.size(); ++i) {
    const std::string label(kFailoverSettings[i].label);
    syntax.value(
        kFailoverFlags[i].name, "DURATION", kFailoverFlags[i].help,
        [&changes, label](const std::string& text) -> Status {
          if (!check_failover_labels(Labels{{label, text}}).ok())
            return invalid("must be a duration from 0s to 24h, with its unit, such as 90s");
          changes["Labels"][label] = text;
          return {};
        });
  }
}

void declare_manager_settings(Syntax& syntax, Json& changes) {
  const auto label = [&changes](const char* name) {
    return [&changes, name](const std::string& text) -> Status {
      ES_CHECK(check_manager_label(name, text));
      changes["Labels"][name] = text;
      return {};
    };
  };
  syntax.value("managers", "N", "Keep 3, 5 or 7 managers automatically (default 0: by hand)",
               label(kManagersLabel));
  syntax.value("manager-replace-delay", "DURATION",
               "With --managers: time until a manager that is down is replaced (default 10m)",
               label(kManagerReplaceDelayLabel));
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
  declare_manager_settings(syntax, changes);
  declare_failover_settings(syntax, changes);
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

}  // namespace es::cli
