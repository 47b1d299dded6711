#pragma once
// TablesHash: a number that is equal for equal tables. It is the sum of the hashes of all rows, so
// that a change costs only the hashes of its new rows.

#include <cstdint>
#include <map>

#include "core/state/tables.h"

namespace es::sim {

class TablesHash {
 public:
  TablesHash() = default;
  explicit TablesHash(const state::Tables& tables);

  void follow(const state::Event& event);
  // Pre: it has followed all changes of these tables.
  uint64_t value(const state::Tables& tables);

 private:
  struct Row {
    uint64_t whole = 0;
    uint64_t spec = 0;  // of a task: most of its bytes, which never change
  };

  template <class T>
  void replace(const state::Ref<T>& before, const state::Ref<T>& after);

  std::map<Uint128, Row> rows_;
  uint64_t sum_ = 0;
  state::Ref<es::Cluster> cluster_;  // changes without an event, too
};

}  // namespace es::sim
