#include "core/node/restore/directory_records.h"

#include <algorithm>

#include "core/model/task_volumes.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kDirectoriesRecord = "directories";

struct SavedDirectories {
  std::vector<wire::DirectoryRecord> records;

  static constexpr auto kFields = field_list(field(1, "Records", &SavedDirectories::records));
};

}  // namespace

void DirectoryRecords::start(const ports::Loaded& loaded) {
  if (const auto saved = loaded.records.find(kDirectoriesRecord); saved != loaded.records.end())
    records_ = wire::decode<SavedDirectories>(saved->second).value_or({}).records;
}

// A directory has a record while the leader binds it, so one that a user has abandoned loses its record.
void DirectoryRecords::advance() {
  const auto& assignments = agent_.volumes().assignments();
  if (!assignments || (assignments->bound_paths.empty() && records_.empty())) return;
  std::vector<wire::DirectoryRecord> records;
  for (const std::string& path : assignments->bound_paths) {
    const auto known = std::ranges::find(records_, path, &wire::DirectoryRecord::path);
    CopyRecord record;
    if (known != records_.end()) record.users = known->users;
    for (const auto& [id, local] : agent_.tasks()) {
      if (agent::owns_process(local.container) && agent::wants_to_run(local.task) &&
          std::ranges::count(local.bind_sources, path, &BindSource::path) > 0)
        record = opened_by(std::move(record), copy_user_of(local.task), 0);
    }
    if (!record.users.empty()) records.push_back({path, std::move(record.users)});
  }
  std::ranges::sort(records, {}, &wire::DirectoryRecord::path);
  if (records == records_) return;
  records_ = std::move(records);
  ports::Batch batch;
  batch.records[kDirectoriesRecord] =
      records_.empty() ? std::nullopt : std::optional(wire::encode(SavedDirectories{records_}));
  writes_.add(std::move(batch));
}

}  // namespace es::node
