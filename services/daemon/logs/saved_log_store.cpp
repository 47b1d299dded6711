#include "services/daemon/logs/saved_log_store.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::daemon {

namespace {

// Must exceed the largest encoded log: its text, and 20 bytes for each record.
constexpr size_t kMaxSavedFileBytes = 128 << 10;
// A larger file, which has many short lines, counts as several writes.
constexpr size_t kBytesPerSavedWrite = 32 << 10;

}  // namespace

SavedLogStore::SavedLogStore(loop::Loop& loop, loop::Post post, Options options, Logger log)
    : loop_(loop),
      options_(std::move(options)),
      log_(std::move(log)),
      limiter_(kSavedLogBurst, kSavedLogInterval),
      timer_(loop, [this] { write_waiting(); }),
      disk_(std::move(post), 1) {
  for (const TaskId task : runtime::tasks_in(options_.directory)) entries_[task].has_file = true;
}

SavedLogStore::~SavedLogStore() {
  while (const auto task = next_waiting()) write(*task);
  disk_.wait_until_idle();
}

void SavedLogStore::save(ServiceId service, TaskId task, const SavedLog& log) {
  if (log.records.empty()) return;
  if (const auto known = find(task); known && known->records == log.records) return;
  Entry& entry = entries_[task];
  entry.service = service;
  entry.sequence = ++last_sequence_;
  entry.sealed = options_.cipher.seal(wire::encode(log), task.to_string());
  entry.is_waiting = true;
  if (is_first_failure(service)) write(task);
  write_waiting();
  enforce_limits();
}

// Other services cannot use up this write. The number of services that it remembers is bounded.
bool SavedLogStore::is_first_failure(ServiceId service) {
  const Instant now = loop_.now();
  std::erase_if(services_, [&](const auto& one) { return now - one.second.first >= hours(24); });
  return services_.size() < kMaxSavedLogs && services_.try_emplace(service, Writes{now}).second;
}

// Returns the newest log of the service whose last write is the oldest. Logs that are older than
// one that was written stay in memory.
std::optional<TaskId> SavedLogStore::next_waiting() const {
  std::optional<TaskId> best;
  std::pair<uint64_t, uint64_t> best_rank;
  for (const auto& [task, entry] : entries_) {
    if (!entry.is_waiting) continue;
    const auto writes = services_.find(entry.service);
    const uint64_t last_written = writes == services_.end() ? 0 : writes->second.last;
    const std::pair rank(last_written, last_sequence_ - entry.sequence);
    if (best && rank >= best_rank) continue;
    best = task;
    best_rank = rank;
  }
  return best;
}

void SavedLogStore::write_waiting() {
  while (const auto task = next_waiting()) {
    if (!limiter_.allow(loop_.now(), 0)) return timer_.at(limiter_.next_allowed(0));
    for (size_t more = entries_.at(*task).sealed.size() / kBytesPerSavedWrite; more > 0; --more)
      limiter_.allow(std::max(loop_.now(), limiter_.next_allowed(0)), 0);
    write(*task);
  }
  timer_.cancel();
}

void SavedLogStore::write(TaskId task) {
  Entry& entry = entries_.at(task);
  entry.has_file = true;
  written_at_ = loop_.now();
  for (auto& [id, other] : entries_) {
    if (other.service == entry.service) other.is_waiting = false;
  }
  if (const auto writes = services_.find(entry.service); writes != services_.end())
    writes->second.last = entry.sequence;
  disk_.start(
      [directory = options_.directory, path = path_of(task),
       bytes = entry.sealed](const loop::Job&) -> Status {
        ES_CHECK(os::make_directories(directory, 0700));
        const Status written = os::write_file_atomically(path, bytes, 0600);
        if (!written.ok()) unlink((path + ".new").c_str());
        return written;
      },
      [this, task, sequence = entry.sequence](const Status& written) {
        if (!written.ok()) {
          return log_.warn("cannot save the output of a failed task",
                           {{"task", task}, {"error", written.error()}});
        }
        const auto found = entries_.find(task);
        if (found != entries_.end() && found->second.sequence == sequence)
          std::string().swap(found->second.sealed);
      });
}

void SavedLogStore::enforce_limits() {
  const auto age = [](const auto& one) { return one.second.sequence; };
  while (entries_.size() > kMaxSavedLogs)
    remove(std::ranges::min_element(entries_, {}, age)->first);
  std::set<std::pair<uint64_t, TaskId>> in_memory;
  size_t bytes = 0;
  for (const auto& [task, entry] : entries_) {
    bytes += entry.sealed.size();
    if (!entry.sealed.empty()) in_memory.emplace(entry.sequence, task);
  }
  for (const auto& [sequence, task] : in_memory) {
    if (bytes <= kMaxUnwrittenLogBytes) return;
    Entry& entry = entries_.at(task);
    bytes -= entry.sealed.size();
    entry.is_waiting = false;
    std::string().swap(entry.sealed);
    if (!entry.has_file) entries_.erase(task);
  }
}

std::optional<SavedLog> SavedLogStore::find(TaskId task) const {
  const auto entry = entries_.find(task);
  if (entry == entries_.end()) return std::nullopt;
  std::string sealed = entry->second.sealed;
  if (sealed.empty()) sealed = os::read_file(path_of(task), kMaxSavedFileBytes).value_or("");
  const Result<std::string> plain = options_.cipher.open(sealed, task.to_string());
  if (!plain.ok()) return std::nullopt;
  Result<SavedLog> log = wire::decode<SavedLog>(*plain);
  return log.ok() ? std::optional(std::move(*log)) : std::nullopt;
}

std::vector<TaskId> SavedLogStore::tasks() const {
  std::vector<TaskId> all;
  for (const auto& [task, entry] : entries_) all.push_back(task);
  return all;
}

// Without a sync, which would cost as much as the write. A file that returns is removed again.
void SavedLogStore::remove(TaskId task) {
  const auto removed = entries_.extract(task);
  if (!removed || !removed.mapped().has_file) return;
  disk_.start(
      [path = path_of(task)](const loop::Job&) {
        unlink(path.c_str());
        return Status();
      },
      [](const Status&) {});

  const auto next = next_waiting();
  if (!next || loop_.now() < written_at_ + kMinSavedLogInterval) return;
  const auto has_file_of_service = [&, service = entries_.at(*next).service](const auto& one) {
    return one.second.has_file && one.second.service == service;
  };
  if (std::ranges::any_of(entries_, has_file_of_service)) return;
  limiter_.allow(loop_.now(), 0);
  write(*next);
}

}  // namespace es::daemon
