// The users of an image, valid and hostile.

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>

#include "doctest/doctest.h"
#include "platform/linux/runtime/user_database.h"

namespace es::runtime {

namespace {

constexpr const char* kPasswd =
    "root:x:0:0:root:/root:/bin/sh\n"
    "broken line\n"
    "toobig:x:4294967295:1::/:\n"
    "web:x:1001:1002:Web Server:/home/web:/bin/sh\n"
    "nohome:x:1005:1005::\n"
    "4294967296:x:0:0::/:\n"
    "1007:x:2007:2007::/seven:\n";
constexpr const char* kGroup =
    "root:x:0:\n"
    "web:x:1002:\n"
    "extra:x:1003:other,web\n"
    "more:x:1004:web\n"
    "like:x:1006:webmaster\n";

std::string show(const Result<ContainerUser>& result) {
  if (!result.ok()) return result.error().message;
  std::string text = std::to_string(result->uid) + ":" + std::to_string(result->gid);
  for (const uint32_t gid : result->additional_gids) text += "+" + std::to_string(gid);
  return text + " " + result->home;
}

TEST_CASE("names and ids from the image's own files") {
  struct Case {
    const char* user;
    std::vector<std::string> groups;
    const char* outcome;
  };
  const Case cases[] = {
      {"", {}, "0:0+0 /root"},
      {"0", {}, "0:0+0 /root"},
      {"web", {}, "1001:1002+1002+1003+1004 /home/web"},
      {"1001", {}, "1001:1002+1002+1003+1004 /home/web"},
      {"web:extra", {}, "1001:1003+1003 /home/web"},
      {"web:1999", {}, "1001:1999+1999 /home/web"},
      {"web", {"extra", "77"}, "1001:1002+77+1002+1003+1004 /home/web"},
      {"4242", {}, "4242:0+0 /"},
      {"4242:77", {}, "4242:77+77 /"},
      {"nohome", {}, "1005:1005+1005 /"},
      {"1007", {}, "1007:0+0 /"},  // digits are never a name
      {"4294967296", {}, "unable to find user 4294967296: no matching entries in passwd file"},
      {"nobody", {}, "unable to find user nobody: no matching entries in passwd file"},
      {"web:nogroup", {}, "unable to find group nogroup: no matching entries in group file"},
      {"web", {"nogroup"}, "unable to find group nogroup: no matching entries in group file"},
      {"toobig", {}, "unable to find user toobig: no matching entries in passwd file"},
      {"2147483648", {}, "unable to find user 2147483648: no matching entries in passwd file"},
      {"-1", {}, "unable to find user -1: no matching entries in passwd file"},
      {"broken line", {}, "unable to find user broken line: no matching entries in passwd file"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.user);
    CHECK(show(resolve_user(one.user, one.groups, kPasswd, kGroup)) == one.outcome);
  }
  CHECK(show(resolve_user("12:13", {}, "", "")) == "12:13+13 /");
  CHECK(
      show(resolve_user("x", {}, std::string(1000, ':'), "")).starts_with("unable to find user x"));
}

// As `docker run --user` sets them: the primary group is always included (CVE-2022-36109).
TEST_CASE("the groups of a process for each form of USER") {
  constexpr const char* kUsers = "root:x:0:0::/root:\napp:x:1000:50::/:\n";
  constexpr const char* kGroups =
      "root:x:0:\nwheel:x:10:root\nfifty:x:50:\nsixty:x:60:\nseventy:x:70:app\n";
  struct Case {
    const char* user;
    std::vector<std::string> groups;
    std::vector<uint32_t> outcome;
  };
  const Case cases[] = {
      {"", {}, {0, 10}},         {"root", {}, {0, 10}},    {"0", {}, {0, 10}},
      {"app", {}, {50, 70}},     {"1000", {}, {50, 70}},   {"app:", {}, {50, 70}},
      {"app:sixty", {}, {60}},   {"app:60", {}, {60}},     {"1000:60", {}, {60}},
      {"1000:1000", {}, {1000}}, {"4242", {}, {0}},        {"4242:60", {}, {60}},
      {":60", {}, {60}},         {"root:sixty", {}, {60}}, {"app", {"sixty"}, {50, 60, 70}},
  };
  for (const Case& one : cases) {
    CAPTURE(one.user);
    const auto user = resolve_user(one.user, one.groups, kUsers, kGroups);
    REQUIRE(user.ok());
    CHECK(user->additional_gids == one.outcome);
  }
}

struct Root {
  Root() {
    char name[] = "/tmp/edgeswarm-root-XXXXXX";
    path = mkdtemp(name);
    std::filesystem::create_directories(path + "/root/etc");
    std::ofstream(path + "/passwd") << "spy:x:666:666::/:\n";
  }
  ~Root() { std::filesystem::remove_all(path); }
  std::string rootfs() const { return path + "/root"; }
  std::string path;
};

TEST_CASE("an image cannot make the daemon read files of the node") {
  const Root root;
  const std::string passwd = root.rootfs() + "/etc/passwd";
  struct Case {
    const char* name;
    std::function<void()> make;
  };
  const Case cases[] = {
      {"no file", [] {}},
      {"absolute link", [&] { std::filesystem::create_symlink(root.path + "/passwd", passwd); }},
      {"relative link", [&] { std::filesystem::create_symlink("../../passwd", passwd); }},
      {"link to procfs",
       [&] {
         std::filesystem::create_symlink("/proc/self/root/" + root.path + "/passwd", passwd);
       }},
      {"a FIFO", [&] { REQUIRE(mkfifo(passwd.c_str(), 0600) == 0); }},
      {"a directory", [&] { std::filesystem::create_directory(passwd); }},
      {"a directory that is a file",
       [&] {
         std::filesystem::remove_all(root.rootfs() + "/etc");
         std::ofstream(root.rootfs() + "/etc") << "x";
       }},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    one.make();
    const auto outcome = resolve_user_in(root.rootfs(), "spy", {});
    REQUIRE_FALSE(outcome.ok());
    std::error_code ignored;
    std::filesystem::remove_all(passwd, ignored);
  }
}

TEST_CASE("whatever replaces /etc/passwd is read or refused at once, with and without openat2") {
  struct Case {
    const char* name;
    std::function<void()> make;
    const char* outcome;
  };
  const Root root;
  const std::string passwd = root.rootfs() + "/etc/passwd";
  std::ofstream(root.rootfs() + "/etc/real") << "inside";
  const auto link_to = [&](const std::string& target) {
    return [target, &passwd] { std::filesystem::create_symlink(target, passwd); };
  };
  const Case cases[] = {
      {"no file", [] {}, ""},
      {"a file", [&] { std::ofstream(passwd) << "plain"; }, "plain"},
      {"a relative link", link_to("real"), "inside"},
      {"an absolute link", link_to("/etc/real"), "inside"},
      {"a link that climbs", link_to("../../../../etc/real"), "inside"},
      {"a link out of the image", link_to("../../passwd"), ""},
      {"an absolute link out of the image", link_to(root.path + "/passwd"), ""},
      {"a link to itself", link_to("passwd"), "Too many levels of symbolic links"},
      {"a FIFO", [&] { REQUIRE(mkfifo(passwd.c_str(), 0600) == 0); }, ""},
  };
  for (const auto resolver : {os::Resolver::kKernel, os::Resolver::kStepByStep}) {
    CAPTURE(static_cast<int>(resolver));
    for (const Case& one : cases) {
      CAPTURE(one.name);
      one.make();
      const auto text = read_file_in_root(root.rootfs(), "/etc/passwd", resolver);
      const std::string actual = text.ok() ? *text : text.error().message;
      CHECK(actual.substr(text.ok() ? 0 : actual.rfind(':') + 2) == one.outcome);
      unlink(passwd.c_str());
    }
    // The device has no driver, so opening it would fail.
    if (mknod(passwd.c_str(), S_IFCHR | 0600, makedev(240, 77)) != 0) continue;  // needs root
    const auto device = read_file_in_root(root.rootfs(), "/etc/passwd", resolver);
    REQUIRE(device.ok());
    CHECK(device->empty());
    unlink(passwd.c_str());
  }
}

TEST_CASE("links inside the image are followed inside the image") {
  const Root root;
  std::ofstream(root.rootfs() + "/real") << "web:x:7:8::/:\n";
  std::filesystem::create_symlink("/real", root.rootfs() + "/etc/passwd");
  CHECK(show(resolve_user_in(root.rootfs(), "web", {})) == "7:8+8 /");
  CHECK_FALSE(resolve_user_in(root.path + "/nowhere", "0", {}).ok());
}

}  // namespace

}  // namespace es::runtime
