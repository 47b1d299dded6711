#include "platform/linux/store/sqlite_store.h"

#include <vector>

#include "core/base/assert.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/store/edge_db.h"

namespace es::store {

namespace {

// Limits the payload of a group commit, because its dirty pages and its commit record are in
// memory. A larger batch is a transaction of its own.
constexpr size_t kMaxGroupBytes = 1 << 20;

}  // namespace

SqliteStore::SqliteStore(StoreOptions options)
    : options_(std::move(options)),
      directory_(options_.dir, options_.reserve_path),
      disk_(options_.disk != nullptr ? *options_.disk : directory_) {
  ES_ASSERT(options_.aead != nullptr && options_.post);
}

SqliteStore::~SqliteStore() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  queue_changed_.notify_one();
  thread_.join();
}

Result<ports::Loaded> SqliteStore::load() {
  ES_ASSERT(!thread_.joinable());
  ES_TRY(ports::Loaded loaded, open_database());
  // A board with a full disk starts, but its writes fail until reopen() finds space. If entries are
  // lost, the owner may refuse to start, and the damaged files may be the only copy. They stay as
  // they are until its first write.
  record_result(loaded.lost ? Status() : edge_->make_writable());
  thread_ = std::thread([this] { run(); });
  return loaded;
}

Result<ports::Loaded> SqliteStore::open_database() {
  if (options_.before_open) ES_CHECK(options_.before_open());
  if (options_.disk == nullptr) ES_CHECK(os::make_directories(options_.dir, 0700));
  ports::Loaded loaded;
  ES_TRY(edge_, EdgeDb::open(disk_, *options_.aead, options_.geometry, loaded));
  for (const std::string& notice : edge_->notices())
    options_.log.warn("recovering", {{"reason", notice}});
  return loaded;
}

// Call it after each use of the disk, with the result.
void SqliteStore::record_result(const Status& status) {
  const std::lock_guard lock(mutex_);
  counters_.wear = disk_.wear();
  counters_.flush_durations = disk_.flush_durations();
  if (!status.ok()) failure_ = status.error();
}

void SqliteStore::queue_action(std::function<void()> action) {
  ES_ASSERT(thread_.joinable());
  {
    const std::lock_guard lock(mutex_);
    queue_.emplace_back().action = std::move(action);
  }
  queue_changed_.notify_one();
}

void SqliteStore::reopen(std::function<void(Result<ports::Loaded>)> done) {
  queue_action([this, done = std::move(done)]() mutable { reopen_database(std::move(done)); });
}

void SqliteStore::while_closed(std::function<Status(const ports::Loaded&)> work,
                               std::function<void(Status)> done) {
  queue_action([this, work = std::move(work), done = std::move(done)] {
    options_.post([done, status = run_while_closed(work)] { done(status); });
  });
}

Status SqliteStore::run_while_closed(const std::function<Status(const ports::Loaded&)>& work) {
  {
    const std::lock_guard lock(mutex_);
    if (failure_) return *failure_;
  }
  edge_.reset();
  const Result<ports::Loaded> content = open_database();
  edge_.reset();
  directory_.close_files();
  Status worked = content.ok() ? work(*content) : content.error();
  const Result<ports::Loaded> opened = open_database();
  // The port reports each final error as kIo.
  record_result(opened.ok() ? edge_->make_writable() : Error{Errc::kIo, opened.error().message});
  return opened.ok() ? worked : opened.error();
}

void SqliteStore::reopen_database(std::function<void(Result<ports::Loaded>)> done) {
  edge_.reset();
  const Status status = disk_.probe();
  auto loaded = status.ok() ? open_database() : Result<ports::Loaded>(status.error());
  if (loaded.ok()) {
    if (const Status writable = edge_->make_writable(); !writable.ok()) loaded = writable.error();
  }
  {
    const std::lock_guard lock(mutex_);
    failure_.reset();
  }
  record_result(loaded.ok() ? Status() : Status(loaded.error()));
  options_.post([done = std::move(done), loaded = std::move(loaded)] { done(loaded); });
}

void SqliteStore::write(ports::Batch batch, std::function<void(Status)> done) {
  ES_ASSERT(thread_.joinable());
  const size_t bytes = batch.size_bytes();
  {
    const std::lock_guard lock(mutex_);
    const bool full = queue_.size() >= options_.max_queue_batches ||
                      (!queue_.empty() && queue_bytes_ + bytes > options_.max_queue_bytes);
    if (full) {
      // The callback still waits in the queue, because completions keep the order of the calls.
      ++counters_.rejected;
      queue_.push_back({{}, std::move(done), 0, true});
    } else {
      queue_.push_back({std::move(batch), std::move(done), bytes, false});
      queue_bytes_ += bytes;
    }
  }
  queue_changed_.notify_one();
}

void SqliteStore::run() {
  if (options_.on_thread_start) options_.on_thread_start();
  for (;;) {
    Group group = take_group();
    if (group.empty()) break;
    if (group.front().action) {
      group.front().action();
      continue;
    }
    const Status status = commit(group);
    complete(std::move(group), status);
    if (status.ok() && edge_->wants_checkpoint()) record_result(edge_->checkpoint());
  }
  const std::lock_guard lock(mutex_);
  if (!failure_) (void)edge_->finish();
}

// Waits for batches; empty when the store stops. A snapshot is the last batch of its group, see
// EdgeDb::commit(). An action is a group of its own.
SqliteStore::Group SqliteStore::take_group() {
  std::unique_lock lock(mutex_);
  queue_changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
  Group group;
  size_t bytes = 0;
  while (!queue_.empty()) {
    Request& next = queue_.front();
    if (!group.empty() && (next.action || bytes + next.bytes > kMaxGroupBytes)) break;
    bytes += next.bytes;
    queue_bytes_ -= next.bytes;
    const bool last = next.batch.snapshot.has_value() || next.action;
    group.push_back(std::move(next));
    queue_.pop_front();
    if (last) break;
  }
  return group;
}

Status SqliteStore::commit(const Group& group) {
  {
    const std::lock_guard lock(mutex_);
    if (failure_) return *failure_;
  }
  std::vector<const ports::Batch*> batches;
  for (const Request& request : group) {
    if (!request.rejected) batches.push_back(&request.batch);
  }
  Status status = edge_->make_writable();  // see load()
  for (const ports::Batch* batch : batches) {
    if (status.ok() && options_.before_commit) status = options_.before_commit(*batch);
  }
  if (status.ok() && !batches.empty()) status = edge_->commit(batches);
  record_result(status);
  if (!status.ok() || batches.empty()) return status;

  const std::lock_guard lock(mutex_);
  ++counters_.transactions;
  counters_.batches += batches.size();
  for (const ports::Batch* batch : batches) counters_.entries += batch->entries.size();
  return status;
}

void SqliteStore::complete(Group group, const Status& status) {
  options_.post([group = std::make_shared<Group>(std::move(group)), status] {
    const Error full{Errc::kLimit, "the store's queue is full: the disk is too slow"};
    for (Request& request : *group) request.done(request.rejected ? Status(full) : status);
  });
}

StoreCounters SqliteStore::counters() const {
  const std::lock_guard lock(mutex_);
  StoreCounters now = counters_;
  now.queued = queue_.size();
  return now;
}

bool was_created(const std::string& dir) { return os::exists(dir + "/" + kCreatedMarkerFile); }

}  // namespace es::store
