// The images port as the daemon uses it: queries, mounts, removal and uploads.

#include <doctest.h>

#include <chrono>
#include <deque>

#include "services/shared/images/local_images.h"
#include "services/shared/images/reference.h"
#include "tests/unit/images/archives.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::images {

using layers::count_files, layers::is_root, layers::read_file, layers::TempDir, layers::zstd;

namespace {

class Loop {
 public:
  std::function<void(std::function<void()>)> poster() {
    return [this](std::function<void()> function) {
      const std::lock_guard lock(mutex_);
      functions_.push_back(std::move(function));
      posted_.notify_one();
    };
  }
  // Waits until so many functions are posted, without running them.
  void wait_for(size_t functions) {
    std::unique_lock lock(mutex_);
    REQUIRE(posted_.wait_for(lock, std::chrono::minutes(1),
                             [&] { return functions_.size() >= functions; }));
  }
  void run_until(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (!condition()) {
      std::unique_lock lock(mutex_);
      REQUIRE(posted_.wait_until(lock, deadline, [this] { return !functions_.empty(); }));
      const auto function = std::move(functions_.front());
      functions_.pop_front();
      lock.unlock();
      function();
    }
  }

 private:
  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<std::function<void()>> functions_;
};

struct Node {
  TempDir dir;
  Loop loop;
  std::unique_ptr<LocalImages> images;

  Node() { reopen(); }
  ~Node() {
    images->keep_tasks({});
    images.reset();
  }
  void reopen() {
    images.reset();
    auto opened =
        LocalImages::open({dir.path() + "/images", {"amd64", "linux", ""}, loop.poster(), {}});
    REQUIRE_MESSAGE(opened.ok(), opened.error().message);
    images = std::move(opened).value();
  }
  Result<std::vector<std::string>> load(const std::string& archive) {
    std::optional<Result<std::vector<std::string>>> outcome;
    bool paused = false;
    const auto upload = images->load(
        {[&](bool now) { paused = now; }, [&](auto result) { outcome = std::move(result); }});
    for (size_t at = 0; at < archive.size() && !outcome; at += 60'000) {
      upload->feed(std::string_view(archive).substr(at, 60'000));
      loop.run_until([&] { return !paused || outcome; });
    }
    upload->finish();
    loop.run_until([&] { return outcome.has_value(); });
    return *outcome;
  }
  Result<std::string> mount(TaskId task, const std::string& id) {
    std::optional<Result<std::string>> outcome;
    images->mount(task, id, ports::LayerForm::kAny,
                  [&](auto result) { outcome = std::move(result); });
    loop.run_until([&] { return outcome.has_value(); });
    return *outcome;
  }
  Status remove(const std::string& reference, bool force) {
    std::optional<Status> outcome;
    images->remove(reference, force, [&](Status result) { outcome = std::move(result); });
    loop.run_until([&] { return outcome.has_value(); });
    return *outcome;
  }
  Status tag(const std::string& reference, const std::string& name) {
    std::optional<Status> outcome;
    images->tag(reference, name, [&](Status result) { outcome = std::move(result); });
    loop.run_until([&] { return outcome.has_value(); });
    return *outcome;
  }
};

constexpr TaskId kTask{{7, 7}};
constexpr TaskId kOther{{8, 8}};

}  // namespace

TEST_CASE("names are normalised as Docker does") {
  struct Case {
    const char* name;
    const char* expected;  // empty: refused
  };
  const std::string digest = "@sha256:" + std::string(64, 'a');
  const Case cases[] = {
      {"busybox", "busybox:latest"},
      {"busybox:1.35", "busybox:1.35"},
      {"library/busybox", "busybox:latest"},
      {"docker.io/busybox", "busybox:latest"},
      {"docker.io/library/busybox:1", "busybox:1"},
      {"index.docker.io/me/app", "me/app:latest"},
      {"me/app", "me/app:latest"},
      {"localhost/app", "localhost/app:latest"},
      {"localhost:5000/app", "localhost:5000/app:latest"},
      {"registry.lan/a/b-c/d__e:v1_2", "registry.lan/a/b-c/d__e:v1_2"},
      {"a.b/c", "a.b/c:latest"},
      {"", ""},
      {"Busybox", ""},
      {"bus ybox", ""},
      {"-x", ""},
      {"a//b", ""},
      {"/a", ""},
      {"a/", ""},
      {"a:", ""},
      {"a:-b", ""},
      {"a..b", ""},
      {"a@sha256:123", ""},
      {"../../etc", ""},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.name));
    CHECK(familiar_reference(one.name).value_or("") == one.expected);
  }
  CHECK(familiar_reference("busybox" + digest).value_or("") == "busybox" + digest);
  CHECK(familiar_reference("busybox:1" + digest).value_or("") == "busybox:1" + digest);
  CHECK_FALSE(familiar_reference(std::string(64, 'a')).ok());  // an image id
  CHECK_FALSE(familiar_reference("docker.io/library/" + std::string(64, 'a')).ok());
  // The short form would start with the name of a host.
  CHECK(familiar_reference("docker.io/docker.io/a/b").value_or("") ==
        "docker.io/docker.io/a/b:latest");
  CHECK(familiar_reference("docker.io/quay.io/a").value_or("") == "docker.io/quay.io/a:latest");
  CHECK_FALSE(familiar_reference(std::string(300, 'a')).ok());
  CHECK_FALSE(familiar_reference("a:" + std::string(200, 't')).ok());
}

