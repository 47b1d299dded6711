#include "platform/linux/store/schema.h"

namespace es::store {

namespace {

constexpr const char* kRootSchema =
    "CREATE TABLE hard_state(id INTEGER PRIMARY KEY, mark BLOB NOT NULL, data BLOB NOT NULL);"
    "INSERT INTO hard_state VALUES(1,x'',x'')";

}  // namespace

Result<std::unique_ptr<Schema>> Schema::open(PageStore& pages, const crypto::Aead& aead) {
  if (pages.page_count() == 0) return corrupt("the database is empty, although it had data before");
  ES_TRY(Database database, Database::open(pages));
  return prepare(std::move(database), aead);
}

Result<std::unique_ptr<Schema>> Schema::create(PageStore& pages, const crypto::Aead& aead) {
  ES_ASSERT(pages.page_count() == 0);
  ES_TRY(Database database, Database::open(pages));
  for (const char* sql : {"BEGIN", kRootSchema, LogTable::kSchema, RecordTable::kSchema})
    ES_CHECK(database.execute(sql));
  return prepare(std::move(database), aead);
}

Result<std::unique_ptr<Schema>> Schema::prepare(Database database, const crypto::Aead& aead) {
  ES_TRY(LogTable log, LogTable::open(database, aead));
  ES_TRY(RecordTable records, RecordTable::open(database, aead));
  std::unique_ptr<Schema> schema(
      new Schema(std::move(database), aead, std::move(log), std::move(records)));
  ES_TRY(schema->begin_, schema->database_.prepare("BEGIN"));
  ES_TRY(schema->update_root_,
         schema->database_.prepare("UPDATE hard_state SET mark=?1, data=?2 WHERE id=1"));
  ES_TRY(schema->commit_, schema->database_.prepare("COMMIT"));
  return schema;
}

Result<std::string> Schema::end(const Root& root) {
  const std::string number = mark(root.transactions);
  std::string sealed = seal_root(aead_, root);
  ES_CHECK(update_root_.bind(1, number).bind(2, sealed).run());
  if (update_root_.rows_changed() != 1) return corrupt("the hard state is missing");
  ES_CHECK(commit_.run());
  return sealed;
}

Result<Root> Schema::read_root() {
  ES_TRY(Statement select, database_.prepare("SELECT mark,data FROM hard_state WHERE id=1"));
  ES_TRY(const bool row, select.step());
  if (!row) return corrupt("the hard state is missing");
  auto root = open_root(aead_, select.bytes(1));
  if (root.ok() && select.bytes(0) == mark(root->transactions)) return root;
  if (!root.ok() && root.error().code != Errc::kCorrupt) return root;
  return corrupt("the hard state is damaged, or was written with another key");
}

Status Schema::check_structure() {
  ES_TRY(Statement check, database_.prepare("PRAGMA quick_check(1)"));
  ES_TRY(const bool row, check.step());
  if (row && check.bytes(0) == "ok") return {};
  return corrupt("the database is damaged: " + std::string(row ? check.bytes(0) : "no result"));
}

}  // namespace es::store
