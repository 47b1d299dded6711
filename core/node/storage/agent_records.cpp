#include "core/node/storage/agent_records.h"

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kTaskRecordPrefix = "task/";
constexpr const char* kNetworkRecordPrefix = "network/";
constexpr const char* kFileRecordPrefix = "file/";

// Returns the records that this version can read. `status` gets the first error of the others.
template <class Record>
std::vector<Record> records_on(const ports::Loaded& loaded, const char* prefix, Status& status) {
  std::vector<Record> records;
  for (auto row = loaded.records.lower_bound(prefix);
       row != loaded.records.end() && row->first.starts_with(prefix); ++row) {
    auto record = wire::decode<Record>(row->second);
    if (record.ok())
      records.push_back(std::move(record).value());
    else if (status.ok())
      status = record.error();
  }
  return records;
}

}  // namespace

std::string task_record_name(TaskId task) { return kTaskRecordPrefix + task.to_string(); }

bool take_agent_record(agent::Effect& effect, ports::Batch& batch) {
  if (auto* task = std::get_if<agent::SaveTask>(&effect))
    batch.records[task_record_name(task->task)] = std::move(task->record);
  else if (auto* network = std::get_if<agent::SaveNetworkState>(&effect))
    batch.records[kNetworkRecordPrefix + network->id.to_string()] = std::move(network->record);
  else if (auto* file = std::get_if<agent::SaveFile>(&effect))
    batch.records[kFileRecordPrefix + file->file.to_string()] = std::move(file->record);
  else
    return false;
  return true;
}

Status restore_agent(agent::Agent& agent, Instant now, WallTime wall, const ports::Loaded& loaded,
                     const std::vector<ports::AdoptedContainer>& containers) {
  Status status;
  auto tasks = records_on<agent::TaskRecord>(loaded, kTaskRecordPrefix, status);
  if (!status.ok()) return status;
  agent.restore(now, wall, std::move(tasks), containers);
  // The leader sends unreadable records of these kinds again.
  agent.restore_network(now,
                        records_on<agent::NetworkRecord>(loaded, kNetworkRecordPrefix, status));
  agent.restore_files(records_on<StoredFile>(loaded, kFileRecordPrefix, status));
  return {};
}

}  // namespace es::node
