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
    if (!pass.ok()) break;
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
  if (!os::exists(path)) {
    ES_CHECK(os::write_file_atomically(path, entry, 0600));
    return entry.size();
  }
  ES_TRY(const os::FileHandle file, os::open_file(path, O_WRONLY | O_APPEND));
  if (!os::write_all(file.get(), entry) || fdatasync(file.get()) != 0)
    return os::os_error("cannot write " + path);
  return static_cast<size_t>(lseek(file.get(), 0, SEEK_END));
}

}  // namespace es::mirrors