TEST_CASE("an upload larger than the pipe, found by name, id and prefix") {
  if (!is_root()) return;
  Node node;
  TestImage image;
  image.layers = {TarBuilder().file("large", std::string(9'000'000, 'x')).finish()};
  const auto loaded = node.load(docker_archive(image));
  REQUIRE_MESSAGE(loaded.ok(), loaded.error().message);
  const std::string id = layers::digest_of(image.config());
  for (const std::string& reference : {std::string("busybox"), std::string("busybox:latest"),
                                       std::string("docker.io/library/busybox"), id, hex(id),
                                       id.substr(0, 12), hex(id).substr(0, 6)}) {
    CAPTURE(reference);
    const auto found = node.images->find(reference);
    REQUIRE(found);
    CHECK(found->id == id);
  }
  for (const char* reference : {"", "busybox:other", "sha256:", "nothing", "BUSYBOX"})
    CHECK_FALSE(node.images->find(reference));
  node.reopen();
  CHECK(node.images->find("busybox"));
}

TEST_CASE("an upload that is aborted, fails or outlives the store changes nothing") {
  if (!is_root()) return;
  Node node;
  const std::string archive = docker_archive(TestImage());
  bool is_done = false;
  {
    const auto upload = node.images->load({[](bool) {}, [&](auto) { is_done = true; }});
    upload->feed(archive.substr(0, 3000));
  }
  CHECK_FALSE(node.load("garbage").ok());
  CHECK(node.images->list().empty());
  CHECK_FALSE(is_done);
  auto open = node.images->load({[](bool) {}, [&](auto) { is_done = true; }});
  open->feed(archive.substr(0, 3000));
  node.reopen();  // does not wait for the rest of the upload
  CHECK(node.images->list().empty());
  open.reset();
  CHECK(node.load(archive).ok());
}

TEST_CASE("a task's root file system: mounted, in use, kept over a restart, removed") {
  if (!is_root()) return;
  Node node;
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  const std::string id = node.images->list()[0].id;
  CHECK(node.mount(kTask, "sha256:nothing").error().code == Errc::kNotFound);
  const auto root = node.mount(kTask, id);
  REQUIRE_MESSAGE(root.ok(), root.error().message);
  REQUIRE(node.mount(kOther, id).ok());
  CHECK(read_file(*root + "/bin/sh") == "shell");
  std::ofstream(*root + "/mark") << "here";

  node.reopen();
  CHECK(read_file(*root + "/mark") == "here");
  CHECK(node.mount(kTask, id).value_or("") == *root);
  const Status refused = node.remove("busybox", true);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == Errc::kConflict);

  node.images->keep_tasks({kOther});
  node.loop.run_until([&] { return !std::filesystem::exists(*root); });
  node.images->unmount(kOther);
  node.loop.run_until([&] { return node.remove("busybox", false).ok(); });
  CHECK(node.images->list().empty());
}

// As after a power cut: at the start the board removes the old root while the agent mounts the task
// again.
TEST_CASE("an image is in use by a task that was mounted again while its last root was removed") {
  if (!is_root()) return;
  Node node;
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  const std::string id = node.images->list()[0].id;
  REQUIRE(node.mount(kTask, id).ok());
  node.images->unmount(kTask);
  const auto root = node.mount(kTask, id);
  REQUIRE_MESSAGE(root.ok(), root.error().message);
  CHECK_FALSE(node.remove("busybox", true).ok());
  CHECK(read_file(*root + "/bin/sh") == "shell");
}

TEST_CASE(
    "an image that is being removed cannot be mounted, even if an earlier load lists it again") {
  if (!is_root()) return;
  Node node;
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  const std::string id = node.images->list()[0].id;
  TestImage other;
  other.name = "other:1";
  other.more_config = "\"Cmd\":[\"other\"]";
  std::optional<Result<std::string>> mounted;
  const auto upload =
      node.images->load({[](bool) {},
                         [&](auto) {
                           CHECK(node.images->list().size() == 2);
                           node.images->mount(kTask, id, ports::LayerForm::kAny,
                                              [&](auto result) { mounted = std::move(result); });
                         }});
  upload->feed(docker_archive(other));
  upload->finish();
  node.loop.wait_for(3);  // the new list, free space in the pipe, the result
  std::optional<Status> removed;
  node.images->remove("busybox", false, [&](Status result) { removed = std::move(result); });
  node.loop.run_until([&] { return mounted && removed; });
  CHECK(mounted->error().code == Errc::kNotFound);
  CHECK(removed->ok());
  CHECK(node.images->list().size() == 1);
}

