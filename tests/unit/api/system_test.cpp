// The API for the cluster itself, this node, its images and networks.

#include <sstream>

#include "core/base/base64.h"
#include "doctest/doctest.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {
namespace {

void clear_membership(FakeCluster& cluster) { cluster.membership.local = {}; }

TEST_CASE("init") {
  ApiFixture it;
  CHECK(it.call("POST", "/swarm/init", "{}")->message() ==
        "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and "
        "join another one.");
  clear_membership(it.cluster);
  // As Docker 28 sends it.
  const auto response = it.call(
      "POST", "/swarm/init",
      R"({"ListenAddr":"0.0.0.0:2377","AdvertiseAddr":"10.99.0.1","DataPathAddr":"","DataPathPort":0,
    "ForceNewCluster":false,"Spec":{"Labels":null,"Orchestration":{"TaskHistoryRetentionLimit":3},"Raft":{"ElectionTick":0,
    "HeartbeatTick":0},"Dispatcher":{},"CAConfig":{"NodeCertExpiry":7776000000000000},"TaskDefaults":{},
    "EncryptionConfig":{"AutoLockManagers":false}},"AutoLockManagers":false,"Availability":"drain","DefaultAddrPool":null,
    "SubnetSize":24})");
  CHECK(response->status == 200);
  CHECK(response->body == "\"" + it.cluster.node_named("es1").to_string() + "\"\n");
  REQUIRE(it.cluster.membership.inits.size() == 1);
  CHECK(it.cluster.membership.inits[0].advertise_address == "10.99.0.1");
  CHECK(it.cluster.membership.inits[0].listen_address == "0.0.0.0:2377");
  CHECK(it.cluster.membership.inits[0].availability == NodeAvailability::kDrain);
  CHECK(it.cluster.membership.inits[0].spec.task_history == 3);
}

TEST_CASE("what init refuses") {
  struct Case {
    std::string body;
    int status;
    std::string message;
  };
  const Case cases[] = {
      {R"({"Spec":{"Raft":{"SnapshotInterval":7}}})", 501,
       "Raft: these settings cannot be changed"},
      {R"({"Spec":{"CAConfig":{"ExternalCAs":[{"URL":"x"}]}}})", 501,
       "CAConfig.ExternalCAs: external certificate authorities are not supported yet"},
      {R"({"Spec":{"CAConfig":{"NodeCertExpiry":1}}})", 400,
       "certificate expiry must be at least 1 hour"},
      {R"({"Spec":{"CAConfig":{"NodeCertExpiry":9223372036854775807}}})", 400,
       "certificate expiry cannot be 9223372036854775807 ns; the limit is 3153600000000000000 ns "
       "(100 years)"},
      {R"([])", 400, "expected an object"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.body);
    ApiFixture it;
    clear_membership(it.cluster);
    const auto response = it.call("POST", "/swarm/init", one.body);
    CHECK(response->status == one.status);
    CHECK(response->message() == one.message);
    CHECK(it.cluster.membership.inits.empty());
  }
}

TEST_CASE("join, by Docker's request and by the token alone") {
  ApiFixture it;
  CHECK(it.call("POST", "/swarm/join", R"({"JoinToken":"x"})")->status == 503);
  CHECK(it.call("POST", "/edgeswarm/v1/join", R"({"token":"x"})")->status == 503);
  clear_membership(it.cluster);
  CHECK(it.call("POST", "/edgeswarm/v1/join", "{}")->message() == "token: missing join token");
  CHECK(it.call("POST", "/edgeswarm/v1/join", R"({"token":"t","adresses":[]})")->message() ==
        "unknown field \"adresses\"");
  CHECK(it.call("POST", "/swarm/join", R"({"JoinToken":"bad","RemoteAddrs":["10.0.0.1:2377"]})")
            ->message() == "invalid join token");
  const auto response = it.call("POST", "/edgeswarm/v1/join",
                                R"({"token":"ESWTKN-1-x","addresses":["10.99.0.1:2377"]})");
  CHECK(response->status == 200);
  CHECK(response->json()["node"] == it.cluster.node_named("es4").to_string());
  CHECK(response->json()["manager"] == false);
  CHECK(it.cluster.membership.joins.back().remote_addresses ==
        std::vector<std::string>{"10.99.0.1:2377"});
}

