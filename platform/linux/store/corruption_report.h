#pragma once
// CorruptionReport: the corruption that was found while a store was opened.

#include <string>
#include <string_view>
#include <vector>

namespace es::store {

struct CorruptionReport {
  // Bounds the memory and the size of the file "rot", since a whole log may be added.
  static constexpr size_t kMaxEvidenceBytes = 1 << 20;

  std::vector<std::string> messages;  // what is damaged; empty: nothing
  std::string evidence;               // the bytes that could not be authenticated

  bool found() const { return !messages.empty(); }
  void add(std::string message, std::string_view bytes = {}) {
    messages.push_back(std::move(message));
    evidence += bytes.substr(0, kMaxEvidenceBytes - evidence.size());
  }
};

}  // namespace es::store
