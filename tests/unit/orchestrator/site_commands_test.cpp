// Which keys a site keeps, who names it, and which alerts a bundle replaces.

#include <doctest.h>

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {
namespace {

struct SiteKeysRig {
  SiteKeysRig() {
    Cluster cluster;
    cluster.id = ClusterId{{1, 1}};
    draft.put(cluster);
  }

  Result<CommandResult> run(const Command& command) {
    size_t state_bytes = 0;
    return execute(command, draft, {liveness, {}, prng, state_bytes});
  }
  std::string keys_after(const UpdateSite& command) {
    REQUIRE(run(command).ok());
    std::string text;
    for (const SiteKey& key : draft.cluster()->site.keys) text += key.public_key;
    return text;
  }
  std::string alerts() const {
    std::string text;
    for (const AlertReceiver& one : draft.cluster()->alerts.receivers)
      text += one.name + std::to_string(one.id);
    return text;
  }
  static AlertReceiver alert(const char* name, const char* url = "http://a") {
    return {0, name, "pi-1", url};
  }

  state::Tables tables;
  state::Draft draft{tables};
  state::Liveness liveness;
  Prng prng{1};
};

TEST_CASE_FIXTURE(SiteKeysRig, "a site keeps the key in use until a later one is used") {
  for (const char* name : {"a", "b", "c", "d"}) keys_after({.fresh_key = SiteKey{name, ""}});
  CHECK(keys_after({.fresh_key = SiteKey{"e", ""}}) == "acde");
  CHECK(keys_after({.used_key = "a"}) == "acde");
  CHECK(keys_after({.used_key = "d"}) == "de");
  CHECK(keys_after({.used_key = "c"}) == "de");
  CHECK(keys_after({.used_key = "e"}) == "e");
}

TEST_CASE_FIXTURE(SiteKeysRig, "a site gives a new name to its alerts, and takes none from them") {
  REQUIRE(run(UpdateAlerts{.added = alert("a")}).ok());
  CHECK(draft.cluster()->site.name == "");
  CHECK_FALSE(run(UpdateSite{.name = "../barn"}).ok());
  REQUIRE(run(UpdateSite{.name = "barn"}).ok());
  REQUIRE(run(UpdateAlerts{.added = alert("b")}).ok());
  REQUIRE(run(UpdateSite{.name = "barn"}).ok());
  CHECK(draft.cluster()->alerts.receivers[0].site == "barn");
  CHECK(draft.cluster()->alerts.receivers[1].site == "pi-1");
}

TEST_CASE_FIXTURE(SiteKeysRig,
                  "a bundle replaces the alerts of its series, and those that it names") {
  const auto apply = [this](const char* series, std::vector<AlertReceiver> receivers) {
    return run(UpdateAlerts{.series = series, .of_series = std::move(receivers)});
  };
  REQUIRE(run(UpdateAlerts{.added = alert("h")}).ok());
  REQUIRE(apply("other", {alert("o")}).ok());
  REQUIRE(apply("shop", {alert("a"), alert("b"), alert("c")}).ok());
  CHECK(apply("shop", {alert("a"), alert("b", "http://b")})->warnings.empty());
  CHECK(alerts() == "h1o2a3b6");
  CHECK_FALSE(apply("shop", {alert("d"), alert("d")}).ok());
  CHECK(alerts() == "h1o2a3b6");
  REQUIRE(apply("shop", {}).ok());
  CHECK(alerts() == "h1o2");
  CHECK(apply("shop", {alert("h")})->warnings.size() == 1);
}

}  // namespace
}  // namespace es::orchestrator
