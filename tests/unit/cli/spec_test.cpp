// From command-line flags to Docker's JSON specification.

#include <map>

#include "doctest/doctest.h"
#include "services/client/cli/args/spec_edits.h"
#include "services/client/cli/commands.h"
#include "services/client/spec/mount_text.h"
#include "services/shared/json/json.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

using Words = std::vector<std::string>;

// The changes that `service create` or `service update` with these words makes to a specification,
// or the error message.
struct EditResult {
  std::optional<int> code;
  std::string message;
  Json spec;
};

EditResult edit(const char* command, const Words& words, const char* spec) {
  Recorder recorder;
  Call call{*find_command(command), words, recorder.console, ""};
  SpecEdits edits;
  Syntax syntax(call, {});
  const bool creates = std::string_view(command) == "service create";
  if (creates)
    edits.declare_create(syntax);
  else
    edits.declare_update(syntax);
  syntax.arguments(0, SIZE_MAX);
  if (creates) syntax.stop_at_first_argument();
  EditResult edited;
  edited.code = syntax.parse();
  edited.message = recorder.err.substr(0, recorder.err.find('\n'));
  edited.spec = Json::parse(spec);
  if (edited.code) return edited;
  if (const Status applied = edits.apply(edited.spec); !applied.ok())
    edited.message = applied.error().message;
  return edited;
}

std::string created(const Words& words) {
  const EditResult edited = edit("service create", words, "{}");
  return edited.code ? edited.message : edited.spec.dump();
}

