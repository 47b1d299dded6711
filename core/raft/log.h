#pragma once
// Log: the entries since the last compaction, in memory, and which of them are on disk.
//
//     base        unsaved        last
//      |-- saved -----|-- not yet --|
//      |- durable -|                      base <= durable < unsaved_from <= last + 1
//
// For indexes up to `base`, only the term of `base` is still known; the snapshot contains their
// changes. It can also contain changes of some entries after `base`, which are kept in memory for
// peers that are behind.

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "core/raft/types.h"

namespace es::raft {

class Log {
 public:
  // Post: empty; the next entry has index base_index + 1.
  Log(Index base_index, Term base_term);

  Index base_index() const { return base_index_; }
  Term base_term() const { return base_term_; }
  Index last_index() const { return base_index_ + entries_.size(); }
  Term last_term() const { return entries_.empty() ? base_term_ : entries_.back().term; }
  Index durable_index() const { return durable_; }
  size_t count() const { return entries_.size(); }
  size_t bytes() const { return bytes_; }

  // Returns nothing if `index` was compacted away or is after the last entry.
  std::optional<Term> term(Index index) const;
  bool matches(Index index, Term term) const { return this->term(index) == term; }
  // Pre: base_index < index <= last_index. The reference lives until the next change.
  const Entry& at(Index index) const;
  // Copies of the entries from..to, up to max_bytes in total, but at least one if there is one.
  std::vector<Entry> slice(Index from, Index to, size_t max_bytes) const;

  // Raft §5.4.1: whether a log that ends in (index, term) is at least as up to date as this one.
  bool up_to_date(Index index, Term term) const;
  // Returns the largest index up to `upto` whose term is at most `term`. Two logs can agree only up
  // to there. The search ends at the base, because earlier terms are unknown. etcd's
  // findConflictByTerm.
  Index find_conflict_by_term(Index upto, Term term) const;

  // Pre: entry.index == last_index + 1.
  void append(Entry entry);
  // Drops `from` and everything after it. Pre: from > base_index.
  void truncate(Index from);
  // A snapshot covers everything up to `index`. Drops everything up to `base`, which becomes the
  // base. Pre: base_index <= base <= index <= last_index.
  void compact(Index index, Index base);
  // Drops all entries. A snapshot replaces them.
  void reset(Index base_index, Term base_term);

  // Changes that are not on disk yet.
  struct Unsaved {
    Index truncate_from = 0;  // first drop this entry and all after it; 0: drop nothing
    std::vector<Entry> entries;
    bool empty() const { return truncate_from == 0 && entries.empty(); }
  };
  bool has_unsaved() const { return truncate_saved_from_ != 0 || unsaved_from_ <= last_index(); }
  Unsaved take_unsaved();
  // Entries up to (index, term) are on disk. No effect if that entry was truncated meanwhile.
  void mark_durable(Index index, Term term);
  // Marks all entries as durable, because they were read from disk.
  void mark_restored();
  // The disk also holds entries that this log lacks, because they are corrupt. The next write drops
  // them.
  void drop_saved_tail() { truncate_saved_from_ = last_index() + 1; }

 private:
  Index base_index_;
  Term base_term_;
  std::deque<Entry> entries_;
  size_t bytes_ = 0;
  Index durable_;
  Index unsaved_from_;
  Index truncate_saved_from_ = 0;
};

}  // namespace es::raft
