// EdgeDb: creation, crash recovery and repair.

#include <utility>

#include "platform/linux/store/edge_db.h"
#include "platform/linux/store/snapshot_file.h"

namespace es::store {

namespace {

constexpr const char* kCorruptionReportFile = "rot";

}  // namespace

Result<std::unique_ptr<EdgeDb>> EdgeDb::open(Disk& disk, const crypto::Aead& aead,
                                             const Geometry& geometry, ports::Loaded& loaded) {
  std::unique_ptr<EdgeDb> edge(new EdgeDb(disk, aead, geometry));
  ES_TRY(const bool was_created, disk.exists(kCreatedMarkerFile));
  if (!was_created) {
    loaded = {};
    ES_CHECK(edge->create());
    return edge;
  }
  ES_TRY(loaded, edge->load_pages());
  for (const std::string& message : edge->corruption_.messages)
    edge->notices_.push_back("the store is damaged: " + message);
  if (const auto offset = edge->pages_.erased_offset()) {
    edge->notices_.push_back("edge.log is erased at byte " + std::to_string(*offset) +
                             ", after its last intact commit; if there were more, they are lost");
  }
  if (edge->corruption_.found() || edge->pages_.page_bytes() != geometry.page_bytes()) {
    edge->salvaged_.emplace();
    edge->salvaged_->entries = loaded.entries;
    edge->salvaged_->records.insert(loaded.records.begin(), loaded.records.end());
  }
  return edge;
}

Result<ports::Loaded> EdgeDb::salvage_log(Disk& disk, const crypto::Aead& aead) {
  EdgeDb edge(disk, aead, {});
  ES_CHECK(edge.pages_.recover(edge.corruption_));
  ES_TRY(const Root root, open_root(aead, edge.pages_.metadata()));
  ports::Loaded loaded;
  if (root.snapshot.slot != 0) {
    ES_TRY(loaded.snapshot, read_snapshot(disk, aead, root.snapshot));
  }
  edge.root_ = root;
  if (const auto schema = Schema::open(edge.pages_, aead); schema.ok())
    loaded.entries = (*schema)->log().load(edge.root_, edge.corruption_).value_or({});
  std::erase_if(loaded.entries, [&](const auto& one) { return one.index <= root.snapshot.index; });
  const uint64_t read = loaded.entries.empty() ? root.snapshot.index : loaded.entries.back().index;
  const uint64_t written = std::max(root.last_index, root.lost_index);
  if (read < written) loaded.lost = ports::LostEntries{written, 0};
  return loaded;
}

// Without the marker file, nothing was ever acknowledged. Other files are remains of an earlier
// attempt.
Status EdgeDb::create() {
  ES_CHECK(pages_.erase());
  salvaged_.emplace();
  ES_CHECK(make_writable());
  ES_CHECK(disk_.write(kCreatedMarkerFile, 0, "the store was made\n"));
  ES_CHECK(disk_.sync(kCreatedMarkerFile));
  return disk_.sync_directory();
}

// The root comes from the metadata of the last commit. So term, vote and the end of the log are
// known even if pages or earlier commits are lost, and the root shows which rows are missing.
Result<ports::Loaded> EdgeDb::load_pages() {
  ES_CHECK(pages_.recover(corruption_));
  if (pages_.dropped_torn_commit())
    notices_.emplace_back("the last commit of the store is incomplete, and is dropped");
  ES_TRY(root_, open_root(aead_, pages_.metadata()));
  // Only a manager has a term.
  if (pages_.is_log_truncated() && root_.term != 0)
    return corrupt("edge.log is gone or cut short, so this manager's Raft term and vote are lost");
  ES_TRY(schema_, Schema::open(pages_, aead_));
  const Result<Root> in_table = schema_->read_root();
  if (!in_table.ok()) {
    ES_CHECK(record_corruption(in_table.error()));
  } else if (in_table->transactions > root_.transactions) {
    return corrupt("edge.pages is newer than the last commit that is left, so later ones are lost");
  } else if (in_table->transactions < root_.transactions && !corruption_.found()) {
    corruption_.add("edge.pages is older than its last commit");
  }
  return load_tables(*schema_);
}

Result<ports::Loaded> EdgeDb::load_tables(Schema& schema) {
  ports::Loaded loaded;
  loaded.hard_state = {root_.term, root_.vote};
  ES_TRY(loaded.entries, schema.log().load(root_, corruption_));
  auto records = schema.records().load(root_);
  if (!records.ok()) {
    Error error = std::move(records).error();
    if (corruption_.found()) error.message += "; " + corruption_.messages.front();
    return error;
  }
  loaded.records = std::move(records).value();
  ES_CHECK(load_snapshot(schema.log(), loaded));
  if (!corruption_.found()) ES_CHECK(record_corruption(schema.check_structure()));
  if (root_.lost_index != 0) loaded.lost = ports::LostEntries{root_.lost_index, root_.lost_term};
  return loaded;
}

// Without its snapshot, the log is useless: all of it is lost, and the leader sends a new one.
Status EdgeDb::load_snapshot(LogTable& log, ports::Loaded& loaded) {
  if (root_.snapshot.slot == 0) return {};
  auto snapshot = read_snapshot(disk_, aead_, root_.snapshot);
  if (snapshot.ok()) {
    loaded.snapshot = std::move(snapshot).value();
    std::erase_if(loaded.entries,
                  [&](const auto& one) { return one.index <= root_.snapshot.index; });
    return {};
  }
  ES_CHECK(record_corruption(snapshot.error()));
  LogTable::mark_lost(root_, root_.snapshot.index, root_.snapshot.term);
  if (root_.last_index > root_.snapshot.index)
    LogTable::mark_lost(root_, root_.last_index, root_.last_term);
  root_.snapshot = {};
  log.restart_after(root_, root_.snapshot);
  loaded.entries.clear();
  return {};
}

// Adds a kCorrupt error to the report and succeeds. Returns all other errors.
Status EdgeDb::record_corruption(const Status& checked) {
  if (checked.ok() || checked.error().code != Errc::kCorrupt) return checked;
  corruption_.add(checked.error().message);
  return {};
}

Status EdgeDb::make_writable() {
  if (pages_.is_writable()) return {};
  if (corruption_.found()) save_corruption_report();
  ES_CHECK(pages_.make_writable());
  if (salvaged_) ES_CHECK(rebuild());
  return remove_unreferenced_snapshots();
}

// Replaces the previous report. The file is only for diagnosis, so errors are ignored.
void EdgeDb::save_corruption_report() {
  ++disk_.wear().repairs;
  const CorruptionReport corruption = std::exchange(corruption_, {});
  std::string bytes;
  for (const std::string& message : corruption.messages) bytes += message + "\n";
  bytes += pages_.corrupt_page_slot() + corruption.evidence;
  if (disk_.remove(kCorruptionReportFile).ok() && disk_.write(kCorruptionReportFile, 0, bytes).ok())
    static_cast<void>(disk_.sync(kCorruptionReportFile).ok());
}

// The root keeps its hard state, its snapshot and what it knows about lost entries.
Status EdgeDb::rebuild() {
  schema_.reset();
  pages_.clear();
  ES_TRY(schema_, Schema::create(pages_, aead_));
  schema_->log().restart_after(root_, root_.snapshot);
  root_.record_count = 0;
  root_.record_sum = {};
  ES_CHECK(apply(*salvaged_, root_.snapshot.slot));
  salvaged_.reset();
  ES_CHECK(end_transaction());
  return checkpoint();
}

}  // namespace es::store