TEST_CASE("leave") {
  ApiFixture it;
  const std::string force = "Use `--force` to suppress this message.";
  CHECK(it.call("POST", "/swarm/leave")->message().ends_with(force));
  it.cluster.unreachable.insert(it.cluster.node_named("es2"));
  CHECK(it.call("POST", "/swarm/leave")
            ->message()
            .find("Removing this node leaves 1 managers out of 3. Without a Raft quorum "
                  "your swarm will be inaccessible. ") != std::string::npos);
  // A leaving manager keeps its vote until the others have demoted it, and two of four are not a
  // majority.
  it.cluster.unreachable = {it.cluster.add_node("es9", NodeRole::kManager)};
  CHECK(it.call("POST", "/swarm/leave")
            ->message()
            .find("Removing this node leaves 2 managers out of 4. ") != std::string::npos);
  CHECK(it.cluster.membership.leaves.empty());
  CHECK(it.call("POST", "/swarm/leave?force=1")->status == 200);
  CHECK(it.cluster.membership.leaves == std::vector{true});
  CHECK(it.call("POST", "/swarm/leave?force=1")->message() == "This node is not part of a swarm");
}

TEST_CASE("the swarm's document, its tokens and their rotation") {
  ApiFixture it;
  Json swarm = it.call("GET", "/swarm")->json();
  CHECK(swarm["Spec"]["Name"] == "default");
  CHECK(swarm["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"] == 5);
  CHECK(swarm["RootRotationInProgress"] == false);
  CHECK(swarm["TLSInfo"]["CertIssuerSubject"] == base64("subject"));
  const std::string manager_token = swarm["JoinTokens"]["Manager"];
  const std::string worker_token = swarm["JoinTokens"]["Worker"];
  const auto update = [&](const std::string& more, const Json& spec) {
    return it.call(
        "POST",
        "/swarm/update?version=" +
            std::to_string(it.call("GET", "/swarm")->json()["Version"]["Index"].get<uint64_t>()) +
            more,
        json::print(spec));
  };
  swarm["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"] = 2;
  CHECK(update("&rotateWorkerToken=true&rotateManagerToken=false", swarm["Spec"])->status == 200);
  swarm = it.call("GET", "/swarm")->json();
  CHECK(swarm["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"] == 2);
  CHECK(swarm["JoinTokens"]["Worker"] != worker_token);
  CHECK(swarm["JoinTokens"]["Manager"] == manager_token);
  Json too_long = swarm["Spec"];
  too_long["CAConfig"]["NodeCertExpiry"] = INT64_MAX;
  CHECK(update("", too_long)->message() ==
        "certificate expiry cannot be 9223372036854775807 ns; the limit is 3153600000000000000 ns "
        "(100 years)");
  CHECK(it.call("GET", "/swarm")->json()["Spec"] == swarm["Spec"]);
  too_long["CAConfig"]["NodeCertExpiry"] = hours(876'000).ns;
  CHECK(update("", too_long)->status == 200);
  CHECK(update("&rotateManagerUnlockKey=true", swarm["Spec"])->status == 200);
  CHECK(it.call("POST", "/swarm/update", json::print(swarm["Spec"]))->message() ==
        "invalid swarm version ''");
  // No document contains a key or a secret.
  const std::string text = json::print(swarm);
  for (const char* hidden : {"JoinSecrets", "GossipKeys", "RootCA\"", "\"Key\""})
    CHECK(text.find(hidden) == std::string::npos);
}

TEST_CASE("info") {
  ApiFixture it;
  Json info = it.call("GET", "/info")->json();
  CHECK(info["Swarm"]["LocalNodeState"] == "active");
  CHECK(info["Swarm"]["ControlAvailable"] == true);
  CHECK(info["Swarm"]["Managers"] == 3);
  CHECK(info["Swarm"]["Nodes"] == 5);
  CHECK(info["Swarm"]["RemoteManagers"].size() == 3);
  CHECK(info["Swarm"]["Cluster"]["Spec"]["Name"] == "default");
  CHECK(info["MemTotal"] == int64_t{1} << 30);
  CHECK(info["Warnings"].empty());
  // If there are no warnings, Docker 20.10's client derives its own from these fields.
  for (const char* name : {"MemoryLimit", "SwapLimit", "CpuCfsQuota", "CpuCfsPeriod", "CPUShares",
                           "CPUSet", "IPv4Forwarding", "BridgeNfIptables", "BridgeNfIp6tables"}) {
    CAPTURE(name);
    CHECK(info[name] == true);
  }
  it.cluster.host.memory_controller = false;
  clear_membership(it.cluster);
  info = it.call("GET", "/info")->json();
  CHECK(info["Swarm"]["LocalNodeState"] == "inactive");
  CHECK(info["Swarm"]["NodeID"] == "");
  CHECK_FALSE(info["Swarm"].contains("Cluster"));
  CHECK(info["Warnings"][0].get<std::string>().find("cgroup_enable=memory") != std::string::npos);
}

TEST_CASE("info warns if the quorum needs every reachable manager") {
  ApiFixture it;
  it.cluster.unreachable.insert(it.cluster.node_named("es3"));
  CHECK(json::print(it.call("GET", "/info")->json()["Warnings"]).find("only 2 of 3") !=
        std::string::npos);
}

TEST_CASE("a client may choose the unlock key") {
  ApiFixture it;
  const auto update = [&](bool auto_lock, const std::string& key) {
    Json swarm = it.call("GET", "/swarm")->json();
    swarm["Spec"]["EncryptionConfig"]["AutoLockManagers"] = auto_lock;
    swarm["Spec"]["UnlockKey"] = key;
    const std::string version = json::print(swarm["Version"]["Index"]);
    return it.call("POST", "/swarm/update?version=" + version, json::print(swarm["Spec"]))->status;
  };
  const std::string key = "SWMKEY-1-" + std::string(42, 'B') + "A";
  CHECK(update(false, key) == 400);
  CHECK(update(true, "SWMKEY-1-AAA") == 400);
  CHECK(update(true, key) == 200);
  CHECK(it.call("GET", "/swarm/unlockkey")->json()["UnlockKey"] == key);
  CHECK(json::print(it.call("GET", "/swarm")->json()).find("SWMKEY") == std::string::npos);
}

TEST_CASE("version") {
  ApiFixture it;
  const Json version = it.call("GET", "/version")->json();
  CHECK(version["ApiVersion"] == "1.47");
  CHECK(version["MinAPIVersion"] == "1.24");
  CHECK(version["Components"][1]["Name"] == "crun");
  CHECK(version["Components"][1]["Version"] == "1.21");
  CHECK(version["GoVersion"] == "none (written in C++)");
  CHECK(version["Components"][0]["Details"]["GoVersion"] == version["GoVersion"]);
  CHECK(version["Components"][0]["Details"]["GitCommit"] == "abcdef0");
}

TEST_CASE("images") {
  ApiFixture it;
  const std::string id = busybox_image().id;
  const auto list = [&](const std::string& filter) {
    return it.call("GET", "/images/json?filters=" + http::percent_encode(filter))->json().size();
  };
  CHECK(list("{}") == 1);
  CHECK(list(R"({"reference":{"busybox":true}})") == 1);
  CHECK(list(R"({"reference":["busy*:lat?st"]})") == 1);
  CHECK(list(R"({"reference":["*"]})") == 1);
  CHECK(list(R"({"reference":["busy"]})") == 0);
  CHECK(list(R"({"reference":["a/*"]})") == 0);
  CHECK(list(R"({"dangling":["true"]})") == 0);
  CHECK(it.call("GET", "/images/busybox:latest/json")->json()["Id"] == id);
  CHECK(it.call("GET", "/images/" + id.substr(7, 12) + "/json")->json()["Architecture"] == "amd64");
  CHECK(it.call("GET", "/images/a/b/c:1/json")->message() == "No such image: a/b/c:1");
  CHECK(it.call("GET", "/distribution/busybox:latest/json")->json()["Descriptor"]["digest"] == id);
  CHECK(it.call("GET", "/distribution/busybox/json")->json()["Platforms"].empty());
  it.cluster.storage.fake_images.images[0].platforms = {{"arm", "linux", "v7"},
                                                        {"amd64", "linux", ""}};
  CHECK(
      json::print(it.call("GET", "/distribution/busybox/json")->json()["Platforms"]) ==
      R"([{"architecture":"arm","os":"linux","variant":"v7"},{"architecture":"amd64","os":"linux"}])");
  CHECK(it.call("GET", "/distribution/other/json")->status == 501);  // the fake has no registries
  CHECK(it.call("POST", "/images/create?fromImage=busybox")->status == 501);
  CHECK(it.call("POST", "/images/busybox/tag?repo=registry%3A5000%2Fa&tag=1")->status == 201);
  CHECK(it.call("GET", "/images/registry:5000/a:1/json")->json()["Id"] == id);
  CHECK(it.call("POST", "/images/nothing/tag?repo=a")->message() == "No such image: nothing");
  CHECK(json::print(it.call("DELETE", "/images/busybox")->json()) ==
        R"([{"Untagged":"busybox:latest"}])");
  CHECK(json::print(it.call("DELETE", "/images/registry:5000/a:1")->json()) ==
        R"([{"Untagged":"registry:5000/a:1"},{"Deleted":")" + id + "\"}]");
  CHECK(it.call("DELETE", "/images/busybox")->status == 404);
}

TEST_CASE("networks, and objects that edgeswarm does not have") {
  ApiFixture it;
  CHECK(it.call("GET", "/networks")->json().size() == 3);
  CHECK(it.call("GET", "/networks?filters=" + http::percent_encode(R"({"name":["os"]})"))
            ->json()
            .size() == 1);
  CHECK(it.call("GET", "/networks/host?scope=swarm")->json()["Scope"] == "swarm");
  CHECK(it.call("GET", "/networks/other?scope=swarm")->message() == "network other not found");
  for (const std::string target : {"/containers/create", "/containers/x/exec", "/build"}) {
    CAPTURE(target);
    CHECK(it.call("POST", target, "{}")->status == 501);
  }
  CHECK(it.call("GET", "/secrets")->json().empty());
}

// All other routes of Docker's API (moby, daemon/server/router): none responds with "page not
// found". Except those of services/daemon/container_api, which need a real node.
TEST_CASE("every route of Docker's API has a response") {
  ApiFixture it;
  struct Case {
    std::string method;
    std::string targets;
    int status;
    std::string message;  // for the last target
  };
  const Case cases[] = {
      {"GET", "/plugins/x/json /volumes/x /configs/x /networks/x /secrets/x", 404,
       "secret x not found"},
      {"DELETE", "/secrets/x /configs/x /volumes/x /plugins/x /networks/x", 404,
       "network x not found"},
      // `docker inspect x` then looks for services
      {"GET", "/containers/x/logs /containers/x/json", 404,
       "No such container: x (edgeswarm runs containers only as tasks; `docker ps` lists those of "
       "this node)"},
      {"GET", "/containers/x/export /containers/x/changes", 501,
       "edgeswarm runs containers only as tasks of services; list them with `docker service ps` or "
       "`docker node ps`"},
      {"PUT", "/volumes/x", 501, "only cluster volumes can be updated, and they are not supported"},
      {"POST", "/networks/x/connect /networks/x/disconnect", 501,
       "edgeswarm connects only tasks of services; use `docker service update --network-add`"},
      {"POST", "/commit /session /grpc /build/cancel", 501,
       "building images is not supported; build the image elsewhere and load it"},
      {"POST", "/images/a/b:1/push", 501,
       "pushing images is not supported; push from the machine that built the image, or use "
       "`docker save` and `skopeo copy`"},
      {"POST", "/images/load", 400, "the request has no body; send an image archive"},
  };
  for (const Case& one : cases) {
    std::string message;
    std::istringstream targets(one.targets);
    for (std::string target; targets >> target;) {
      CAPTURE(target);
      const auto response = it.call(one.method, target);
      CHECK(response->status == one.status);
      message = response->message();
    }
    CHECK(message == one.message);
  }
}

}  // namespace
}  // namespace es::daemon::api
