#pragma once
// Rot: the damage that was found while a store was opened.

#include <string>
#include <string_view>
#include <vector>

namespace es::store {

struct Rot {
  static constexpr size_t kMaxEvidenceBytes = 1 << 20;

  std::vector<std::string> sentences;  // what is damaged; empty: nothing
  std::string evidence;                // the bytes that could not be authenticated

  bool found() const { return !sentences.empty(); }
  void add(std::string sentence, std::string_view bytes = {}) {
    sentences.push_back(std::move(sentence));
    evidence += bytes.substr(0, kMaxEvidenceBytes - evidence.size());
  }
};

}  // namespace es::store
