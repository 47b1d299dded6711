// Encodes and restores the tables. A snapshot replaces the front of the log, and goes to managers
// that are too far behind.

#include <functional>

#include "core/state/change.h"
#include "core/state/tables.h"
#include "core/wire/codec.h"

namespace es::state {

namespace {

// Fields of the snapshot. A row of kind k is in field k + 2, so the objects that a row needs come
// before it. Tasks with the spec of their service do not repeat it. Other specs that tasks share
// are written once.
constexpr uint32_t kIndexField = 1;
template <class T>
constexpr uint32_t kRowField = kKind<T> + 2;
constexpr uint32_t kTaskOfServiceField = 6;
constexpr uint32_t kStateHashField = 7;
constexpr uint32_t kTaskLikeField = 8;
static_assert(kRowField<Cluster> == 2 && kRowField<Task> == 5);

// A task without its spec. The task `like` has the same spec, and is written in full.
struct TaskLike {
  Task task;
  TaskId like;

  static constexpr auto kFields =
      field_list(field(1, "Task", &TaskLike::task), field(2, "Like", &TaskLike::like));
};

// The first task with each spec, which is written in full. Versions of a service may share a spec,
// because scaling creates a version, too.
class FirstTasks {
 public:
  // Returns `task` itself if it is the first one. Compares the content, so that every manager
  // writes the same bytes. The hash only finds candidates.
  Ref<Task> first_like(const Ref<Task>& task) {
    const size_t hash = std::hash<std::string>()(wire::encode(task->spec));
    const auto [begin, end] = first_.equal_range(hash);
    for (auto it = begin; it != end; ++it) {
      if (it->second->spec == task->spec) return it->second;
    }
    first_.emplace(hash, task);
    return task;
  }

 private:
  std::unordered_multimap<size_t, Ref<Task>> first_;
};

}  // namespace

std::string Tables::snapshot() const {
  wire::Writer out;
  const auto write_rows = [&]<class T>(Kinds<T>) {
    for (const auto& [id, object] : rows<T>()) wire::encode_field(kRowField<T>, *object, out);
  };
  wire::encode_field(kIndexField, index_, out);
  write_rows(Kinds<Cluster>());
  write_rows(Kinds<Node>());
  write_rows(Kinds<Service>());
  FirstTasks firsts;
  std::vector<Ref<Task>> of_services;
  std::vector<std::pair<Ref<Task>, TaskId>> like_others;
  for (const auto& [id, task] : rows<Task>()) {
    const Ref<Service> owner = service(task->service_id);
    if (owner && owner->spec.task == task->spec) {
      of_services.push_back(task);
    } else if (const Ref<Task> first = firsts.first_like(task); first != task) {
      like_others.emplace_back(task, first->id);
    } else {
      wire::encode_field(kRowField<Task>, *task, out);
    }
  }
  for (const Ref<Task>& task : of_services)
    wire::encode_field(kTaskOfServiceField, TaskOfService{without_spec(*task)}, out);
  if (state_hash_ != 0) wire::encode_field(kStateHashField, state_hash_, out);
  for (const auto& [task, like] : like_others)
    wire::encode_field(kTaskLikeField, TaskLike{without_spec(*task), like}, out);
  [&]<class... Later>(Kinds<Later...>) { (write_rows(Kinds<Later>()), ...); }(LaterObjects());
  return std::move(out).take();
}

// Reads a snapshot row by row, so that only one decoded copy of each object is in memory.
class SnapshotReader {
 public:
  explicit SnapshotReader(uint32_t level) : level_(level) {}

  Status read(std::string_view bytes) {
    wire::Reader in(bytes);
    while (!in.done()) {
      ES_TRY(const wire::Tag tag, in.tag());
      if (tag.number == kIndexField && tag.type == wire::WireType::kVarint) {
        ES_TRY(tables_.index_, in.varint());
      } else if (tag.number == kStateHashField && tag.type == wire::WireType::kVarint) {
        ES_TRY(tables_.state_hash_, in.varint());
      } else if (tag.type == wire::WireType::kBytes) {
        ES_TRY(wire::Reader object, in.sub());
        ES_CHECK(read_row(tag.number, object.rest()));
      } else {
        return unknown_table();
      }
    }
    return {};
  }
  Tables take() && { return std::move(tables_); }

 private:
  static Error unknown_table() {
    return unsupported("snapshot with a table that this version does not know");
  }

  Status read_row(uint32_t number, std::string_view bytes) {
    switch (number) {
      case kRowField<Cluster>:
        return put<Cluster>(bytes);
      case kRowField<Node>:
        return put<Node>(bytes);
      case kRowField<Service>:
        return put<Service>(bytes);
      case kRowField<Task>:
        return put<Task>(bytes);
      case kTaskOfServiceField:
        return put_task_of_service(bytes);
      case kTaskLikeField:
        return put_task_like(bytes);
      default:
        return put_later(number, bytes, LaterObjects());
    }
  }

  template <class T>
  Status put(std::string_view bytes) {
    ES_TRY(T one, wire::decode_strict<T>(bytes, level_));
    tables_.put_row(std::make_shared<const T>(std::move(one)));
    return {};
  }

  template <class... Later>
  Status put_later([[maybe_unused]] uint32_t number, [[maybe_unused]] std::string_view bytes,
                   Kinds<Later...>) {
    Status status = unknown_table();
    static_cast<void>(((number == kRowField<Later> && since_of<Later>() <= level_ &&
                        (status = put<Later>(bytes), true)) ||
                       ...));
    return status;
  }

  void put_with_spec(Task task, const Shared<TaskSpec>& spec) {
    task.spec = spec;
    tables_.put_row(std::make_shared<const Task>(std::move(task)));
  }

  Status put_task_of_service(std::string_view bytes) {
    ES_TRY(TaskOfService one, wire::decode_strict<TaskOfService>(bytes, level_));
    const Ref<Service> owner = tables_.service(one.task.service_id);
    if (!owner) return corrupt("snapshot with a task of a service that is not in it");
    put_with_spec(std::move(one.task), owner->spec.task);
    return {};
  }

  Status put_task_like(std::string_view bytes) {
    ES_TRY(TaskLike one, wire::decode_strict<TaskLike>(bytes, level_));
    const Ref<Task> first = tables_.task(one.like);
    if (!first) return corrupt("snapshot with a task that refers to the spec of a missing task");
    put_with_spec(std::move(one.task), first->spec);
    return {};
  }

  const uint32_t level_;
  Tables tables_;
};

Status Tables::restore(std::string_view bytes, uint32_t level) {
  SnapshotReader reader(level);
  ES_CHECK(reader.read(bytes));
  *this = std::move(reader).take();
  return {};
}

}  // namespace es::state
