#pragma once
// Sandbox: a real runtime in its own directory, with a root file system from Debian's static
// busybox. At the end it stops and removes everything that a test started.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/runtime/container_runtime.h"
#include "platform/linux/runtime/log_reader.h"
#include "tests/unit/skip.h"

namespace es::runtime {

// If false, the current test case counts as skipped.
bool can_make_containers();

// The paths of the default OCI runtime, and of runc if this machine has it.
std::vector<std::string> installed_oci_runtimes();

std::string_view embedded_shim();

struct SeenEvent {
  TaskId task;
  ports::ContainerEvent event;
};

class Sandbox {
 public:
  explicit Sandbox(const std::string& oci_runtime = "", Duration start_timeout = seconds(60));
  ~Sandbox();

  // A new task that runs `text` with busybox's sh -c.
  ports::ContainerConfig script(const std::string& text);

  // Starts a second daemon on the same directories. The first runtime ends without notice.
  std::vector<ports::AdoptedContainer> restart();

  // Runs the loop until the condition holds. Returns false after ten seconds.
  bool wait_until(const std::function<bool()>& condition);
  bool wait_for_exit(TaskId task);
  // A task's last event of this kind, or null.
  const ports::ContainerStarted* started(TaskId task) const;
  const ports::ContainerStartFailed* failed(TaskId task) const;
  const ports::ContainerExited* exited(TaskId task) const;

  // Starts a container, waits for its end, and returns its output. Standard error follows a "!".
  std::string run(const ports::ContainerConfig& config);
  std::string output(TaskId task) const;

  ContainerRuntime& runtime() { return *runtime_; }
  loop::Loop& event_loop() { return loop_; }
  // Runs the loop once, without waiting.
  void turn() { uv_run(loop_.native(), UV_RUN_NOWAIT); }
  const std::string& directory() const { return directory_; }
  const std::string& rootfs() const { return rootfs_; }
  const RuntimeOptions& options() const { return options_; }
  const std::vector<SeenEvent>& events() const { return events_; }

 private:
  void open_runtime();

  std::string directory_;
  std::string rootfs_;
  RuntimeOptions options_;
  loop::Loop loop_;
  std::unique_ptr<ContainerRuntime> runtime_;
  std::vector<SeenEvent> events_;
};

}  // namespace es::runtime

// A test case that runs containers. It is skipped with a reason if the machine cannot.
#define ES_CONTAINER_TEST(name) ES_CONTAINER_TEST_OF(DOCTEST_ANONYMOUS(container_test_), name)
#define ES_CONTAINER_TEST_OF(body, name)            \
  static void body();                               \
  TEST_CASE(name) {                                 \
    if (es::runtime::can_make_containers()) body(); \
  }                                                 \
  static void body()
