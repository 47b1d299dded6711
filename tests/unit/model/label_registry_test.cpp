#include "core/model/label_registry.h"

#include "core/model/feature_level.h"
#include "core/model/task_settings.h"
#include "doctest/doctest.h"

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
      {kCluster, "edgeswarm.bundle.site", "1 sha256:0", ""},
      {kService, "edgeswarm.bundle.site", "1", ""},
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
      {kContainer, "edgeswarm.network-mode", "bridge", "use host or none"},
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