TEST_CASE("each flag of create sets one field") {
  struct Case {
    Words words;
    const char* spec;
  };
  const std::vector<Case> cases{
      {{"--name", "web"}, R"({"Name":"web"})"},
      {{"--name=web"}, R"({"Name":"web"})"},
      {{"-l", "a=1", "-l", "b", "--label=a=2"}, R"({"Labels":{"a":"2","b":""}})"},
      {{"--replicas", "3"}, R"({"Mode":{"Replicated":{"Replicas":3}}})"},
      {{"--mode", "global"}, R"({"Mode":{"Global":{}}})"},
      {{"--replicas", "4", "--max-concurrent", "2", "--mode", "replicated-job"},
       R"({"Mode":{"ReplicatedJob":{"TotalCompletions":4,"MaxConcurrent":2}}})"},
      {{"--replicas", "4", "--mode", "replicated-job"},
       R"({"Mode":{"ReplicatedJob":{"TotalCompletions":4,"MaxConcurrent":4}}})"},
      {{"--reserve-cpu", "0.25", "--reserve-memory", "64m"},
       R"({"TaskTemplate":{"Resources":{"Reservations":{"NanoCPUs":250000000,"MemoryBytes":67108864}}}})"},
      {{"--limit-cpu=1.5", "--limit-memory=1GiB", "--limit-pids=100"},
       R"({"TaskTemplate":{"Resources":{"Limits":{"NanoCPUs":1500000000,"MemoryBytes":1073741824,"Pids":100}}}})"},
      {{"-e", "A=1", "-e", "B=x=y", "--env", "A=2"},
       R"({"TaskTemplate":{"ContainerSpec":{"Env":["A=2","B=x=y"]}}})"},
      {{"-e", "ES_TEST_UNSET"}, R"({"TaskTemplate":{"ContainerSpec":{"Env":["ES_TEST_UNSET"]}}})"},
      {{"--constraint", "node.role==worker", "--constraint", "node.labels.a!=b"},
       R"({"TaskTemplate":{"Placement":{"Constraints":["node.role==worker","node.labels.a!=b"]}}})"},
      {{"--placement-pref", "spread=node.labels.rack", "--replicas-max-per-node", "2"},
       R"({"TaskTemplate":{"Placement":{"MaxReplicas":2,"Preferences":[{"Spread":{"SpreadDescriptor":"node.labels.rack"}}]}}})"},
      {{"--restart-condition", "on-failure", "--restart-delay", "1s", "--restart-max-attempts", "3",
        "--restart-window", "2m"},
       R"({"TaskTemplate":{"RestartPolicy":{"Condition":"on-failure","Delay":1000000000,"MaxAttempts":3,"Window":120000000000}}})"},
      {{"--network", "host"}, R"({"TaskTemplate":{"Networks":[{"Target":"host"}]}})"},
      {{"-p", "8080:80"},
       R"({"EndpointSpec":{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":8080,"PublishMode":"ingress","Address":"","KeepSource":false}]}})"},
      {{"-p", "53/udp", "--endpoint-mode", "vip"},
       R"({"EndpointSpec":{"Mode":"vip","Ports":[{"Protocol":"udp","TargetPort":53,"PublishedPort":0,"PublishMode":"ingress","Address":"","KeepSource":false}]}})"},
      {{"-p", "7000-7001:80-81"},
       R"({"EndpointSpec":{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":7000,"PublishMode":"ingress","Address":"","KeepSource":false},{"Protocol":"tcp","TargetPort":81,"PublishedPort":7001,"PublishMode":"ingress","Address":"","KeepSource":false}]}})"},
      {{"-p", "published=80,target=8080,mode=host"},
       R"({"EndpointSpec":{"Ports":[{"Protocol":"tcp","TargetPort":8080,"PublishedPort":80,"PublishMode":"host","Address":"","KeepSource":false}]}})"},
      {{"--dns", "9.9.9.9", "--dns-search", "lan", "--dns-option", "timeout:1"},
       R"({"TaskTemplate":{"ContainerSpec":{"DNSConfig":{"Nameservers":["9.9.9.9"],"Search":["lan"],"Options":["timeout:1"]}}}})"},
      {{"-u", "1000:1000", "-w", "/srv", "--hostname", "h", "--entrypoint", "sh -c"},
       R"({"TaskTemplate":{"ContainerSpec":{"Hostname":"h","User":"1000:1000","Dir":"/srv","Command":["sh","-c"]}}})"},
      {{"--hostname="}, R"({"TaskTemplate":{"ContainerSpec":{"Hostname":""}}})"},
      {{"-t", "--init", "--read-only=false"},
       R"({"TaskTemplate":{"ContainerSpec":{"TTY":true,"Init":true,"ReadOnly":false}}})"},
      {{"--stop-grace-period", "1m30s", "--stop-signal", "SIGINT"},
       R"({"TaskTemplate":{"ContainerSpec":{"StopGracePeriod":90000000000,"StopSignal":"SIGINT"}}})"},
      {{"--cap-add", "net_admin", "--cap-drop", "ALL"},
       R"({"TaskTemplate":{"ContainerSpec":{"CapabilityAdd":["CAP_NET_ADMIN"],"CapabilityDrop":["ALL"]}}})"},
      {{"--ulimit", "nofile=1024:4096", "--ulimit", "nproc=5"},
       R"({"TaskTemplate":{"ContainerSpec":{"Ulimits":[{"Name":"nofile","Soft":1024,"Hard":4096},{"Name":"nproc","Soft":5,"Hard":5}]}}})"},
      {{"--sysctl", "net.ipv4.ip_forward=1"},
       R"({"TaskTemplate":{"ContainerSpec":{"Sysctls":{"net.ipv4.ip_forward":"1"}}}})"},
      {{"--host", "board:host-gateway"},
       R"({"TaskTemplate":{"ContainerSpec":{"Hosts":["host-gateway board"]}}})"},
      {{"--host", "db:10.0.0.5", "--group", "audio", "--container-label", "x=y"},
       R"({"TaskTemplate":{"ContainerSpec":{"Labels":{"x":"y"},"Hosts":["10.0.0.5 db"],"Groups":["audio"]}}})"},
      {{"--generic-resource", "gpu=1", "--generic-resource", "sdr=1", "--generic-resource=gpu=2"},
       R"({"TaskTemplate":{"Resources":{"Reservations":{"GenericResources":[{"DiscreteResourceSpec":{"Kind":"gpu","Value":2}},{"DiscreteResourceSpec":{"Kind":"sdr","Value":1}}]}}}})"},
      {{"--health-cmd", "a b", "--health-interval", "1ms", "--health-retries", "2"},
       R"({"TaskTemplate":{"ContainerSpec":{"Healthcheck":{"Test":["CMD-SHELL","a b"],"Interval":1000000,"Retries":2}}}})"},
      {{"--no-healthcheck"},
       R"({"TaskTemplate":{"ContainerSpec":{"Healthcheck":{"Test":["NONE"]}}}})"},
      {{"--log-opt", "max-size=1m", "--log-driver", "json-file", "--log-opt", "max-file=2"},
       R"({"TaskTemplate":{"LogDriver":{"Name":"json-file","Options":{"max-size":"1m","max-file":"2"}}}})"},
      // Docker reads missing update settings as 0, so the CLI sends all defaults.
      {{"--update-delay", "10s"},
       R"({"UpdateConfig":{"Parallelism":1,"FailureAction":"pause","MaxFailureRatio":0,"Order":"stop-first","Delay":10000000000}})"},
      {{"--rollback-parallelism", "0", "--rollback-max-failure-ratio", "0.2"},
       R"({"RollbackConfig":{"Parallelism":0,"FailureAction":"pause","MaxFailureRatio":0.2,"Order":"stop-first"}})"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.spec);
    CHECK(created(one.words) == one.spec);
  }
}

