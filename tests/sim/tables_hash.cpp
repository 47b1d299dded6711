#include "tests/sim/tables_hash.h"

#include "core/state/change.h"
#include "core/wire/codec.h"
#include "tests/sim/fast_hash.h"

namespace es::sim {

namespace {

template <class T>
uint64_t salted_hash(const T& object, uint64_t salt) {
  FastHash hash;
  hash.add(salt);
  hash.add(wire::encode(object));
  return hash.value();
}

}  // namespace

template <class T>
void TablesHash::replace(const state::Ref<T>& before, const state::Ref<T>& after) {
  const auto entry = rows_.try_emplace((after ? after : before)->id.bits).first;
  Row& row = entry->second;
  sum_ -= row.whole;
  if (!after) {
    rows_.erase(entry);
    return;
  }
  if constexpr (std::is_same_v<T, Task>) {
    if (!before || !(before->spec == after->spec)) row.spec = salted_hash(after->spec, 0);
    row.whole = salted_hash(state::without_spec(*after), row.spec);
  } else {
    row.whole = salted_hash(*after, sizeof(T));
  }
  sum_ += row.whole;
}

TablesHash::TablesHash(const state::Tables& tables) {
  const auto add = [&]<class... T>(state::Kinds<T...>) {
    const auto add_rows = [&](const auto& rows) {
      for (const auto& [id, row] : rows) replace({}, row);
    };
    (add_rows(tables.rows<T>()), ...);
  };
  add(state::Kinds<es::Node, Service, Task>());
  add(state::LaterObjects());
}

void TablesHash::follow(const state::Event& event) {
  std::visit([&](const auto& altered) { replace(altered.before, altered.after); }, event);
}

uint64_t TablesHash::value(const state::Tables& tables) {
  if (tables.cluster() != cluster_) replace(cluster_, tables.cluster());
  cluster_ = tables.cluster();
  return sum_;
}

}  // namespace es::sim
