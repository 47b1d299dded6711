#pragma once
// AnswerCache: keeps the responses of other name servers as long as their records may be used, so
// that a program that always asks for the same name does not always wait for a slow link.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace es::dns {

constexpr size_t kMaxCached = 128;
constexpr size_t kMaxCachedBytes = 1'232;  // of a response; larger ones are rare
constexpr Duration kMaxCachedTime = seconds(60);

// Where the lifetimes of the records are in a response. Nothing if it is not whole.
std::optional<std::vector<size_t>> lifetimes_in(std::string_view response);

class AnswerCache {
 public:
  // `key`: everything on which the response depends, except the ID: the query after it, and whom it
  // was sent to. Returns the response with this ID, and with what is left of the lifetimes.
  std::optional<std::string> find(Instant now, const std::string& key, std::string_view id);
  // No effect if nobody may use the response later. If there are too many, the one that would end
  // first makes room.
  void keep(Instant now, std::string key, std::string_view response);
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::string response;
    Instant since;
    Instant end;
  };

  std::map<std::string, Entry> entries_;
};

}  // namespace es::dns
