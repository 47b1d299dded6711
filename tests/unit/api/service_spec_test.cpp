// Docker's JSON for services: what edgeswarm reads, writes and refuses.

#include "services/shared/specs/service_spec.h"
#include "core/wire/codec.h"
#include "doctest/doctest.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/documents/service_request.h"
#include "services/shared/specs/shapes.h"
#include "tests/unit/api/fake_cluster.h"

namespace es::daemon::api {
namespace {

// Every supported field that Docker's CLI can set, as Docker writes it.
constexpr const char* kFullSpec = R"({
  "Name":"web","Labels":{"a":"b"},
  "TaskTemplate":{
    "ContainerSpec":{"Image":"busybox:1.36","Labels":{"c":"d"},"Command":["x"],"Args":["sh"],"Hostname":"h","Env":["A=b"],
      "Dir":"/w","User":"nobody","Groups":["adm"],"StopSignal":"SIGINT","TTY":true,"OpenStdin":true,"ReadOnly":true,
      "Mounts":[{"Type":"bind","Source":"/srv","Target":"/srv","ReadOnly":true,"BindOptions":{"Propagation":"rslave"}},
                {"Type":"tmpfs","Target":"/t","TmpfsOptions":{"SizeBytes":1048576,"Mode":448}}],
      "StopGracePeriod":3000000000,"Hosts":["1.2.3.4 a"],"Init":true,"Sysctls":{"net.core.somaxconn":"3"},
      "CapabilityAdd":["CAP_NET_ADMIN"],"CapabilityDrop":["CAP_CHOWN"],"Ulimits":[{"Name":"nofile","Soft":10,"Hard":20}],
      "OomScoreAdj":5},
    "Resources":{"Limits":{"NanoCPUs":1000000000,"MemoryBytes":67108864,"Pids":20},
      "Reservations":{"NanoCPUs":500000000,"MemoryBytes":33554432,
        "GenericResources":[{"DiscreteResourceSpec":{"Kind":"gpu","Value":2}}]}},
    "RestartPolicy":{"Condition":"on-failure","Delay":1000000000,"MaxAttempts":3,"Window":10000000000},
    "Placement":{"Constraints":["node.role==worker"],"Preferences":[{"Spread":{"SpreadDescriptor":"node.labels.rack"}}],
      "MaxReplicas":2,"Platforms":[{"Architecture":"arm","OS":"linux","Variant":"v7"}]},
    "Networks":[{"Target":"host"}],"ForceUpdate":7,"LogDriver":{"Name":"json-file","Options":{"max-size":"10m"}}},
  "Mode":{"Replicated":{"Replicas":3}},
  "UpdateConfig":{"Parallelism":2,"Delay":1000000000,"FailureAction":"rollback","Monitor":1000000000,"MaxFailureRatio":0.25,
    "Order":"start-first"},
  "RollbackConfig":{"Parallelism":0,"FailureAction":"pause","MaxFailureRatio":0,"Order":"stop-first"}})";

Result<ServiceSpec> read_json(const Json& document) {
  json::UnknownNames unknown;
  return specs::read_service_spec(document, unknown);
}
Result<ServiceSpec> read_text(const std::string& text) { return read_json(*json::parse(text)); }

