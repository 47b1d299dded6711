#include "core/model/label_registry.h"

#include "core/model/feature_level.h"
#include "core/model/task_settings.h"
#include "doctest/doctest.h"
#include "tests/unit/generated_table.h"

namespace es {
namespace {

TEST_CASE("a label of ours that is unknown, misplaced or malformed is refused with the remedy") {
  using enum LabelPlace;
  struct Case {
    LabelPlace place;
    const char* name;
    const char* value;
    const char* message;  // a part of it; empty: accepted
  };
  const Case cases[] = {
      {kContainer, "edgeswarm.devices", "/dev/a, /dev/b:/dev/c:r", ""},
      {kContainer, "edgeswarmer.devices", "?", ""},
      {kContainer, "edgeswarm.device", "/dev/a", "did you mean edgeswarm.devices?"},
      {kContainer, "edgeswarm.shm_size", "1m", "did you mean edgeswarm.shm-size?"},
      {kNode, "edgeswarm.kitchen", "", "is reserved"},
      {kService, "edgeswarm.privileged", "true", "--container-label"},
      {kContainer, "edgeswarm.privileged", "yes", "use true or false"},
      {kContainer, "edgeswarm.devices", "", "a list of 1 to 64"},
      {kContainer, "edgeswarm.devices", "/dev/a:/dev/x,/dev/b:/dev/x", "two devices"},
      {kContainer, "edgeswarm.device-cgroup-rules", "c 188:* rmw", ""},
      {kContainer, "edgeswarm.device-cgroup-rules", "c 188 rw", "TYPE MAJOR:MINOR"},
      {kContainer, "edgeswarm.group-add", "dial out", "groups"},
      {kContainer, "edgeswarm.pid", "service:db", "use host"},
      {kContainer, "edgeswarm.ipc", "service:db", "use host"},
      {kContainer, "edgeswarm.shm-size", "0", "above 0"},
      {kContainer, "edgeswarm.security-opt", "no-new-privileges:true,label:disable", ""},
      {kContainer, "edgeswarm.security-opt", "seccomp=own.json", "not supported"},
      {kContainer, "edgeswarm.security-opt", "label=type:spc_t", "no SELinux labels"},
      {kContainer, "edgeswarm.network-mode", "bridge", "use host, none or service:NAME"},
      {kContainer, "edgeswarm.network-mode", "service:", "use host, none or service:NAME"},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name) + "=" + one.value);
    const Labels labels{{one.name, one.value}};
    const Status checked = check_labels(one.place, labels);
    REQUIRE(checked.ok() == (*one.message == '\0'));
    if (!checked.ok()) CHECK(checked.error().message.find(one.message) != std::string::npos);
    CHECK(check_labels(one.place, labels, labels).ok());  // an earlier version has stored it
  }
}

TEST_CASE("a stored label may get another value, unless it is a setting and that is malformed") {
  CHECK(check_labels(LabelPlace::kNode, {{"edgeswarm.room", "b"}}, {{"edgeswarm.room", "a"}}).ok());
  CHECK_FALSE(check_labels(LabelPlace::kContainer, {{kPidLabel, "b"}}, {{kPidLabel, "a"}}).ok());
}

