// The saved end of a failed task's output: what is kept, when it is written, and how it is shown.

#include <doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "platform/linux/loop/mailbox.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/log_files.h"
#include "services/daemon/logs/log_source.h"
#include "services/daemon/logs/saved_log_store.h"

namespace es::daemon {

namespace {

struct SavedLogFixture {
  SavedLogFixture() {
    char name[] = "/tmp/edgeswarm-saved-XXXXXX";
    path = mkdtemp(name);
    reopen();
  }
  ~SavedLogFixture() {
    store.reset();
    std::filesystem::remove_all(path);
  }
  void reopen() {
    store.reset();
    auto cipher = crypto::Aead::make(crypto::Cipher::kChaCha20Poly1305, std::string(32, 'k'));
    store = std::make_unique<SavedLogStore>(
        loop, [this](std::function<void()> work) { mailbox.post(std::move(work)); },
        SavedLogStore::Options{path + "/saved", std::move(cipher).value()}, Logger());
  }
  void save(uint64_t service, uint64_t task) {
    store->save(ServiceId{{0, service}}, TaskId{{0, task}},
                {{{WallTime{1}, false, true, "password " + std::to_string(task)}}});
  }
  std::string file_of(uint64_t task) const {
    return path + "/saved/" + TaskId{{0, task}}.to_string();
  }
  // Appends a line at second `second`, 1..9.
  void print(uint64_t segment, int second, const std::string& text) const {
    std::ofstream(runtime::segment_path(path, segment), std::ios::app)
        << "000000000" << second << ".000000000 oF " << text << "\n";
  }

  std::string path;
  loop::Loop loop;
  loop::Mailbox mailbox{loop, 100};
  std::unique_ptr<SavedLogStore> store;
};

// Notices are "!", and an error is "?".
std::string shown_by(const wire::LogRequest& request, const std::string& directory,
                     std::optional<SavedLog> saved) {
  LogSource source = LogSource::open(request, directory, std::move(saved)).value();
  for (std::string shown;;) {
    const wire::LogBatch batch = source.next_batch(directory, true);
    for (const wire::LogRecord& record : batch.records)
      shown += record.from_stderr ? "!" : record.text;
    if (batch.end) return shown + (batch.error.empty() ? "" : "?");
  }
}

}  // namespace

TEST_CASE("a saved log has the last 16 KiB, and a copy of it is the same") {
  const SavedLogFixture it;
  for (int i = 0; i < 3000; ++i) it.print(0, 1, std::string(59, 'x') + std::to_string(1000 + i));
  const SavedLog saved = read_log_tail(it.path).value();
  REQUIRE(saved.records.size() == 1 + kSavedLogBytes / 64);
  CHECK(saved.records.front().text.starts_with("edgeswarm: earlier output was lost"));
  CHECK(saved.records.back().text.ends_with("3999"));
  LogTail copy;
  for (const wire::LogRecord& record : saved.records) copy.add(record);
  CHECK(copy.records() == saved.records);
}

TEST_CASE("saved lines are shown once, before the log of a later container") {
  const SavedLogFixture it;
  it.print(0, 1, "a");
  it.print(0, 2, "b");
  const SavedLog saved = read_log_tail(it.path).value();
  CHECK(shown_by({}, it.path, saved) == "ab");
  std::filesystem::remove_all(it.path);  // a reboot
  REQUIRE(runtime::discard_log(it.path).ok());
  CHECK(shown_by({}, it.path, saved) == "ab");
  CHECK(shown_by({}, it.path, std::nullopt) == "?");
  it.print(1, 3, "c");
  struct Case {
    int64_t tail;
    int64_t since_seconds;
    const char* shown;
  };
  for (const Case& one : {Case{-1, 0, "ab!c"}, Case{2, 0, "b!c"}, Case{1, 0, "c"}, Case{0, 0, ""},
                          Case{-1, 2, "b!c"}, Case{-1, 4, ""}}) {
    wire::LogRequest request;
    request.tail = one.tail;
    request.since = WallTime{one.since_seconds * 1'000'000'000};
    CHECK(shown_by(request, it.path, saved) == one.shown);
  }
}

TEST_CASE("a crash loop is rate-limited, but not the first failure of another service") {
  SavedLogFixture it;
  for (uint64_t task = 1; task <= 100; ++task) it.save(1, task);
  it.save(2, 200);
  REQUIRE(
      it.loop.run_until(it.loop.now() + seconds(20), [&] { return os::exists(it.file_of(200)); }));
  CHECK(os::exists(it.file_of(1)));
  CHECK(os::exists(it.file_of(1 + kSavedLogBurst)));
  CHECK_FALSE(os::exists(it.file_of(2 + kSavedLogBurst)));
  CHECK(it.store->find(TaskId{{0, 99}}));
  it.store->remove(TaskId{{0, 2}});
  it.reopen();
  CHECK(it.store->tasks().size() == 2 + kSavedLogBurst);
  CHECK_FALSE(it.store->find(TaskId{{0, 2}}));
  CHECK(it.store->find(TaskId{{0, 100}}).value().records.at(0).text == "password 100");
  CHECK(os::read_small_file(it.file_of(100)).value().find("password") == std::string::npos);
  std::filesystem::resize_file(it.file_of(100), 20);
  CHECK_FALSE(it.store->find(TaskId{{0, 100}}));
}

}  // namespace es::daemon
