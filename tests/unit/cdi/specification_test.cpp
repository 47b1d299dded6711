#include "services/daemon/cdi/specification.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "doctest/doctest.h"

namespace es::daemon::cdi {
namespace {

constexpr const char* kYaml = R"(kind: example.com/radio
containerEdits:
  env: [RADIO=1]
devices:
  - name: 0
    containerEdits:
      deviceNodes:
        - {path: /dev/radio0, hostPath: /dev/zero, permissions: r, fileMode: 0640}
  - name: absent
    containerEdits:
      deviceNodes: [{path: /dev/no-such-radio}]
  - name: net
    containerEdits:
      netDevices: [{hostInterfaceName: eth0}]
)";
constexpr const char* kJson =
    "{\n\t\"kind\":\"example.com\\/radio\",\n\t\"devices\":[{\"name\":\"0\",\"containerEdits\":"
    "{\"additionalGids\":[0,44],\"env\":null}}]}";

TEST_CASE("CDI names are resolved from YAML and JSON, and a later directory takes precedence") {
  std::string root = "/tmp/cdi-test-XXXXXX";
  REQUIRE(mkdtemp(root.data()) != nullptr);
  const std::string run = root + "/run";
  std::filesystem::create_directory(run);
  std::ofstream(root + "/radio.yaml") << kYaml;
  std::ofstream(root + "/damaged.yaml") << "a: [";
  runtime::ContainerEdits edits;
  const auto resolved = [&](const std::string& name) {
    edits = {};
    const Status status = resolve_in({root, run}, {"example.com/radio=" + name}, edits);
    return status.ok() ? "" : status.error().message;
  };

  CHECK(resolved("0") == "");
  CHECK(edits.env == std::vector<std::string>{"RADIO=1"});
  REQUIRE(edits.nodes.size() == 1);
  CHECK(edits.nodes[0].path == "/dev/radio0");
  CHECK(edits.nodes[0].rule == DeviceRule{'c', 1, 5, "r"});
  CHECK(edits.nodes[0].mode == 0640);
  CHECK(resolved("absent").ends_with("device /dev/no-such-radio is not on this node"));
  CHECK(resolved("net").ends_with("netDevices is not supported"));
  CHECK(resolved("1").find("=1; cannot read " + root + "/damaged.yaml") != std::string::npos);

  std::ofstream(run + "/radio.json") << kJson;
  CHECK(resolved("0") == "");
  CHECK(edits.nodes.empty());
  CHECK(edits.groups == std::vector<std::string>{"44"});
  std::ofstream(run + "/again.json") << kJson;
  CHECK(resolved("0").ends_with("is defined twice; remove one"));
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace es::daemon::cdi