#ifdef ES_SAMPLE_OBJECTS
TEST_CASE("docs/guide/reference/labels.md lists each label") {
  constexpr const char* kInternal = "*only edgeswarm sets it*";
  const std::map<std::string, const char*> meanings{
      {"unhealthy", "what a failed health check causes: `report` or `restart`"},
      {"restart-interrupted",
       "`true`: a task that edgeswarm or a shutdown has stopped starts again"},
      {"affinity", "the replicated services with the same value run on one node"},
      {"binds", "`shared`: its bind mounts are the same on all nodes, and tie it to none"},
      {"backup", "what [backups leave out](../data/backup.md#leave-data-out)"},
      {"depends-on", "as `--depends-on`"},
      {"devices", "as `--device`; see [devices](../run/containers.md#devices-and-privileges)"},
      {"shared-devices", "as `--shared-device`"},
      {"device-cgroup-rules", "as `--device-cgroup-rule`"},
      {"group-add", "as `--host-group`"},
      {"privileged", "as `--privileged`"},
      {"pid", "as `--pid`"},
      {"ipc", "as `--ipc`"},
      {"shm-size", "as `--shm-size`"},
      {"memswap-limit", "as `memswap_limit` of Compose"},
      {"security-opt", "as `--security-opt`"},
      {"managers", "as `--managers`"},
      {"floating-addr", "as `--floating-addr`"},
      {"floating-addr.follow",
       "`true`: the floating address [follows this "
       "service](../run/networks.md#give-a-service-an-address-on-the-lan)"},
      {"network-mode", "as `network_mode` of Compose"},
      {"create-host-paths", "the sources of bind mounts that are created if they are missing"},
      {"schedule", "as `--schedule`; see [scheduled jobs](../run/jobs.md)"},
      {"schedule.timezone", "as `--schedule-timezone`"},
      {"schedule.concurrency", "as `--schedule-concurrency`"},
      {"schedule.missed", "as `--schedule-missed`"},
      {"reschedule.stateful-delay", "as `--reschedule-stateful-delay`"},
      {"reschedule.keep-original", "as `--reschedule-keep-original`"},
      {"reschedule.startup-grace", "as `--reschedule-startup-grace`"},
      {"reschedule.rebalance-delay", "as `--reschedule-rebalance-delay`"},
      {"addresses", "its static addresses, as `ipv4_address` of Compose"},
      {"reserved-addresses", "the addresses that are kept for such services"},
      {"image.unpacked",
       "`true`: its tasks get [plain directories](../run/images.md#on-the-card) in place of "
       "compressed layers"},
      {"volume.mirror", "as `--mirror`; see [mirrors](../data/mirrors.md)"},
      {"volume.failover", "as `--failover`"},
      {"volume.freeze-timeout", "how long its tasks may be frozen for a copy"},
      {"volume.disposable", "`true`: its tasks may start on another node without its data"},
      {"managers.replace-delay", "as `--manager-replace-delay`"},
      {"manager-candidate", "`true`: it may [replace a manager](../operate/cluster.md)"},
      {"container-name",
       "its [name](../run/compose.md#names-of-containers); a final `#` is the slot"},
      {"files.", kInternal},
      {"one-off", kInternal},
      {"stack.in-place", kInternal},
      {"bundle.", kInternal},
      {"stack.former-name", kInternal},
      {"volume.single-file", kInternal},
      {"volume.project-files", kInternal},
      {"volume.target", kInternal},
  };
  constexpr const char* kPlaces[] = {"container", "service",          "cluster", "node",
                                     "network",   "secret or config", "volume"};
  std::string table = "| label | of a | meaning |\n|---|---|---|\n";
  for (const KnownLabel& label : known_labels()) {
    if (label.since.level > kFeatureLevel) continue;
    const std::string name(label.name);
    const auto meaning = meanings.find(name.substr(name.find('.') + 1));
    REQUIRE_MESSAGE(meaning != meanings.end(), name);
    table += "| `" + name + (name.ends_with('.') ? "*" : "") + "` | " +
             kPlaces[static_cast<int>(label.place)] + " | " + meaning->second + " |\n";
  }
  check_generated_table("docs/guide/reference/labels.md", table);
}

TEST_CASE("only a new setting in its place needs a feature level") {
  const Labels sample{{"edgeswarm.sample.a", "1"}};
  CHECK(feature_level_of(LabelPlace::kContainer, sample) == kFeatureLevel + 1);
  CHECK(feature_level_of(LabelPlace::kService, sample) == 0);
  CHECK(feature_level_of(LabelPlace::kContainer, {{kPidLabel, "host"}}) == 0);
}
#endif

TEST_CASE("a device is HOST[:CONTAINER][:PERMISSIONS] or a CDI name") {
  const std::pair<const char*, const char*> cases[] = {
      {"/dev/snd/", "/dev/snd /dev/snd rwm"},
      {"/dev/a:r", "/dev/a /dev/a r"},
      {"/dev/a:/dev/b:wr", "/dev/a /dev/b wr"},
      {"/dev/serial/by-id/usb-F4:12-if00:/dev/b", "/dev/serial/by-id/usb-F4:12-if00 /dev/b rwm"},
      {"/dev/x/by-path/usb-0:1.0:rw", "/dev/x/by-path/usb-0:1.0 /dev/x/by-path/usb-0:1.0 rw"},
      {"vendor.com/gpu=0:1", "vendor.com/gpu=0:1  rwm"},
      {"ttyUSB0", ""},
      {"/", ""},
      {"/dev/a:b", ""},
      {"/dev/a:/dev/b:rwx", ""},
      {"/dev/../a", ""},
  };
  for (const auto& one : cases) {
    CAPTURE(one.first);
    const auto device = parse_device(one.first);
    CHECK((device.ok() ? device->host + " " + device->container + " " + device->permissions : "") ==
          one.second);
  }
}

TEST_CASE("a shared device marks the mapping of the same device, or adds one") {
  const std::vector<DeviceMapping> expected{{"/dev/a", "/dev/x", "r", true},
                                            {"/dev/b", "/dev/b", "rwm", false},
                                            {"/dev/c", "/dev/c", "rwm", true}};
  CHECK(task_settings_of(
            {{kDevicesLabel, "/dev/a:/dev/x:r,/dev/b"}, {kSharedDevicesLabel, "/dev/a,/dev/c"}})
            .devices == expected);
}

TEST_CASE("a malformed label grants nothing, not even its valid part") {
  CHECK(task_settings_of({{kDevicesLabel, "/dev/a,b"}, {kPrivilegedLabel, "1"}}) == TaskSettings());
}

}  // namespace
}  // namespace es
