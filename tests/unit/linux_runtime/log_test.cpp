// The output of a task: framing and rotation by the real shim, and the reader with files of all
// kinds.

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "doctest/doctest.h"
#include "platform/linux/runtime/log_files.h"
#include "platform/linux/runtime/log_frame.h"
#include "platform/linux/runtime/log_space.h"
#include "tests/unit/linux_runtime/sandbox.h"

namespace es::runtime {

namespace {

struct Directory {
  Directory() {
    char name[] = "/tmp/edgeswarm-log-XXXXXX";
    path = mkdtemp(name);
  }
  ~Directory() { std::filesystem::remove_all(path); }
  void write(const char* segment, const std::string& bytes) const {
    std::ofstream(path + "/log." + segment, std::ios::binary | std::ios::app) << bytes;
  }
  std::string path;
};

std::string frame(int second, char stream, char kind, const std::string& text) {
  const std::string digits = std::to_string(second);
  return std::string(10 - digits.size(), '0') + digits + ".000000005 " + stream + kind + " " +
         text + "\n";
}

std::string texts(const std::vector<LogLine>& lines) {
  std::string all;
  for (const LogLine& line : lines)
    all += (line.from_stderr ? "!" : "") + line.text + (line.complete ? "|" : "~");
  return all;
}

TEST_CASE("a frame is read completely or not at all") {
  struct Case {
    const char* name;
    std::string bytes;
    bool whole;
    bool good;
  };
  const Case cases[] = {
      {"plain", frame(7, 'o', 'F', "hello"), true, true},
      {"empty line", frame(7, 'e', 'F', ""), true, true},
      {"bytes of any kind", frame(7, 'e', 'P', std::string("\0\xff\t", 3)), true, true},
      {"no newline yet", "0000000007.000000005 oF hel", false, false},
      {"nothing", "", false, false},
      {"short", "x\n", true, false},
      {"letters for digits", "000000000x.000000005 oF hello\n", true, false},
      {"unknown stream", frame(7, 'x', 'F', "hello"), true, false},
      {"unknown kind", frame(7, 'o', 'X', "hello"), true, false},
      {"a time beyond what 64 bits hold", "9916999999.000000001 oF hello\n", true, false},
      {"no separator", "0000000007.000000005 oF_hello\n", true, false},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const auto parsed = parse_frame(one.bytes);
    CHECK(parsed.has_value() == one.whole);
    if (!parsed) continue;
    CHECK(parsed->length == one.bytes.size());
    CHECK(parsed->line.has_value() == one.good);
    if (parsed->line) CHECK(parsed->line->time.ns == 7'000'000'005);
  }
}

TEST_CASE("reading continues across segments, and reports missing lines") {
  const Directory directory;
  const LogReader reader(directory.path);
  CHECK(reader.read(0)->lines.empty());
  const std::string a = frame(1, 'o', 'F', "one") + frame(2, 'e', 'F', "two");
  directory.write("0000000000000000", a);
  auto batch = reader.read(0).value();
  CHECK(texts(batch.lines) == "one|!two|");
  CHECK(batch.next_offset == a.size());
  CHECK(reader.read(batch.next_offset)->lines.empty());

  directory.write("0000000000000000",
                  // the shim has written only part of the frame
                  frame(3, 'o', 'P', "hal").substr(0, 12));
  CHECK(reader.read(batch.next_offset)->lines.empty());
  std::filesystem::resize_file(directory.path + "/log.0000000000000000", a.size());

  char name[17];
  snprintf(name, sizeof name, "%016zx", a.size());
  directory.write(name, frame(3, 'o', 'P', "hal") + frame(3, 'o', 'F', "f"));
  batch = reader.read(0).value();
  CHECK(texts(batch.lines) == "one|!two|hal~f|");
  CHECK_FALSE(batch.gap);
  CHECK(texts(reader.read(batch.lines[2].offset)->lines) == "hal~f|");

  std::filesystem::remove(directory.path + "/log.0000000000000000");
  batch = reader.read(0).value();
  CHECK(batch.gap);
  CHECK(texts(batch.lines) == "hal~f|");
}

TEST_CASE("tail finds the last lines") {
  const Directory directory;
  std::string bytes;
  for (int i = -2000; i < 1000; ++i) {
    bytes += frame(1, 'o', 'P', "li") + frame(1, 'o', 'F', "ne " + std::to_string(i));
  }
  directory.write("0000000000000000", bytes);
  std::ofstream(segment_path(directory.path, bytes.size())) << frame(2000, 'o', 'F', "late");
  const LogReader reader(directory.path);
  const auto from = [&](const Result<LogReader::Tail>& tail) {
    return texts(reader.read(tail.value().offset)->lines);
  };
  CHECK(from(reader.tail(1)) == "late|");
  CHECK(from(reader.tail(2)) == "li~ne 999|late|");
  CHECK(from(reader.tail(0)).empty());
  CHECK(from(reader.tail(2001)).starts_with("li~ne -1000|"));
  CHECK(reader.tail(100'000)->offset == 0);
  CHECK(reader.tail(100'000)->lines == 3001);
}

TEST_CASE("zeros from a power cut are skipped, and reported as a gap") {
  const Directory directory;
  directory.write("0000000000000000", frame(1, 'o', 'F', "one") + std::string(200'000, '\0'));
  directory.write("00000000000f0000", frame(2, 'o', 'F', "two"));
  const LogReader reader(directory.path);
  const auto first = reader.read(0).value();
  CHECK(texts(first.lines) == "one|");
  CHECK_FALSE(first.gap);
  const auto second = reader.read(first.next_offset).value();
  CHECK(texts(second.lines) == "two|");
  CHECK(second.gap);
}

ES_CONTAINER_TEST("a task's next container continues its log, and is the one that is adopted") {
  Sandbox sandbox;
  auto config = sandbox.script("cat /secret; exit 3");
  config.files.push_back({"/secret", "one\n", 0, 0, 0444});
  CHECK(sandbox.run(config) == "one\n");
  std::ofstream(segment_path(sandbox.runtime().log_directory(config.task), 0), std::ios::app)
      << "0000000001.000000000 oF torn";
  config.args.back() = "cat /secret; sleep 1000";
  sandbox.runtime().start(config);
  CHECK(sandbox.wait_until([&] {
    return sandbox.output(config.task) ==
           "one\n!edgeswarm: output was lost: it could not be written\none\n";
  }));
  const auto adopted = sandbox.restart();
  REQUIRE(adopted.size() == 1);
  CHECK(std::holds_alternative<ports::ContainerStarted>(adopted[0].last));
}

ES_CONTAINER_TEST("the shim goes on after a segment could not be created, and reports the loss") {
  Sandbox sandbox;
  const auto config =
      sandbox.script("seq 30000; : >/waits; until [ -e /go ]; do :; done; echo second; sleep 1000");
  const std::string directory = sandbox.runtime().log_directory(config.task);
  std::filesystem::create_directories(directory);
  // There is no inode for a segment until the file system is mounted again.
  REQUIRE(mount("tmpfs", directory.c_str(), "tmpfs", 0, "nr_inodes=2") == 0);
  std::ofstream(directory + "/other") << "";
  sandbox.runtime().start(config);
  CHECK(sandbox.wait_until([&] { return std::filesystem::exists(sandbox.rootfs() + "/waits"); }));
  CHECK(mount(nullptr, directory.c_str(), nullptr, MS_REMOUNT, "nr_inodes=10") == 0);
  std::ofstream(sandbox.rootfs() + "/go") << "";
  CHECK(sandbox.wait_until([&] { return sandbox.output(config.task).ends_with("second\n"); }));
  CHECK(sandbox.output(config.task).starts_with("!edgeswarm: output was lost"));
  umount2(directory.c_str(), MNT_DETACH);
}

TEST_CASE("garbage in a log is skipped, strange files in its directory are not read") {
  const Directory directory;
  directory.write("0000000000000000", "garbage\n\n" + frame(1, 'o', 'F', "one") +
                                          std::string(5000, 'x') + "\n" +
                                          frame(2, 'o', 'F', "two"));
  directory.write("zzzzzzzzzzzzzzzz", frame(9, 'o', 'F', "no"));
  directory.write("1", frame(9, 'o', 'F', "no"));
  CHECK(texts(LogReader(directory.path).read(0)->lines) == "one|two|");
}

ES_CONTAINER_TEST("a long line arrives in chunks, without a missing byte") {
  Sandbox sandbox;
  const auto config = sandbox.script("head -c 10000 /dev/zero; echo; echo next");
  sandbox.run(config);
  const auto lines = LogReader(sandbox.runtime().log_directory(config.task)).read(0)->lines;
  REQUIRE(lines.size() == 4);
  CHECK(lines[0].text == std::string(4096, '\0'));
  CHECK_FALSE(lines[0].complete);
  CHECK(lines[2].text.size() == 10000 - 2 * 4096);
  CHECK(lines[2].complete);
  CHECK(lines[3].text == "next");
}

ES_CONTAINER_TEST("the log of a flood stays within its limit and keeps the end") {
  Sandbox sandbox;
  const auto config = sandbox.script("seq 1 200000");
  sandbox.run(config);
  const std::string directory = sandbox.runtime().log_directory(config.task);
  uintmax_t bytes = 0;
  size_t files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    bytes += entry.file_size();
    ++files;
    CHECK(entry.file_size() <= 1 << 20);
  }
  CHECK(files == 2);
  CHECK(bytes > 1 << 20);
  const LogReader reader(directory);
  const auto last = reader.read(reader.tail(3)->offset).value();
  CHECK(texts(last.lines) == "199998|199999|200000|");
  // The remaining lines have no gap.
  int expected = 0;
  bool gap = false;
  for (uint64_t offset = 0;;) {
    const auto batch = reader.read(offset).value();
    gap = gap || batch.gap;
    if (batch.lines.empty()) break;
    for (const LogLine& line : batch.lines) {
      const int number = std::stoi(line.text);
      if (expected != 0 && number != expected) FAIL(number);
      expected = number + 1;
    }
    offset = batch.next_offset;
  }
  CHECK(gap);
  CHECK(expected == 200001);
}

// A file system of 8 MiB, like /run on the smallest boards.
struct SmallRun : Directory {
  SmallRun() { REQUIRE(mount("tmpfs", path.c_str(), "tmpfs", 0, "size=8m") == 0); }
  ~SmallRun() { umount2(path.c_str(), MNT_DETACH); }
  void log_of(uint64_t task, size_t bytes) const {
    const std::string directory = path + "/" + TaskId{{0, task}}.to_string();
    std::filesystem::create_directory(directory);
    std::ofstream(directory + "/log.0000000000000000") << std::string(bytes, 'x');
    const timespec times[2] = {{static_cast<time_t>(task), 0}, {static_cast<time_t>(task), 0}};
    utimensat(AT_FDCWD, directory.c_str(), times, 0);
  }
  bool has_log_of(uint64_t task) const {
    return std::filesystem::exists(path + "/" + TaskId{{0, task}}.to_string() +
                                   "/log.0000000000000000");
  }
};

ES_CONTAINER_TEST(
    "with little space logs are short, and those of ended tasks are removed, the oldest first") {
  const SmallRun run;
  CHECK(fitting_segment_bytes(run.path, 2, 1 << 20) == 8u << 20 >> 8);
  for (uint64_t task = 1; task <= 3; ++task) run.log_of(task, 1 << 20);
  const auto first_runs = [](TaskId task) { return task == TaskId{{0, 1}}; };
  prune_logs(run.path, first_runs);
  CHECK(run.has_log_of(2));  // there is still enough space
  for (uint64_t task = 4; task <= 7; ++task) run.log_of(task, 1 << 20);
  prune_logs(run.path, first_runs);
  CHECK(run.has_log_of(1));
  CHECK_FALSE(run.has_log_of(2));
  CHECK(run.has_log_of(7));
}

}  // namespace

}  // namespace es::runtime