TEST_CASE("a damaged index does not affect the files of a running task") {
  if (!is_root()) return;
  Node node;
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  const auto root = node.mount(kTask, node.images->list()[0].id);
  REQUIRE_MESSAGE(root.ok(), root.error().message);
  std::ofstream(node.dir.path() + "/images/index") << "bad";
  node.reopen();
  CHECK(node.images->list().empty());
  CHECK(read_file(*root + "/bin/sh") == "shell");

  REQUIRE(node.load(docker_archive(TestImage())).ok());
  CHECK(node.remove("busybox", true).error().code == Errc::kConflict);
  node.images->keep_tasks({});
  node.loop.run_until([&] { return !std::filesystem::exists(*root); });
}

TEST_CASE("removal follows Docker's rules") {
  if (!is_root()) return;
  Node node;
  const TestImage image;
  TestImage again = image;
  again.name = "alias:1";
  REQUIRE(node.load(docker_archive(image)).ok());
  REQUIRE(node.load(docker_archive(again)).ok());
  REQUIRE(node.images->list().size() == 1);
  const std::string id = node.images->list()[0].id;
  CHECK(node.remove("nothing", true).error().code == Errc::kNotFound);
  CHECK(node.remove(id, false).error().code == Errc::kConflict);
  CHECK(node.remove("alias:1", false).ok());
  CHECK(node.images->list()[0].tags == std::vector<std::string>{"busybox:latest"});
  CHECK(node.remove(id, false).ok());
  CHECK(node.images->list().empty());
  // `done` is called when the files are gone.
  CHECK(std::filesystem::is_empty(node.dir.path() + "/images/layers"));
  REQUIRE(node.load(docker_archive(image)).ok());
  CHECK(node.images->list().size() == 1);
}

TEST_CASE("an image gets a name, which the previous image loses") {
  if (!is_root()) return;
  Node node;
  TestImage other;
  other.name = "other:1";
  other.more_config = "\"Cmd\":[\"other\"]";
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  REQUIRE(node.load(docker_archive(other)).ok());
  const std::string id = layers::digest_of(other.config());
  CHECK(node.tag(hex(id).substr(0, 12), "busybox").ok());
  CHECK(node.tag("other:1", "docker.io/library/other:1").ok());
  node.reopen();
  CHECK(node.images->list()[0].tags.empty());
  CHECK(node.images->list()[1].tags == std::vector<std::string>{"busybox:latest", "other:1"});
  CHECK(node.tag("nothing", "a").error().code == Errc::kNotFound);
  for (const std::string& name : {std::string(), std::string("A"), hex(id), "a@" + id})
    CHECK(node.tag("busybox", name).error().code == Errc::kInvalid);
}

TEST_CASE("a stalled upload blocks neither the next one nor a removal") {
  if (!is_root()) return;
  Node node;
  TestImage slow;
  slow.name = "slow:1";
  slow.layers = {TarBuilder().file("slow", "1").finish()};
  const std::string archive = docker_archive(slow);
  std::optional<Result<std::vector<std::string>>> loaded;
  const auto upload =
      node.images->load({[](bool) {}, [&](auto result) { loaded = std::move(result); }});
  upload->feed(archive.substr(0, archive.size() / 2));
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  CHECK(node.remove("busybox", false).ok());

  upload->feed(archive.substr(archive.size() / 2));
  upload->finish();
  node.loop.run_until([&] { return loaded.has_value(); });
  REQUIRE_MESSAGE(loaded->ok(), loaded->error().message);
  CHECK(node.images->find("slow:1"));
  CHECK(std::filesystem::is_empty(node.dir.path() + "/images/temporary"));
}

TEST_CASE("until an expected load has succeeded, images go only for lack of room") {
  if (!is_root()) return;
  Node node;
  ImageRetention retention;
  retention.needed.emplace_back();
  node.images->retain(retention);
  CHECK(node.images->may_collect(Reclaim::kSuperseded));
  node.images->expect_load();
  CHECK(!node.load("no archive").ok());
  CHECK(!node.images->may_collect(Reclaim::kSuperseded));
  CHECK(node.images->may_collect(Reclaim::kUnneeded));
  REQUIRE(node.load(docker_archive(TestImage())).ok());
  CHECK(node.images->may_collect(Reclaim::kSuperseded));
}

TEST_CASE("the number of uploads is limited, and the next one is refused with the reason") {
  if (!is_root()) return;
  Node node;
  const std::string archive = docker_archive(TestImage());
  std::vector<std::unique_ptr<ImageUpload>> uploads;
  bool one_ended = false;
  for (size_t i = 0; i < LocalImages::kMaxLoads; ++i) {
    uploads.push_back(node.images->load({[](bool) {}, [&](auto) { one_ended = true; }}));
    uploads.back()->feed(archive.substr(0, 3000));
  }
  const auto refused = node.load(archive);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error() ==
        Error{Errc::kLimit,
              "this node is already loading 4 archives; try again when one of them has finished"});
  uploads.back()->finish();
  node.loop.run_until([&] { return one_ended; });
  CHECK(node.load(archive).ok());
}

}  // namespace es::images
