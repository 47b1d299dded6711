#include "services/daemon/log_writer.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "doctest/doctest.h"
#include "platform/linux/os/systemd.h"

namespace es::daemon::log_writer_test {

using Lines = std::vector<std::string>;

struct RecordedLog {
  explicit RecordedLog(LogLevel min_level, bool is_journal = false)
      : writer(min_level, {[this](std::string_view line) { lines.emplace_back(line); },
                           [this] { return now; }, is_journal}) {}

  Lines lines;
  Instant now;
  LogWriter writer;
  Logger log = writer.logger("raft");
};

TEST_CASE("a log line starts with its level, or with its priority for the journal") {
  const struct {
    LogLevel min_level;
    bool is_journal;
    Lines lines;
  } cases[] = {
      {LogLevel::kDebug,
       false,
       {"DEBUG raft: a\n", "INFO raft: b term=7\n", "WARN raft: c\n", "ERROR raft: d\n"}},
      {LogLevel::kDebug,
       true,
       {"<7>raft: a\n", "<6>raft: b term=7\n", "<4>raft: c\n", "<3>raft: d\n"}},
      {LogLevel::kWarn, false, {"WARN raft: c\n", "ERROR raft: d\n"}},
  };
  for (const auto& one : cases) {
    RecordedLog it(one.min_level, one.is_journal);
    it.log.debug("a");
    it.log.info("b", {{"term", 7}});
    it.log.warn("c");
    it.log.error("d");
    CHECK(it.lines == one.lines);
  }
}

TEST_CASE("a flood of warnings gives a burst, then one line per interval with the number dropped") {
  RecordedLog it(LogLevel::kInfo);
  for (int i = 0; i < LogWriter::kWarnBurst + 3; ++i) it.log.warn("refused", {{"port", i}});
  CHECK(it.lines.size() == size_t{LogWriter::kWarnBurst});
  it.lines.clear();
  it.log.warn("other");
  it.log.with_component("gossip").warn("refused");
  it.now = it.now + LogWriter::kWarnInterval;
  it.log.warn("refused");
  it.now = it.now + LogWriter::kWarnInterval;
  it.log.warn("refused");
  it.log.warn("refused");
  CHECK(it.lines == Lines{"WARN raft: other\n", "WARN gossip: refused\n",
                          "WARN raft: refused suppressed=3\n", "WARN raft: refused\n"});
}

TEST_CASE("several threads can log hundreds of decisions at once, but not without end") {
  RecordedLog it(LogLevel::kInfo);
  const auto flood = [&] {
    for (int i = 0; i < LogWriter::kInfoBurst; ++i) it.log.info("task moved");
  };
  std::thread other(flood);
  flood();
  other.join();
  CHECK(it.lines.size() == size_t{LogWriter::kInfoBurst});
}

TEST_CASE("a long log record is truncated") {
  RecordedLog it(LogLevel::kInfo);
  it.log.info("a", {{"reason", std::string(100'000, 'x')}});
  CHECK(it.lines.at(0).size() < LogWriter::kMaxRecordBytes + 20);
  CHECK(it.lines.at(0).ends_with("x...\n"));
}

TEST_CASE("a file is the journal only if JOURNAL_STREAM has its device and inode") {
  struct stat file = {};
  REQUIRE(fstat(STDERR_FILENO, &file) == 0);
  const std::string stream = std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino);
  setenv("JOURNAL_STREAM", stream.c_str(), 1);
  CHECK(os::is_journal_stream(STDERR_FILENO));
  setenv("JOURNAL_STREAM", (stream + "1").c_str(), 1);  // inherited, and stderr was redirected
  CHECK(!os::is_journal_stream(STDERR_FILENO));
  unsetenv("JOURNAL_STREAM");
  CHECK(!os::is_journal_stream(STDERR_FILENO));
}

}  // namespace es::daemon::log_writer_test