TEST_CASE("every supported field is returned as it was sent") {
  const auto spec = read_text(kFullSpec);
  REQUIRE_MESSAGE(spec.ok(), spec.error().message);
  CHECK(spec->task->container.mounts.at(1).tmpfs_mode == 0700u);
  CHECK(spec->task->resources.reservations.generic.at("gpu") == 2);
  CHECK(spec->update->max_failure_ratio_millionths == 250'000);
  CHECK(spec->rollback->parallelism == 0);
  Service service;
  service.spec = *spec;
  const Json written = service_document(service)["Spec"];
  CHECK(json::print(written) == json::print(*json::parse(kFullSpec)));
  CHECK(*read_json(written) == *spec);
}

TEST_CASE("settings without effect and missing settings are returned as they were sent") {
  for (
      const std::string sent : {
          R"({"Name":"x","Labels":{},"TaskTemplate":{"ContainerSpec":{"Image":"x","Mounts":[)"
          R"({"Type":"bind","Source":"/a","Target":"/b","BindOptions":{"Propagation":"rprivate"}},)"
          R"({"Type":"tmpfs","Target":"/t","TmpfsOptions":{"Mode":1023}}],)"
          R"("Healthcheck":{"Test":["NONE"]},"DNSConfig":{},"Isolation":"default"},)"
          R"("Resources":{"Limits":{},"Reservations":{}},"ForceUpdate":0,"Runtime":"container"},)"
          R"("Mode":{"Replicated":{"Replicas":1}},"EndpointSpec":{"Mode":"vip"}})",
          R"({"Name":"x","Labels":{},"TaskTemplate":{"ContainerSpec":{"Image":"x","Mounts":[)"
          R"({"Type":"bind","Source":"/a","Target":"/b"},{"Type":"tmpfs","Target":"/t"}]},)"
          R"("Resources":{"Limits":{"Pids":3}},"ForceUpdate":0},"Mode":{"Replicated":{"Replicas":1}}})",
      }) {
    const auto spec = read_text(sent);
    REQUIRE_MESSAGE(spec.ok(), spec.error().message);
    const auto stored = wire::decode<ServiceSpec>(wire::encode(*spec));
    REQUIRE(stored.ok());
    CHECK(json::print(json::write(*stored)) == sent);
  }
}

TEST_CASE("missing settings have Docker's defaults") {
  const auto spec = read_text(
      R"({"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"x"}},"UpdateConfig":{}})");
  REQUIRE(spec.ok());
  CHECK(spec->mode.replicated->replicas == 1u);
  CHECK(spec->update->parallelism == 0);
  CHECK(read_text(R"({"Mode":{"Replicated":{}}})")->mode.replicated->replicas == 1u);
  CHECK(read_text(R"({"Mode":{"Global":{}}})")->mode.global.has_value());
}

TEST_CASE("a mount that gives the full API causes a warning at each update") {
  struct Case {
    const char* source;
    bool is_read_only;
    size_t warning_count;
  };
  for (const Case& one :
       {Case{"/var/run/docker.sock", false, 1}, Case{"//run/./docker.sock", false, 1},
        Case{"/var/run/docker.sock", true, 0}, Case{"/run/edgeswarm/docker.sock", true, 0},
        Case{"/", true, 1}, Case{"/var/run/", true, 1}, Case{"/run/edgeswarm", true, 1},
        Case{"/run/udev", true, 0}, Case{"/var", true, 0}}) {
    CAPTURE(std::string(one.source));
    ServiceSpec spec;
    spec.task.own().container.mounts = {
        Mount{MountType::kBind, one.source, "/x", one.is_read_only}};
    CHECK(setting_warnings(&spec, spec).size() == one.warning_count);
  }
}

TEST_CASE("settings with a limited effect give one warning") {
  ServiceSpec spec;
  CHECK(setting_warnings(nullptr, spec).empty());
  spec.task.own().log_driver = LogDriver{"local", {{"max-size", "10m"}}};
  CHECK(setting_warnings(nullptr, spec).empty());
  spec.task.own().log_driver = LogDriver{"memory", {{"max-size", "10m"}, {"tag", "x"}}};
  CHECK(setting_warnings(nullptr, spec) ==
        std::vector<std::string>{
            "only the newest 2 MiB of each task's output are kept, because logs are in memory",
            "the log option tag is ignored"});
  CHECK(setting_warnings(&spec, spec).empty());
  spec.task.own().log_driver->options = {{"max-size", "1m"}, {"max-file", "2"}};
  CHECK(setting_warnings(nullptr, spec).empty());
}

TEST_CASE("unused fields that clients send anyway") {
  // As in Docker 28 and older.
  CHECK(
      read_text(
          R"({"Name":"x","Labels":null,"Networks":null,"EndpointSpec":{"Mode":"vip","Ports":[]},"TaskTemplate":{
    "Runtime":"container","LogDriver":null,"PluginSpec":null,"Networks":null,"ContainerSpec":{"Image":"x","DNSConfig":{},
    "Privileges":{"CredentialSpec":null,"SELinuxContext":null},"Secrets":[],"Configs":null,"Isolation":"default",
    "Healthcheck":{"Test":["NONE"]},"Mounts":[{"Type":"bind","Source":"/a","Target":"/b","Consistency":"default"}]}}})")
          .ok());
}

