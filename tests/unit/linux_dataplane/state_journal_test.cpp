// StateJournal: what a next daemon reads, and what a change costs.

#include "platform/linux/dataplane/state_journal.h"

#include <unistd.h>

#include <cstdlib>

#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"

namespace es::dataplane {
namespace {

struct JournalFixture {
  JournalFixture() { ES_ASSERT(mkdtemp(directory.data()) != nullptr); }
  ~JournalFixture() { ES_ASSERT(os::remove_tree(directory).ok()); }

  std::string path() const { return directory + "/journal"; }
  size_t size_bytes() const { return os::read_file(path(), 1 << 20).value_or("").size(); }
  StateJournal open() {
    return {path(), [this] {
              ++snapshots;
              return state;
            }};
  }

  std::string directory = "/tmp/es-journal-XXXXXX";
  JournalRecord state{{wire::ServiceEntry{ServiceId{{3, 1}}, "web", {}, {}}}, {}, {NodeId{{2, 1}}}};
  const JournalRecord change{{}, {wire::NetworkStateId{{3, 2}}}, {}};
  int snapshots = 0;
};

TEST_CASE("a journal has a snapshot, and the changes up to a torn one") {
  JournalFixture it;
  StateJournal journal = it.open();
  CHECK(journal.set_enabled(true));
  CHECK_FALSE(journal.set_enabled(true));
  for (int i = 0; i < 3; ++i) CHECK(journal.write(it.change).ok());
  CHECK(it.open().read() == std::vector{it.state, it.change, it.change});
  REQUIRE(truncate(it.path().c_str(), static_cast<off_t>(it.size_bytes() - 1)) == 0);
  CHECK(it.open().read() == std::vector{it.state, it.change});
  CHECK(it.open().set_enabled(false));
  CHECK_FALSE(os::exists(it.path()));
}

TEST_CASE("a journal stays small, and is rarely rewritten") {
  JournalFixture it;
  StateJournal journal = it.open();
  journal.set_enabled(true);
  for (int i = 0; i < 3'000; ++i) REQUIRE(journal.write(it.change).ok());
  CHECK(it.size_bytes() < (17 << 10));
  CHECK(it.snapshots < 10);
}

TEST_CASE("a journal that was removed is written again as a whole") {
  JournalFixture it;
  StateJournal journal = it.open();
  journal.set_enabled(true);
  CHECK(journal.write(it.change).ok());
  unlink(it.path().c_str());
  CHECK(journal.write(it.change).ok());
  CHECK(journal.read() == std::vector{it.state});
}

}  // namespace
}  // namespace es::dataplane
