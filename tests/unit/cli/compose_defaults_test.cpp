// The defaults of Compose files, and the key x-edgeswarm.

#include <doctest.h>

#include "core/base/text.h"
#include "services/client/compose/stack.h"
#include "services/client/console/document.h"
#include "services/shared/specs/stack_form.h"

namespace es::client::compose {

namespace {

struct PlannedWeb {
  std::string error;
  std::string notes;
  Json spec;  // of the service web
  RestartPolicy restart = {};

  std::string label(const char* name) const {
    return text_of(json::member(value_at(spec, "/TaskTemplate/ContainerSpec/Labels"), name));
  }
};

// `keys` are those of the service web, and `top` further lines of the file.
PlannedWeb plan_web(const std::string& keys, const std::string& top = "") {
  Project project{"s", "/project", {}, {}, {}};
  const Status added =
      project.add_file("services: {other: {image: a}, web: {image: a, " + keys + "}}\n" + top, "f");
  if (!added.ok()) return {added.error().message, {}, {}};
  const auto stack = plan_stack(project);
  if (!stack.ok()) return {stack.error().message, {}, {}};
  return {{},
          joined_with(project.notes, "\n"),
          specs::objects_of(*stack).back().spec,
          stack->services.back().spec.task->restart};
}

constexpr const char* kSwarmLine = "x-edgeswarm: {defaults: swarm}";

TEST_CASE("only the explicit line gives a file Swarm's defaults; keys of Swarm get one note") {
  for (const auto& [keys, has_note] :
       {std::pair("deploy: {replicas: 2, update_config: {order: start-first}}", false),
        {"deploy: {restart_policy: {delay: 1s}, resources: {limits: {memory: 8M}}}", false},
        {"deploy: {labels: [edgeswarm.volume.mirror=10s]}", false},
        {"deploy: {mode: replicated-job, labels: {edgeswarm.schedule: '@daily'}}", false},
        {"deploy: {mode: global, placement: {constraints: [node.role==manager]}}", false},
        {"deploy: {mode: replicated-job}", true},
        {"deploy: {labels: [traefik.enable=true]}", true},
        {"deploy: {endpoint_mode: dnsrr}", true}}) {
    CAPTURE(std::string(keys));
    for (const char* version : {"", "version: '3.8'"}) {
      const PlannedWeb web = plan_web(keys, version);
      CHECK(web.label(kUnhealthyLabel) == "report");
      CHECK((web.notes.find(kSwarmLine) != std::string::npos) == has_note);
      CHECK(web.notes.find('\n') == std::string::npos);
    }
    CHECK(plan_web(keys, kSwarmLine).label(kUnhealthyLabel) == "");
    CHECK(plan_web(keys, kSwarmLine).notes == "");
    CHECK(plan_web(keys, "x-edgeswarm: {defaults: compose}").notes == "");
  }
}

TEST_CASE("replicas with data share a node, and the deploy says when they do not") {
  struct Case {
    const char* keys;
    const char* top;
    const char* affinity;
    const char* note;
  };
  constexpr const char* kReplicas = "volumes: [v:/v], deploy: {replicas: 2}";
  for (const Case& one : std::initializer_list<Case>{
           {kReplicas, "volumes: {v: {}}", "s_web", "Keeping the replicas of web"},
           {"volumes: [v:/v], scale: 2", "volumes: {v: {}}", "s_web", "Keeping the replicas"},
           {"volumes: [v:/v:ro], scale: 2", "volumes: {v: {external: true}}", "s_web", "Keeping"},
           {"volumes: [/srv/a:/a], scale: 2", "", "s_web", "they share /srv/a"},
           {"volumes: [v:/v], deploy: {replicas: 2, placement: {constraints: [node.role==worker]}}",
            "volumes: {v: {}}", "s_web", "Keeping"},
           {"volumes: [v:/v]", "volumes: {v: {}}", "", ""},
           {"volumes: [/srv/a:/a:ro, /anonymous], scale: 2", "", "", ""},
           {kReplicas, "volumes: {v: {driver_opts: {type: nfs, o: addr=a, device: ':/'}}}", "", ""},
           {kReplicas, "volumes: {v: {driver_opts: {type: tmpfs, device: tmpfs}}}", "s_web",
            "Keeping"},
           {kReplicas, "volumes: {v: {labels: {edgeswarm.volume.disposable: 'true'}}}", "", ""},
           {kReplicas, "volumes: {v: {name: 'v-{{.Task.Slot}}'}}", "", ""},
           {kReplicas, "volumes: {v: {}}\nx-edgeswarm: {spread: true}", "", "separate copy of"},
           {kReplicas, "volumes: {v: {}}\nx-edgeswarm: {defaults: swarm}", "", "separate copy of"},
           {"volumes: [v:/v], deploy: {mode: global}", "volumes: {v: {}}", "", "separate copy of"},
           {"volumes: [v:/v], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}",
            "volumes: {v: {}}", "", "separate copy of volume s_v"},
           {"pid: host, deploy: {replicas: 2}", "", "s", "Keeping other, web on one node"},
           {"pid: host, deploy: {mode: global}", "x-edgeswarm: {defaults: compose}", "", ""}}) {
    CAPTURE(std::string(one.keys) + " " + one.top);
    const PlannedWeb web = plan_web(one.keys, one.top);
    CHECK(web.error == "");
    CHECK(web.label(kAffinityLabel) == one.affinity);
    CHECK((*one.note == '\0' ? web.notes.empty() : web.notes.find(one.note) != std::string::npos));
  }
  CHECK(plan_web("pid: host, deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}")
            .error.find("spread: true") != std::string::npos);
}

TEST_CASE("an explicit restart policy wins over Compose's default") {
  for (const auto& [keys, condition] :
       {std::pair("init: true", "on-failure"),
        {"deploy: {mode: global}", "on-failure"},
        {"deploy: {restart_policy: {delay: 1s}}", "on-failure"},
        {"deploy: {restart_policy: {condition: any}}", "any"},
        {"deploy: {restart_policy: {condition: on-failure}}", "on-failure"},
        {"deploy: {restart_policy: {condition: none}}", "none"}}) {
    CAPTURE(std::string(keys));
    CHECK(to_string(plan_web(keys).restart.condition) == condition);
  }
}

TEST_CASE("x-edgeswarm asks for a mirror and a failover") {
  const Json service = plan_web("x-edgeswarm: {mirror: 10s, failover: 30s}").spec;
  CHECK(text_at(service, "/Labels/edgeswarm.volume.mirror") == "10s");
  CHECK(text_at(service, "/Labels/edgeswarm.volume.failover") == "30s");
  CHECK(text_at(plan_web("volumes: [v:/v]", "volumes: {v: {x-edgeswarm: {mirror: 5m}}}").spec,
                "/TaskTemplate/ContainerSpec/Mounts/0/VolumeOptions/Labels/"
                "edgeswarm.volume.mirror") == "5m");
}

TEST_CASE("a setting of x-edgeswarm that is unknown or in the wrong place is refused") {
  for (const auto& [keys, top, error] :
       {std::tuple("x-edgeswarm: {miror: 5m}", "", "did you mean mirror?"),
        {"x-edgeswarm: {spread: true}", "", "at the top of the file"},
        {"x-edgeswarm: {source: node}", "", "long form of a port"},
        {"x-edgeswarm: {mirror: 5}", "", "with its unit"},
        {"x-edgeswarm: mirror", "", "must be a mapping"},
        {"x-edgeswarm.mirror: 5m", "", "write this as a mapping"},
        {"deploy: {x-edgeswarm: {mirror: 5m}}", "", "of a service"},
        {"ports: [{target: 80, x-edgeswarm: {sorce: node}}]", "", "did you mean source?"},
        {"x-edgeswarm: {mirror: 5m}, deploy: {labels: {edgeswarm.volume.mirror: 1m}}", "",
         "another value"},
        {"init: true", "x-edgeswarm: {mirror: 5m}", "of a service"},
        {"init: true", "x-edgeswarm: {defaults: docker}", "must be compose or swarm"},
        {"init: true", "networks: {n: {x-edgeswarm: {mirror: 5m}}}", "of a service"},
        {"init: true", "volumes: {v: {external: true, x-edgeswarm: {mirror: 5m}}}", "external"}}) {
    const std::string message = plan_web(keys, top).error;
    CAPTURE(message);
    CHECK(message.find(error) != std::string::npos);
  }
}

}  // namespace

}  // namespace es::client::compose