TEST_CASE("names match in any case, exact ones first, and unknown names are reported") {
  const auto spec = read_text(
      R"({"name":"x","Name":"web","Mode":{"replicated":{"REPLICAS":3}},"Labels":{"a":"1","A":"2"}})");
  REQUIRE(spec.ok());
  CHECK(spec->mode.replicated->replicas == 3);
  CHECK(spec->labels == Labels{{"A", "2"}, {"a", "1"}});  // the keys of maps are case-sensitive
  json::UnknownNames unknown;
  REQUIRE(specs::read_service_spec(
              *json::parse(
                  R"({"Name":"x","version":7,"TaskTemplate":{"ContainerSpec":{"Imgae":"x"}}})"),
              unknown)
              .ok());
  CHECK(unknown == json::UnknownNames{"version", "TaskTemplate.ContainerSpec.Imgae"});
  std::string many = "{";
  for (int i = 0; i < 100; ++i) many += "\"x" + std::to_string(i) + "\":1,";
  unknown.clear();
  REQUIRE(specs::read_service_spec(*json::parse(many + "\"Name\":\"x\"}"), unknown).ok());
  CHECK(unknown.size() == json::kMaxUnknownNames);
}

TEST_CASE("a replicated job without numbers runs once: clients read both") {
  const auto spec = read_text(R"({"Mode":{"ReplicatedJob":{}}})");
  CHECK(spec->mode.replicated_job == ReplicatedJobMode{1, 1});
  CHECK(read_text(R"({"Mode":{"ReplicatedJob":{"MaxConcurrent":4}}})")->mode.replicated_job ==
        ReplicatedJobMode{4, 4});
}

TEST_CASE("a window of 0 is returned as 0") {
  const auto spec = read_text(R"({"TaskTemplate":{"RestartPolicy":{"Window":0}}})");
  CHECK(json::write(*spec)["TaskTemplate"]["RestartPolicy"]["Window"] == 0);
}

TEST_CASE("refused settings give a clear error") {
  struct Case {
    std::string text;
    Errc code;
    std::string message;
  };
  const Case cases[] = {
      {R"({"EndpointSpec":{"Ports":[{"TargetPort":80,"Protocol":"sctp"}]}})", Errc::kInvalid,
       "EndpointSpec.Ports[0].Protocol: \"sctp\" must be one of tcp, udp"},
      {R"({"EndpointSpec":"vip"})", Errc::kInvalid, "EndpointSpec: expected an object"},
      {R"({"TaskTemplate":{"Runtime":"plugin"}})", Errc::kUnsupported,
       "TaskTemplate.Runtime: only the runtime \"container\" is supported"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Isolation":"hyperv"}}})", Errc::kUnsupported,
       "TaskTemplate.ContainerSpec.Isolation: only the default isolation is supported"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Secrets":[{"SecretID":"a"}]}}})", Errc::kInvalid,
       "TaskTemplate.ContainerSpec.Secrets[0].SecretID: expected an ID of 25 characters"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Type":"cluster","Source":"v","Target":"/v"}]}}})",
       Errc::kUnsupported,
       "TaskTemplate.ContainerSpec.Mounts[0]: mounts of type cluster are not supported yet; use "
       "bind, volume or tmpfs"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Target":"/v"}]}}})", Errc::kInvalid,
       "TaskTemplate.ContainerSpec.Mounts[0]: the mount type must be bind, volume or tmpfs"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Type":"tmpfs","BindOptions":{"Propagation":"rslave"}}]}}})",
       Errc::kInvalid,
       "TaskTemplate.ContainerSpec.Mounts[0]: BindOptions require a mount of type bind"},
      {R"({"TaskTemplate":{"ContainerSpec":{"Mounts":[{"Type":"bind","BindOptions":{"Propagation":"up"}}]}}})",
       Errc::kInvalid,
       "TaskTemplate.ContainerSpec.Mounts[0].BindOptions.Propagation: \"up\" must be one of "
       "rprivate, private, rshared, shared, rslave, slave"},
      {R"({"TaskTemplate":{"Resources":{"Limits":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"a","Value":1}}]}}}})",
       Errc::kInvalid,
       "TaskTemplate.Resources.Limits.GenericResources: generic resources can only be reserved"},
      {R"({"TaskTemplate":{"Resources":{"Reservations":{"GenericResources":[{}]}}}})",
       Errc::kInvalid,
       "TaskTemplate.Resources.Reservations: a generic resource must have a kind and a value"},
      {R"({"TaskTemplate":{"Resources":{"Reservations":{"Pids":3}}}})", Errc::kInvalid,
       "TaskTemplate.Resources.Reservations.Pids: processes can only be limited"},
      {R"({"TaskTemplate":{"Resources":{"Limits":{"MemoryBytes":1e3}}}})", Errc::kInvalid,
       "TaskTemplate.Resources.Limits.MemoryBytes: expected a whole number"},
      {R"({"TaskTemplate":{"Resources":{"SwapBytes":3}}})", Errc::kUnsupported,
       "TaskTemplate.Resources.SwapBytes: swap limits are not supported yet"},
      {R"({"UpdateConfig":{"MaxFailureRatio":1.5}})", Errc::kInvalid,
       "UpdateConfig: MaxFailureRatio must be between 0 and 1"},
      {R"({"UpdateConfig":{"MaxFailureRatio":-0.1}})", Errc::kInvalid,
       "UpdateConfig: MaxFailureRatio must be between 0 and 1"},
      {R"({"Mode":{"Replicated":{"Replicas":-1}}})", Errc::kInvalid,
       "Mode.Replicated.Replicas: the number must not be negative"},
      {R"({"Mode":{"Replicated":{},"Global":{}}})", Errc::kInvalid,
       "Mode: must specify only one service mode"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.text);
    const auto spec = read_text(one.text);
    REQUIRE_FALSE(spec.ok());
    CHECK(spec.error() == Error{one.code, one.message});
  }
}

