// EdgeDb: from the files that the last run has left to a database that takes commits.

#include <utility>

#include "platform/linux/store/edge_db.h"
#include "platform/linux/store/snapshot_file.h"

namespace es::store {

namespace {

constexpr const char* kRotFile = "rot";
constexpr const char* kFormat1File = "edge.db";

}  // namespace

Result<std::unique_ptr<EdgeDb>> EdgeDb::open(Disk& disk, const crypto::Aead& aead,
                                             const Geometry& geometry, ports::Loaded& loaded) {
  // Format 1 has none of our files, so it would look like an empty or a damaged store.
  ES_TRY(const bool is_format1, disk.exists(kFormat1File));
  if (is_format1) {
    return Error{
        Errc::kUnsupported,
        "store/edge.db in the data directory has format 1, which this version cannot read: "
        "move the data directory away, and create or join a cluster again"};
  }
  std::unique_ptr<EdgeDb> edge(new EdgeDb(disk, aead, geometry));
  ES_TRY(const bool was_made, disk.exists(kMadeMark));
  if (!was_made) {
    loaded = {};
    ES_CHECK(edge->create());
    return edge;
  }
  ES_TRY(loaded, edge->load_pages());
  for (const std::string& sentence : edge->rot_.sentences)
    edge->notices_.push_back("the store is damaged: " + sentence);
  if (edge->rot_.found() || edge->pages_.page_bytes() != geometry.page_bytes()) {
    edge->salvaged_.emplace();
    edge->salvaged_->entries = loaded.entries;
    edge->salvaged_->facts.insert(loaded.facts.begin(), loaded.facts.end());
  }
  return edge;
}

// Without the mark, nothing was ever acknowledged. Other files are remains of an earlier attempt.
Status EdgeDb::create() {
  ES_CHECK(pages_.erase());
  salvaged_.emplace();
  ES_CHECK(settle());
  ES_CHECK(disk_.write(kMadeMark, 0, "the store was made\n"));
  ES_CHECK(disk_.sync(kMadeMark));
  return disk_.sync_names();
}

// The root comes from the note of the last commit. So term, vote and the end of the log are known
// even if pages or earlier commits are lost, and the root shows which rows are missing.
Result<ports::Loaded> EdgeDb::load_pages() {
  ES_CHECK(pages_.recover(rot_));
  if (pages_.dropped_torn_commit())
    notices_.emplace_back("the last commit of the store is incomplete, and is dropped");
  ES_TRY(root_, open_root(aead_, pages_.note()));
  // Only a manager has a term.
  if (pages_.is_log_short() && root_.term != 0)
    return corrupt("edge.log is gone or cut short, so this manager does not know how it has voted");
  ES_TRY(schema_, Schema::open(pages_, aead_));
  const Result<Root> in_table = schema_->read_root();
  if (!in_table.ok()) {
    ES_CHECK(note_rot(in_table.error()));
  } else if (in_table->transactions > root_.transactions) {
    return corrupt("edge.pages is newer than the last commit that is left, so later ones are lost");
  } else if (in_table->transactions < root_.transactions && !rot_.found()) {
    rot_.add("edge.pages is older than its last commit");
  }
  return load_tables(*schema_);
}

Result<ports::Loaded> EdgeDb::load_tables(Schema& schema) {
  ports::Loaded loaded;
  loaded.hard_state = {root_.term, root_.vote};
  ES_TRY(loaded.entries, schema.log().load(root_, rot_));
  auto facts = schema.facts().load(root_);
  if (!facts.ok()) {
    Error error = std::move(facts).error();
    if (rot_.found()) error.message += "; " + rot_.sentences.front();
    return error;
  }
  loaded.facts = std::move(facts).value();
  ES_CHECK(load_snapshot(schema.log(), loaded));
  if (!rot_.found()) ES_CHECK(note_rot(schema.check_structure()));
  if (root_.lost_index != 0) loaded.lost = ports::LostEntries{root_.lost_index, root_.lost_term};
  return loaded;
}

// Without its snapshot, the log is useless: all of it is lost, and the leader sends a new one.
Status EdgeDb::load_snapshot(LogTable& log, ports::Loaded& loaded) {
  if (root_.snapshot.slot == 0) return {};
  auto snapshot = read_snapshot(disk_, aead_, root_.snapshot);
  if (snapshot.ok()) {
    loaded.snapshot = std::move(snapshot).value();
    const auto covered = [&](const ports::StoredEntry& entry) {
      return entry.index <= root_.snapshot.index;
    };
    std::erase_if(loaded.entries, covered);
    return {};
  }
  ES_CHECK(note_rot(snapshot.error()));
  LogTable::note_lost(root_, root_.snapshot.index, root_.snapshot.term);
  if (root_.last_index > root_.snapshot.index)
    LogTable::note_lost(root_, root_.last_index, root_.last_term);
  root_.snapshot = {};
  log.restart_after(root_, root_.snapshot);
  loaded.entries.clear();
  return {};
}

// Passes on all errors except kCorrupt.
Status EdgeDb::note_rot(const Status& checked) {
  if (checked.ok() || checked.error().code != Errc::kCorrupt) return checked;
  rot_.add(checked.error().message);
  return {};
}

Status EdgeDb::settle() {
  if (pages_.is_settled()) return {};
  if (rot_.found()) keep_evidence();
  ES_CHECK(pages_.settle());
  if (salvaged_) ES_CHECK(rebuild());
  return remove_unnamed_snapshots();
}

// Saves the last damage that was found. The file is only for people, so errors are ignored.
void EdgeDb::keep_evidence() {
  ++disk_.wear().repairs;
  const Rot rot = std::exchange(rot_, {});
  std::string bytes;
  for (const std::string& sentence : rot.sentences) bytes += sentence + "\n";
  bytes += pages_.damaged_home() + rot.evidence;
  if (disk_.remove(kRotFile).ok() && disk_.write(kRotFile, 0, bytes).ok())
    static_cast<void>(disk_.sync(kRotFile).ok());
}

// The root keeps its hard state, its snapshot and what it knows about lost entries.
Status EdgeDb::rebuild() {
  schema_.reset();
  pages_.clear();
  ES_TRY(schema_, Schema::create(pages_, aead_));
  schema_->log().restart_after(root_, root_.snapshot);
  root_.fact_count = 0;
  root_.fact_sum = {};
  ES_CHECK(apply(*salvaged_, root_.snapshot.slot));
  salvaged_.reset();
  ES_CHECK(end_transaction());
  return checkpoint();
}

}  // namespace es::store
