#pragma once
// PagedMap: an ordered map whose pages may lie in a Spill, so that its memory hardly grows with it. A copy
// shares the pages until either changes them, which makes it a cheap way back after a failed pass.

#include <cstring>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "platform/linux/mirrors/spill.h"

namespace es::mirrors {

// The map of bytes beneath. What it returns is valid until the next call of any map with this spill.
class PagedRows {
 public:
  using Row = std::pair<std::string_view, std::string_view>;

  explicit PagedRows(std::shared_ptr<Spill> spill) : spill_(std::move(spill)) {}

  const std::shared_ptr<Spill>& spill() const { return spill_; }
  uint64_t size() const { return size_; }
  std::optional<Row> first_from(std::string_view key) const;
  void put(std::string_view key, std::string_view value);
  // Erases the keys from `begin` to before `end`.
  void erase(std::string_view begin, std::string_view end);

 private:
  size_t page_for(std::string_view key) const;
  Page& own_page(size_t number);

  std::shared_ptr<Spill> spill_;
  std::vector<std::shared_ptr<Page>> pages_;
  mutable size_t last_page_ = 0;  // most uses are in the order of the keys
  uint64_t size_ = 0;
};

// Keys from `begin` to before `end`.
struct KeyRange {
  std::string begin = {};
  std::optional<std::string> end = {};

  static KeyRange only(const std::string& key) { return {key, key + '\0'}; }
  // All that a directory has, at any depth.
  static KeyRange below(const std::string& path) {
    if (path.empty()) return {std::string(1, '\0')};
    return {path + '/', path + static_cast<char>('/' + 1)};
  }
};

// A row never leaves the process, so it has the bytes of its value as they are in memory.
template <class Plain>
std::string bytes_of(const Plain& plain) {
  static_assert(std::is_trivially_copyable_v<Plain>);
  return {reinterpret_cast<const char*>(&plain), sizeof plain};
}
// Reads what bytes_of() has returned from the front of `bytes`.
template <class Plain>
Plain take_plain(std::string_view& bytes) {
  Plain plain{};
  std::memcpy(static_cast<void*>(&plain), bytes.data(), sizeof plain);
  bytes.remove_prefix(sizeof plain);
  return plain;
}

// A Value is a string, or has `std::string to_row() const` and `static Value from_row(std::string_view)`.
template <class Value>
class PagedMap {
 public:
  using Row = std::pair<std::string, Value>;

  // It has only the last key, so the map may change while it is used.
  class Cursor {
   public:
    Cursor(const PagedMap& map, KeyRange range) : map_(&map), range_(std::move(range)) { seek(); }

    Cursor begin() const { return *this; }
    std::default_sentinel_t end() const { return {}; }
    bool operator==(std::default_sentinel_t) const { return !row_; }
    explicit operator bool() const { return row_.has_value(); }
    const Row& operator*() const { return *row_; }
    const Row* operator->() const { return &*row_; }
    void operator++() {
      range_.begin.assign(row_->first).push_back('\0');
      seek();
    }

   private:
    void seek() {
      const auto next = map_->rows_.first_from(range_.begin);
      if (!next || (range_.end && next->first >= *range_.end)) return row_.reset();
      if (!row_) row_.emplace();
      row_->first = next->first;
      row_->second = decode(next->second);
    }

    const PagedMap* map_;
    KeyRange range_;
    std::optional<Row> row_;
  };

  explicit PagedMap(std::shared_ptr<Spill> spill) : rows_(std::move(spill)) {}

  const std::shared_ptr<Spill>& spill() const { return rows_.spill(); }
  uint64_t size() const { return rows_.size(); }
  bool contains(std::string_view key) const {
    const auto row = rows_.first_from(key);
    return row && row->first == key;
  }
  std::optional<Value> find(std::string_view key) const {
    const auto row = rows_.first_from(key);
    return row && row->first == key ? std::optional(decode(row->second)) : std::nullopt;
  }
  Cursor rows(KeyRange range = {}) const { return {*this, std::move(range)}; }

  void put(std::string_view key, const Value& value = {}) {
    if constexpr (std::is_same_v<Value, std::string>)
      rows_.put(key, value);
    else
      rows_.put(key, value.to_row());
  }
  // Pre: the range has an end.
  void erase(const KeyRange& range) { rows_.erase(range.begin, *range.end); }

 private:
  static Value decode(std::string_view bytes) {
    if constexpr (std::is_same_v<Value, std::string>)
      return std::string(bytes);
    else
      return Value::from_row(bytes);
  }

  PagedRows rows_;
};

using PagedTexts = PagedMap<std::string>;

}  // namespace es::mirrors