ServiceSpec spec_with(const std::string& image, std::vector<Platform> platforms = {}) {
  ServiceSpec spec;
  spec.task.own().container.image = image;
  spec.task.own().placement.platforms = std::move(platforms);
  return spec;
}

TEST_CASE("an image and its platforms") {
  FakeImages images;
  ports::Image arm = busybox_image();
  const Platform v7{"arm", "linux", "v7"};
  const Platform v6{"arm", "linux", "v6"};
  arm.platform = v7;
  arm.platforms = {v7, {"amd64", "linux", ""}};
  images.images = {arm};
  const Platform seen_by_docker{"arm", "linux", ""};

  SUBCASE("an image of this node provides all platforms of its archive") {
    ServiceSpec spec = spec_with("busybox");
    complete_service_spec(images, nullptr, spec);
    CHECK(spec.task->placement.image_platforms == arm.platforms);
    CHECK(spec.task->placement.platforms.empty());
    CHECK_FALSE(json::write(*spec.task).contains("Placement"));  // the client sent no placement
  }
  SUBCASE("or none: this node's own platform does not constrain other nodes") {
    images.images[0].platforms.clear();
    ServiceSpec spec = spec_with("busybox");
    complete_service_spec(images, nullptr, spec);
    CHECK(spec.task->placement.image_platforms.empty());
  }
  SUBCASE("a digest stays, whether this node has the image or not") {
    ServiceSpec spec =
        spec_with("busybox:latest@" + arm.id, {seen_by_docker, {"amd64", "linux", ""}});
    complete_service_spec(images, nullptr, spec);
    CHECK(spec.task->container.image == "busybox:latest@" + arm.id);
    CHECK(spec.task->placement.platforms ==
          std::vector{seen_by_docker, Platform{"amd64", "linux", ""}});
    CHECK(spec.task->placement.image_platforms == arm.platforms);
    ServiceSpec other = spec_with("busybox:latest@sha256:" + std::string(64, 'f'));
    complete_service_spec(images, nullptr, other);
    CHECK(other.task->container.image == "busybox:latest@sha256:" + std::string(64, 'f'));
  }
  SUBCASE("the beginning of an id is the whole id, unless it is a name") {
    for (const std::string& name :
         {std::string("aaaaaa"), std::string("sha256:aaaaaa"), std::string("aaaaaa:latest"), arm.id,
          "aaaaaa:latest@" + arm.id}) {
      CAPTURE(name);
      ServiceSpec spec = spec_with(name);
      complete_service_spec(images, nullptr, spec);
      CHECK(spec.task->container.image == arm.id);
      CHECK(spec.task->placement.image_platforms == arm.platforms);
    }
    images.images[0].tags = {"aaaaaa:latest"};
    for (const std::string name : {"aaaaaa:latest", "aaaaaa:1", "bbbbbb", ""}) {
      ServiceSpec spec = spec_with(name);
      complete_service_spec(images, nullptr, spec);
      CHECK(spec.task->container.image == name);
    }
  }
  SUBCASE("what is known of an image stays when a node is asked that does not have it") {
    ServiceSpec previous = spec_with("other");
    previous.task.own().placement.image_platforms = {v6};
    ServiceSpec spec = spec_with("other", {seen_by_docker});
    complete_service_spec(images, &previous, spec);
    CHECK(spec.task->placement.image_platforms == std::vector{v6});
    ServiceSpec another = spec_with("third");
    complete_service_spec(images, &previous, another);
    CHECK(another.task->placement.image_platforms.empty());
  }
}

}  // namespace
}  // namespace es::daemon::api
