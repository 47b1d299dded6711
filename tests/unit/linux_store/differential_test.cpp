// Runs random SQL on a PageStore and on a file of stock SQLite. Both must have the same bytes,
// through rollbacks, checkpoints and crashes.

#include <doctest.h>
#include <sqlite3.h>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

namespace {

class StockSqlite {
 public:
  // With the settings that decide which bytes SQLite writes.
  StockSqlite(const std::string& path, const PageStore& like) {
    REQUIRE(sqlite3_open(path.c_str(), &handle_) == SQLITE_OK);
    execute("PRAGMA page_size=" + std::to_string(like.page_bytes()));
    int reserved_bytes = static_cast<int>(like.reserved_bytes());
    sqlite3_file_control(handle_, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved_bytes);
    execute(
        "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=MEMORY;PRAGMA cache_size=-64;"
        "PRAGMA synchronous=OFF");
  }
  ~StockSqlite() { sqlite3_close(handle_); }
  StockSqlite(const StockSqlite&) = delete;
  StockSqlite& operator=(const StockSqlite&) = delete;

  void execute(const std::string& sql) {
    REQUIRE(sqlite3_exec(handle_, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK);
  }

 private:
  sqlite3* handle_ = nullptr;
};

std::string random_statement(Prng& prng) {
  const std::string row = std::to_string(prng.below(200));
  const std::string length = std::to_string(prng.below(prng.chance(1, 10) ? 60'000 : 900));
  const std::string value =
      "printf('%.*c'," + length + ",char(" + std::to_string(48 + prng.below(64)) + "))";
  switch (prng.below(8)) {
    case 0:
      return "DELETE FROM t WHERE id BETWEEN " + row + " AND " + row + "+20;";
    case 1:
      return "UPDATE t SET data=" + value + " WHERE id%50=" + row + "%50;";
    case 2:
      return "INSERT OR REPLACE INTO t VALUES(" + row + ",0,zeroblob(" + length + "));";
    default:
      return "INSERT OR REPLACE INTO t VALUES(" + row + "," + length + "," + value + ");";
  }
}

std::string random_transaction(Prng& prng) {
  std::string sql = "BEGIN;";
  for (uint64_t count = 1 + prng.below(8); count > 0; --count) {
    const std::string statement = random_statement(prng);
    sql += prng.chance(1, 6) ? "SAVEPOINT s;" + statement + "ROLLBACK TO s;" : statement;
  }
  return sql + (prng.chance(1, 5) ? "ROLLBACK" : "COMMIT");
}

// Returns the number of the first page that differs; 0: none.
uint32_t first_difference(PageStore& pages, const std::string& file) {
  REQUIRE(file.size() == size_t{pages.page_count()} * pages.page_bytes());
  const size_t usable_bytes = pages.page_bytes() - pages.reserved_bytes();
  for (uint32_t number = 1; number <= pages.page_count(); ++number) {
    const size_t offset = size_t{number - 1} * pages.page_bytes();
    if (file.compare(offset, usable_bytes, pages.read(number).value(), 0, usable_bytes) != 0)
      return number;
  }
  return 0;
}

}  // namespace

TEST_CASE("slow: random SQL leaves the same bytes as in a file of stock SQLite") {
  for (const uint32_t alignment : {512u, 4096u, 16384u}) {
    CAPTURE(alignment);
    TempDir dir;
    const std::string path = dir.path() + "/stock.db";
    PowerDisk disk;
    Prng prng(alignment);
    for (int start = 0; start < 10; ++start) {  // each ends with a crash
      CAPTURE(start);
      disk.trace = {};
      PageStore pages(disk, key(1), {alignment});
      CorruptionReport corruption;
      REQUIRE((start == 0 ? pages.erase() : pages.recover(corruption)).ok());
      REQUIRE_FALSE(corruption.found());
      REQUIRE(first_difference(pages, read_all(path)) == 0);
      REQUIRE(pages.make_writable().ok());
      Database ours = Database::open(pages).value();
      StockSqlite stock(path, pages);
      for (int count = 0; count < 40; ++count) {
        const std::string sql = pages.page_count() > 0 ? random_transaction(prng)
                                                       : "CREATE TABLE t(id INTEGER PRIMARY KEY,"
                                                         "size,data);CREATE INDEX i ON t(size)";
        stock.execute(sql);
        REQUIRE(ours.execute(sql).ok());
        REQUIRE(pages.commit("").ok());
        if (pages.wants_checkpoint()) REQUIRE(pages.checkpoint().ok());
      }
      REQUIRE(first_difference(pages, read_all(path)) == 0);
    }
  }
}

}  // namespace es::store
