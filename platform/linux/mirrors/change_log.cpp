#include "platform/linux/mirrors/change_log.h"

#include <fcntl.h>

#include "core/base/big_endian.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

constexpr size_t kLogLengthBytes = 4;
constexpr size_t kLogChecksumBytes = 8;
// The log grows by zeros in such steps. The sync of a pass that overwrites them needs no commit of the
// file system's journal, which would write five times as much as the pass.
constexpr size_t kLogGrowthBytes = 16 << 10;

std::string log_checksum(std::string_view bytes) {
  const crypto::Digest digest = crypto::sha256(bytes);
  return {digest.begin(), digest.begin() + kLogChecksumBytes};
}

}  // namespace

Result<std::vector<LoggedPass>> read_log(const std::string& path) {
  const Result<std::string> bytes = os::read_small_file(path, 4 * kMaxLogBytes);
  std::vector<LoggedPass> passes;
  if (!bytes.ok() && bytes.error().code == Errc::kNotFound) return passes;
  if (!bytes.ok()) return bytes.error();
  for (std::string_view rest = *bytes; rest.size() > kLogLengthBytes + kLogChecksumBytes;) {
    const std::string_view body =
        rest.substr(kLogLengthBytes + kLogChecksumBytes,
                    static_cast<size_t>(read_big_endian(rest.substr(0, kLogLengthBytes))));
    if (rest.substr(kLogLengthBytes, kLogChecksumBytes) != log_checksum(body)) break;
    Result<LoggedPass> pass = wire::decode<LoggedPass>(body);
    if (!pass.ok() || pass->mirrors.size() != pass->states.size()) break;
    passes.push_back(*std::move(pass));
    rest.remove_prefix(kLogLengthBytes + kLogChecksumBytes + body.size());
  }
  return passes;
}

Result<size_t> append_to_log(const std::string& path, const LoggedPass& pass) {
  const std::string body = wire::encode(pass);
  std::string entry;
  append_big_endian(body.size(), kLogLengthBytes, entry);
  entry += log_checksum(body) + body;
  const Result<std::string> old = os::read_small_file(path, 4 * kMaxLogBytes);
  if (!old.ok() && old.error().code != Errc::kNotFound) return old.error();
  const std::string_view bytes = old.ok() ? std::string_view(*old) : "";
  size_t begin = 0;
  while (begin + kLogLengthBytes <= bytes.size()) {
    const uint64_t size = read_big_endian(bytes.substr(begin, kLogLengthBytes));
    if (size == 0 || size > bytes.size()) break;
    begin += kLogLengthBytes + kLogChecksumBytes + static_cast<size_t>(size);
  }
  const size_t end = begin + entry.size();
  if (!old.ok()) {
    ES_CHECK(os::write_file_atomically(path, entry, 0600));
    return end;
  }
  if (end > bytes.size()) entry.append(kLogGrowthBytes - end % kLogGrowthBytes, '\0');
  ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY));
  if (lseek(file.get(), static_cast<off_t>(begin), SEEK_SET) < 0 ||
      !os::write_all(file.get(), entry) || fdatasync(file.get()) != 0)
    return os::os_error("cannot write " + path);
  return end;
}

}  // namespace es::mirrors
