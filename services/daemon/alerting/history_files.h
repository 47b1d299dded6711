#pragma once
// HistoryFiles: the history of problems on the card. Two files are overwritten in turn, so a power
// cut leaves one of them whole. A new file and its rename would cost the card several times as much.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/wire/problem_history.h"
#include "platform/linux/crypto/aead.h"

namespace es::daemon {

class HistoryFiles {
 public:
  explicit HistoryFiles(std::string data_dir) : data_dir_(std::move(data_dir)) {}

  // Returns the histories that open, the older one first.
  std::vector<wire::ProblemHistory> load(const crypto::Aead& key);
  // Blocks. Errors of both: kIo.
  Status save(const crypto::Aead& key, wire::ProblemHistory history);
  Status remove() const;

 private:
  std::string path_of(uint64_t generation) const;

  const std::string data_dir_;
  uint64_t next_generation_ = 0;
};

}  // namespace es::daemon
