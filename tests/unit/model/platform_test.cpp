// Which images run on which boards, and the names of architectures.

#include "core/model/platform.h"

#include "doctest/doctest.h"

namespace es {

TEST_CASE("a board runs images for its own architecture and older versions of ARM") {
  struct Case {
    Platform node;
    Platform image;
    bool runs;
  };
  const Platform pi5{"aarch64", "linux", ""};
  const Platform pi2{"arm", "linux", "v7"};
  const Platform zero{"armv6l", "linux", ""};
  const Case cases[] = {
      {pi5, {"arm64", "linux", ""}, true},    {pi5, {"arm64", "linux", "v8"}, true},
      {pi5, {"arm", "linux", "v7"}, false},   {pi5, {"amd64", "linux", ""}, false},
      {pi5, {"arm64", "windows", ""}, false}, {pi5, {"", "", ""}, true},
      {pi5, {"ARM64", "Linux", ""}, true},    {pi2, {"arm", "linux", "v7"}, true},
      {pi2, {"arm", "linux", "v6"}, true},    {pi2, {"arm", "linux", ""}, true},
      {pi2, {"arm64", "linux", ""}, false},   {zero, {"arm", "linux", "v6"}, true},
      {zero, {"arm", "linux", "v7"}, false},  {zero, {"arm", "linux", ""}, false},
      {zero, {"arm", "linux", "v5"}, true},   {{"x86_64", "linux", ""}, {"amd64", "", ""}, true},
  };
  for (const Case& one : cases) {
    CAPTURE(one.node.architecture);
    CAPTURE(one.image.architecture + one.image.variant);
    CHECK(runs(one.node, one.image) == one.runs);
  }
  CHECK(runs_any(pi5, {}));
  CHECK(runs_any(pi5, {{"amd64", "linux", ""}, {"arm64", "linux", ""}}));
  CHECK_FALSE(runs_any(zero, {{"amd64", "linux", ""}, {"arm", "linux", "v7"}}));
}

TEST_CASE("a 64-bit node that can runs 32-bit images, unless the image has a native variant") {
  const Platform pi4{"aarch64", "linux", "", true};
  const Platform pc{"amd64", "linux", "", true};
  const Platform v7{"arm", "linux", "v7"};
  const Platform i386_image{"386", "linux", ""};
  const Platform arm64{"arm64", "linux", "v8"};
  CHECK(runs(pi4, v7));
  CHECK(runs(pi4, {"arm", "linux", "v6"}));
  CHECK(runs(pc, i386_image));
  CHECK_FALSE(runs_natively(pi4, v7));
  CHECK_FALSE(runs(pi4, i386_image));
  CHECK_FALSE(runs(pi4, {"arm", "windows", "v7"}));
  CHECK_FALSE(runs(pc, v7));
  CHECK(suits(pi4, v7, {v7, i386_image}));
  CHECK(suits(pi4, arm64, {v7, arm64}));
  CHECK_FALSE(suits(pi4, v7, {v7, arm64}));
  CHECK_FALSE(has_architecture(pi4, "arm"));
}

TEST_CASE("an architecture can have the name from uname, Debian or the image specification") {
  struct Case {
    Platform platform;
    const char* name;
    bool has;
  };
  const Platform pi5{"arm64", "linux", ""};
  const Platform pi2{"arm", "linux", "v7"};
  const Platform zero{"arm", "linux", "v6"};
  for (const Case& one : {
           Case{pi5, "arm64", true},
           Case{pi5, "AArch64", true},
           Case{pi5, "arm", false},
           Case{pi5, "x86_64", false},
           Case{pi2, "armv7l", true},
           Case{pi2, "armhf", true},
           Case{pi2, "arm", true},
           Case{pi2, "armv6l", false},
           Case{zero, "armv6l", true},
           Case{zero, "arm", true},
           Case{zero, "armv7l", false},
           Case{{"amd64", "linux", ""}, "x86_64", true},
           Case{{"s390x", "linux", ""}, "S390X", true},
       }) {
    CAPTURE(one.platform.architecture + one.platform.variant);
    CAPTURE(one.name);
    CHECK(has_architecture(one.platform, one.name) == one.has);
  }
}

}  // namespace es
