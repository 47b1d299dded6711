#include "core/state/change.h"

#include "core/wire/codec.h"

namespace es::state {

namespace {

// A removal contains the number of a kind, which the codec cannot check.
bool is_known_object(uint32_t kind, uint32_t level) {
  if (kind <= kKind<Task>) return true;
  return [&]<class... T>(Kinds<T...>) {
    return ((kind == kKind<T> && since_of<T>() <= level) || ...);
  }(LaterObjects());
}

}  // namespace

Result<Change> read_change(std::string_view bytes, uint32_t level) {
  ES_TRY(Change change, wire::decode_strict<Change>(bytes, level));
  for (const Action& action : change.actions) {
    const auto* removal = std::get_if<Removal>(&action);
    if (removal == nullptr || is_known_object(removal->kind, level)) continue;
    return unsupported("removal of a kind of object that this version does not know");
  }
  return change;
}

std::vector<std::vector<Action>> split(std::vector<Action> actions, size_t max_actions,
                                       size_t max_bytes) {
  std::vector<std::vector<Action>> runs;
  size_t run_bytes = 0;
  for (Action& action : actions) {
    const size_t bytes = wire::encoded_size(action);
    const bool full =
        runs.empty() || runs.back().size() == max_actions || run_bytes + bytes > max_bytes;
    if (full) {
      runs.emplace_back();
      run_bytes = 0;
    }
    run_bytes += bytes;
    runs.back().push_back(std::move(action));
  }
  return runs;
}

Task without_spec(const Task& task) {
  Task bare;
  for_each_field(bare, [&](const auto& one, auto& value) {
    if constexpr (!std::is_same_v<std::remove_cvref_t<decltype(value)>, Shared<TaskSpec>>)
      value = task.*(one.member);
  });
  return bare;
}

}  // namespace es::state