TEST_CASE("words after the image are the command") {
  const EditResult edited =
      edit("service create", {"--name", "a", "busybox", "sh", "-c", "x", "--name", "b"}, "{}");
  CHECK(edited.spec.dump() == R"({"Name":"a"})");
}

TEST_CASE("errors name the flag, and come before any request to the daemon") {
  struct Case {
    Words words;
    const char* message;  // after "edgeswarm service create: "
  };
  const std::vector<Case> cases{
      {{"--replcas", "3"}, "unknown flag --replcas; did you mean --replicas?"},
      {{"--constrain", "a==b"}, "unknown flag --constrain; did you mean --constraint?"},
      {{"--xyzzy"}, "unknown flag --xyzzy"},
      {{"-Z"}, "unknown flag -Z"},
      {{"--name"}, "flag --name needs a value"},
      {{"--replicas", "-1"}, "--replicas: \"-1\": must be a whole number, 0 or more"},
      {{"--mode", "swarm"},
       "--mode: \"swarm\": must be replicated, global, replicated-job or global-job"},
      {{"--mode", "global", "--replicas", "2"},
       "--replicas: \"2\": replicas can only be used with replicated or replicated-job mode"},
      {{"--max-concurrent", "2"},
       "--max-concurrent: \"2\": max-concurrent can only be used with replicated-job mode"},
      {{"--limit-memory", "lots"},
       "--limit-memory: \"lots\": must be a size such as 4096, 512m or 1.5GiB"},
      {{"--constraint", "node.role=worker"},
       "--constraint: \"node.role=worker\": must be KEY==VALUE or KEY!=VALUE, for example "
       "node.role==worker"},
      {{"--ulimit", "nofile=9:1"},
       "--ulimit: \"nofile=9:1\": the soft limit must not exceed the hard limit"},
      {{"--restart-condition", "always"},
       "--restart-condition: \"always\": must be none, on-failure or any"},
      {{"--rollback-failure-action", "rollback"},
       "--rollback-failure-action: \"rollback\": must be pause or continue"},
      {{"--update-max-failure-ratio", "2"},
       "--update-max-failure-ratio: \"2\": must be a number from 0 to 1"},
      {{"--generic-resource", "gpu=card0"},
       "--generic-resource: \"gpu=card0\": must be KIND=COUNT, for example gpu=1"},
      {{"--log-opt", "max-size"}, "--log-opt: \"max-size\": must be KEY=VALUE"},
      {{"--init=maybe"}, "--init: \"maybe\": must be true or false"},
      {{"--publish", "80:0", "busybox"},
       "--publish: \"80:0\": must be [ADDRESS:]PUBLISHED:TARGET[/PROTOCOL], for example 8080:80, "
       "or published=8080,target=80[,protocol=udp][,mode=host][,source=keep][,address=ADDRESS]"},
      {{"-p", "80-82:80-81", "busybox"},
       "--publish: \"80-82:80-81\": the two ranges must have the same length"},
      {{"-p", "published=80", "busybox"},
       "--publish: \"published=80\": the target port is missing: add target=PORT"},
      {{"--secret", "target=t"}, "--secret: \"target=t\": source is required"},
      {{"--isolation", "x"}, "--isolation: not supported: applies only to Windows containers"},
      {{"--health-cmd", "true", "--no-healthcheck"},
       "--no-healthcheck: cannot be combined with the --health-* options"},
      {{"-H", "tcp://1.2.3.4"},
       "-H: \"tcp://1.2.3.4\": must be unix://PATH or ssh://[USER@]HOST[:PORT]"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.message);
    const EditResult edited = edit("service create", one.words, "{}");
    CHECK(edited.code == kExitUsage);
    CHECK(edited.message == "edgeswarm service create: " + std::string(one.message));
  }
}

