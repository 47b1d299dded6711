#include "services/daemon/alerting/history_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::daemon {

namespace {

// It can also be read as a wire::ProblemHistory, and the other way round.
struct SavedHistory {
  std::vector<wire::ProblemRecord> records;
  std::vector<wire::ReceiverStatus> receivers;
  uint64_t generation = 0;
  std::string padding = {};

  static constexpr auto kFields = field_list(field(1, "Records", &SavedHistory::records),
                                             field(2, "Receivers", &SavedHistory::receivers),
                                             field(3, "Generation", &SavedHistory::generation),
                                             field(4, "Padding", &SavedHistory::padding));
};

// The file has whole pages. Its size then rarely changes, which would need the file system's journal.
std::string seal_padded(const crypto::Aead& key, SavedHistory saved) {
  constexpr size_t kPageBytes = 4096;
  constexpr size_t kMinPaddingBytes = 128;  // The length of the padding then always has two bytes.
  saved.padding.resize(kMinPaddingBytes);
  const size_t size_bytes = wire::encode(saved).size() + crypto::kSealOverhead;
  saved.padding.resize(kMinPaddingBytes + (kPageBytes - size_bytes % kPageBytes) % kPageBytes);
  return key.seal(wire::encode(saved), "");
}

Result<SavedHistory> read_saved_history(const crypto::Aead& key, const std::string& path) {
  ES_TRY(const std::string sealed, os::read_file(path, 256 << 10));
  ES_TRY(const std::string bytes, key.open(sealed, ""));
  return wire::decode<SavedHistory>(bytes);
}

}  // namespace

std::string HistoryFiles::path_of(uint64_t generation) const {
  return data_dir_ + (generation % 2 == 0 ? "/problem-history" : "/problem-history.2");
}

std::vector<wire::ProblemHistory> HistoryFiles::load(const crypto::Aead& key) {
  std::vector<wire::ProblemHistory> histories;
  for (const uint64_t file : {0U, 1U}) {
    Result<SavedHistory> saved = read_saved_history(key, path_of(file));
    if (!saved.ok()) continue;
    histories.insert(saved->generation < next_generation_ ? histories.begin() : histories.end(),
                     {std::move(saved->records), std::move(saved->receivers)});
    next_generation_ = std::max(next_generation_, saved->generation + 1);
  }
  return histories;
}

Status HistoryFiles::save(const crypto::Aead& key, wire::ProblemHistory history) {
  const std::string path = path_of(next_generation_);
  const std::string sealed = seal_padded(
      key, {std::move(history.records), std::move(history.receivers), next_generation_});
  const Result<os::FileHandle> file = os::open_file(path, O_WRONLY | O_NOFOLLOW);
  if (!file.ok() || lseek(file->get(), 0, SEEK_END) != std::ssize(sealed)) {
    ES_CHECK(os::write_file_atomically(path, sealed, 0600));
  } else if (lseek(file->get(), 0, SEEK_SET) != 0 || !os::write_all(file->get(), sealed) ||
             fdatasync(file->get()) != 0) {
    return os::os_error("cannot write " + path);
  }
  ++next_generation_;
  return {};
}

Status HistoryFiles::remove() const {
  ES_CHECK(os::remove_file(path_of(1)));
  return os::remove_file(path_of(0));
}

}  // namespace es::daemon
