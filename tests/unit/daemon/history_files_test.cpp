#include "services/daemon/alerting/history_files.h"

#include <sys/stat.h>

#include "core/wire/codec.h"
#include "doctest/doctest.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::daemon {

namespace {

struct HistoryOnCard {
  static wire::ProblemHistory history_with(const std::string& cause) {
    wire::ProblemHistory history;
    history.records.emplace_back().cause = cause;
    return history;
  }
  std::string load(HistoryFiles& files) const {
    std::string causes;
    for (const wire::ProblemHistory& one : files.load(key)) causes += one.records.at(0).cause;
    return causes;
  }
  std::string causes() const {
    HistoryFiles files(directory.path());
    return load(files);
  }
  struct stat first_file() const {
    struct stat status{};
    REQUIRE(stat(first_path.c_str(), &status) == 0);
    return status;
  }

  const layers::TempDir directory;
  const std::string first_path = directory.path() + "/problem-history";
  const crypto::Aead key =
      crypto::Aead::make(crypto::Cipher::kChaCha20Poly1305, std::string(32, 'k')).value();
};

}  // namespace

TEST_CASE_FIXTURE(HistoryOnCard, "the history never overwrites its newest whole file") {
  // The released commits have this one file.
  const std::string released = key.seal(wire::encode(history_with("a")), "");
  REQUIRE(os::write_file_atomically(first_path, released, 0600).ok());
  for (const std::string both : {"ab", "bc", "cd", "de"}) {
    HistoryFiles files(directory.path());
    CHECK(load(files).back() == both.front());
    REQUIRE(files.save(key, history_with(both.substr(1))).ok());
    CHECK(causes() == both);
  }
  REQUIRE(os::write_small_file(first_path, "torn by a power cut").ok());
  HistoryFiles files(directory.path());
  CHECK(load(files) == "d");
  REQUIRE(files.save(key, history_with("f")).ok());
  CHECK(causes() == "df");
  REQUIRE(files.remove().ok());
  CHECK(causes().empty());
}

TEST_CASE_FIXTURE(HistoryOnCard, "a history gets a new file only if it needs another page") {
  HistoryFiles files(directory.path());
  REQUIRE(files.save(key, history_with("")).ok());
  for (size_t size_bytes = 0; size_bytes < 9'000; size_bytes += 487) {
    const struct stat before = first_file();
    const std::string cause(size_bytes, 'x');
    for (int file = 0; file < 2; ++file) REQUIRE(files.save(key, history_with(cause)).ok());
    const struct stat after = first_file();
    CHECK(after.st_size % 4'096 == 0);
    CHECK((after.st_ino == before.st_ino) == (after.st_size == before.st_size));
    CHECK(causes() == cause + cause);
  }
}

}  // namespace es::daemon