constexpr const char* kSpec =
    R"({"Name":"web","Labels":{"a":"1","b":"2"},"Unknown":{"kept":true},"TaskTemplate":{"ContainerSpec":{
  "Image":"app:1","Env":["A=1","B=2"],"Mounts":[{"Type":"bind","Source":"/a","Target":"/a"}],"Hosts":["1.1.1.1 x","2.2.2.2 x"],
  "CapabilityAdd":["CAP_SYS_TIME"]},"ForceUpdate":7},"Mode":{"Global":{}}})";

TEST_CASE("update changes only what its flags say") {
  struct Case {
    Words words;
    const char* where;
    const char* becomes;
  };
  const std::vector<Case> cases{
      {{"--image", "app:2"}, "/TaskTemplate/ContainerSpec/Image", R"("app:2")"},
      {{"--args", "sleep '1 h'"}, "/TaskTemplate/ContainerSpec/Args", R"(["sleep","1 h"])"},
      {{"--env-add", "B=3", "--env-add", "C=4", "--env-rm", "A"},
       "/TaskTemplate/ContainerSpec/Env",
       R"(["B=3","C=4"])"},
      // The CLI removes before it adds, whatever the order of the flags.
      {{"--env-add", "A=9", "--env-rm", "A"},
       "/TaskTemplate/ContainerSpec/Env",
       R"(["B=2","A=9"])"},
      {{"--label-rm", "a", "--label-rm", "none", "--label-add", "c=3"},
       "/Labels",
       R"({"b":"2","c":"3"})"},
      {{"--mount-rm", "/a"}, "/TaskTemplate/ContainerSpec/Mounts", "[]"},
      {{"--mount-add", "type=tmpfs,target=/a"},
       "/TaskTemplate/ContainerSpec/Mounts",
       R"([{"Type":"tmpfs","Target":"/a"}])"},
      {{"--host-rm", "x:1.1.1.1"}, "/TaskTemplate/ContainerSpec/Hosts", R"(["2.2.2.2 x"])"},
      {{"--host-rm", "x"}, "/TaskTemplate/ContainerSpec/Hosts", "[]"},
      {{"--cap-drop", "sys_time"}, "/TaskTemplate/ContainerSpec/CapabilityAdd", "[]"},
      {{"--constraint-rm", "node.role==worker"}, "/Unknown", R"({"kept":true})"},
      {{"--force"}, "/TaskTemplate/ForceUpdate", "8"},
      {{"--force=false"}, "/TaskTemplate/ForceUpdate", "7"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.where);
    CAPTURE(one.becomes);
    const EditResult edited = edit("service update", one.words, kSpec);
    REQUIRE(!edited.code);
    CHECK(edited.spec.at(Json::json_pointer(one.where)).dump() == one.becomes);
  }
  const EditResult job = edit("service update", {"--max-concurrent", "2"},
                              R"({"Mode":{"ReplicatedJob":{"TotalCompletions":4}}})");
  CHECK(job.spec.dump() ==
        R"({"Mode":{"ReplicatedJob":{"TotalCompletions":4,"MaxConcurrent":2}}})");
  CHECK(edit("service update", {"--replicas", "2"}, kSpec).message ==
        "replicas can only be used with replicated or replicated-job mode");
}

