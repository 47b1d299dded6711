#pragma once
// RecordTable: the key-value records (ports::Batch::records), in the table `fact`. Each one is
// encrypted, and authenticated together with its name. The root contains their number and the sum
// of their tags.

#include <map>
#include <string>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/store/database.h"
#include "platform/linux/store/root.h"

namespace es::store {

class RecordTable {
 public:
  static constexpr const char* kSchema =
      "CREATE TABLE fact(name BLOB PRIMARY KEY, data BLOB NOT NULL) WITHOUT ROWID";

  static Result<RecordTable> open(Database& database, const crypto::Aead& aead);

  // Errors of these methods: kIo, kCorrupt.
  Status put(Root& root, const std::string& name, const std::string& value);
  Status remove(Root& root, const std::string& name);  // succeeds if there is none
  Result<std::map<std::string, std::string>> load(const Root& root);

 private:
  explicit RecordTable(const crypto::Aead& aead) : aead_(&aead) {}

  const crypto::Aead* aead_;
  Statement select_tag_;
  Statement insert_;
  Statement remove_;
  Statement select_;
};

}  // namespace es::store
