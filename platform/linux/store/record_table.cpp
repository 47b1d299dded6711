#include "platform/linux/store/record_table.h"

namespace es::store {

namespace {

std::string associated(std::string_view name) { return "fact " + std::string(name); }

Error corrupt_record(std::string_view name, const char* why) {
  return corrupt("record \"" + std::string(name) + "\" of the store " + why);
}

}  // namespace

Result<RecordTable> RecordTable::open(Database& database, const crypto::Aead& aead) {
  RecordTable records(aead);
  ES_TRY(records.select_tag_,
         database.prepare("SELECT substr(data,-" + std::to_string(crypto::kTagSize) +
                          ") FROM fact WHERE name=?1"));
  ES_TRY(records.insert_, database.prepare("INSERT INTO fact VALUES(?1,?2)"));
  ES_TRY(records.remove_, database.prepare("DELETE FROM fact WHERE name=?1"));
  ES_TRY(records.select_, database.prepare("SELECT name,data FROM fact ORDER BY name"));
  return records;
}

Status RecordTable::put(Root& root, const std::string& name, const std::string& value) {
  ES_CHECK(remove(root, name));
  const std::string sealed = aead_->seal(value, associated(name));
  ES_CHECK(insert_.bind(1, name).bind(2, sealed).run());
  ++root.record_count;
  root.record_sum.add(tag_of(sealed));
  return {};
}

Status RecordTable::remove(Root& root, const std::string& name) {
  select_tag_.bind(1, name);
  ES_TRY(const bool row, select_tag_.step());
  if (!row) return {};
  if (select_tag_.bytes(0).size() != crypto::kTagSize || root.record_count == 0)
    return corrupt_record(name, "is damaged");
  --root.record_count;
  root.record_sum.subtract(select_tag_.bytes(0));
  select_tag_.reset();
  return remove_.bind(1, name).run();
}

Result<std::map<std::string, std::string>> RecordTable::load(const Root& root) {
  std::map<std::string, std::string> records;
  TagSum sum;
  for (;;) {
    ES_TRY(const bool row, select_.step());
    if (!row) break;
    const std::string_view sealed = select_.bytes(1);
    std::string name(select_.bytes(0));
    auto plain = aead_->open(sealed, associated(name));
    if (!plain.ok()) return corrupt_record(name, "is damaged");
    sum.add(tag_of(sealed));
    records.emplace(std::move(name), std::move(plain).value());
  }
  if (records.size() != root.record_count || sum != root.record_sum)
    return corrupt("the records of the store are not those that were written: there are " +
                   std::to_string(records.size()) + " of " + std::to_string(root.record_count));
  return records;
}

}  // namespace es::store