TEST_CASE("update adds to each list as create does, and removes from it again") {
  struct Case {
    std::string flag;
    const char* value;
    const char* key;
  };
  const Case cases[] = {
      {"config", "source=site,target=/site", "site"},
      {"container-label", "tier=web", "tier"},
      {"depends-on", "db:service_healthy", "db"},
      {"dns", "192.0.2.1", "192.0.2.1"},
      {"dns-option", "timeout:1", "timeout:1"},
      {"dns-search", "example.org", "example.org"},
      {"generic-resource", "radio=2", "radio"},
      {"group", "dialout", "dialout"},
      {"host", "pump:192.0.2.1", "pump"},
      {"placement-pref", "spread=node.labels.rack", "spread=node.labels.rack"},
      {"secret", "password", "password"},
      {"sysctl", "net.core.somaxconn=99", "net.core.somaxconn"},
      {"ulimit", "nofile=100:200", "nofile"},
  };
  for (const auto& [flag, value, key] : cases) {
    const std::string name = "--" + flag;
    CAPTURE(name);
    const std::string added = edit("service update", {name + "-add", value}, "{}").spec.dump();
    CHECK(added == created({name, value}));
    const std::string removed =
        edit("service update", {name + "-rm", key}, added.c_str()).spec.dump();
    CHECK(removed.size() < added.size());
    CHECK(removed.find(key) == std::string::npos);
  }
}

TEST_CASE("mounts") {
  struct Case {
    const char* text;
    const char* result;
  };
  for (
      const Case& one : {
          Case{"type=bind,source=/srv,target=/data,readonly",
               R"({"Type":"bind","Source":"/srv","Target":"/data","ReadOnly":true})"},
          {"type=bind,src=/s,dst=/d,ro=false",
           R"({"Type":"bind","Source":"/s","Target":"/d","ReadOnly":false})"},
          {"source=v,destination=/d", R"({"Type":"volume","Source":"v","Target":"/d"})"},
          {"type=bind,source=/s,target=/d,bind-propagation=rshared",
           R"({"Type":"bind","Source":"/s","Target":"/d","BindOptions":{"Propagation":"rshared"}})"},
          {"type=tmpfs,target=/t,tmpfs-size=64m,tmpfs-mode=1777",
           R"({"Type":"tmpfs","Target":"/t","TmpfsOptions":{"SizeBytes":67108864,"Mode":1023}})"},
          {"\"source=/a,b\",type=bind,target=/c",
           R"({"Type":"bind","Source":"/a,b","Target":"/c"})"},
          {"type=bind,source=/s", "target is required"},
          {"type=bind,target=/d", "source is required when type=bind"},
          {"type=tmpfs,source=/s,target=/d", "source cannot be used when type=tmpfs"},
          {"type=bind,source=/s,target=/d,tmpfs-size=1m",
           "cannot mix 'tmpfs-*' options with mount type 'bind'"},
          {"type=npipe,target=/d", "unknown mount type 'npipe'; must be bind, tmpfs or volume"},
          {"target", "invalid field 'target' must be a key=value pair"},
          {"type=bind,source=/s,target=/d,color=red", "unexpected key 'color' in 'color=red'"},
          {"type=volume,target=/d,volume-subpath=a",
           "the mount option volume-subpath is not supported yet"},
          {"type=tmpfs,target=/d,tmpfs-mode=99",
           "tmpfs-mode must be an octal number, for example 0750"},
          {"", "invalid field '' must be a key=value pair"},
      }) {
    CAPTURE(one.text);
    const auto mount = parse_mount(one.text);
    CHECK((mount.ok() ? mount->dump() : mount.error().message) == one.result);
  }
}

}  // namespace
}  // namespace es::client::cli
