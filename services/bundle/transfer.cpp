#include "services/bundle/transfer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/printable.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::bundle {

namespace {

// The longest silence. Before its last reply, the receiver writes the programs to a slow card.
constexpr Duration kTransferTimeout = minutes(3);
constexpr size_t kTransferChunkBytes = 64 << 10;
constexpr size_t kHeaderLines = 3;
constexpr std::string_view kMore = "more\n";
constexpr std::string_view kDone = "done\n";
constexpr std::string_view kRefused = "error ";

Error interrupted() { return unavailable("the transfer of the bundle was interrupted"); }

}  // namespace

Transfer::Transfer(const os::FileHandle& socket, const os::Cancellation& cancellation)
    : socket_(socket.get(), kTransferTimeout, &cancellation) {}

Result<std::string> Transfer::read_some(size_t max_bytes) const {
  std::string bytes(std::min(max_bytes, kTransferChunkBytes), '\0');
  bytes.resize(socket_.read_some(bytes).value_or(0));
  if (bytes.empty()) return interrupted();
  return bytes;
}

// Nothing follows the lines until this side has replied.
Result<std::string> Transfer::read_lines(size_t count, size_t max_bytes) const {
  std::string text;
  for (size_t found = 0; found < count && text.size() < max_bytes;) {
    ES_TRY(const std::string more, read_some(max_bytes - text.size()));
    found += static_cast<size_t>(std::ranges::count(more, '\n'));
    text += more;
  }
  return text;
}

Status Transfer::write(std::string_view bytes) const {
  return socket_.write(bytes).ok() ? Status() : interrupted();
}

Result<bool> Transfer::read_reply() const {
  ES_TRY(std::string line, read_lines(1, 4 << 10));
  if (line == kMore || line == kDone) return line == kMore;
  if (!line.starts_with(kRefused)) return interrupted();
  line.pop_back();
  return Error{Errc::kPrecondition, one_line(line.substr(kRefused.size()))};
}

Status Transfer::await_outcome() const {
  ES_TRY(const bool wants_more, read_reply());
  return wants_more ? interrupted() : Status();
}

Status Transfer::send(const BundleFile& bundle) const {
  ES_TRY(os::FileHandle file, os::open_file(bundle.path(), O_RDONLY));
  ES_TRY(const std::string header,
         os::read_rest(file.get(), bundle.path(), bundle.header().size_bytes));
  ES_CHECK(write(header));
  ES_TRY(const bool wants_parts, read_reply());
  if (!wants_parts) return {};
  for (layers::FilePart parts(std::move(file));;) {
    ES_TRY(const std::string_view chunk, parts.next());
    if (chunk.empty() || !write(chunk).ok()) return await_outcome();
  }
}

Result<std::string> Transfer::receive_header() const {
  return read_lines(kHeaderLines, kMaxHeaderBytes);
}

Status Transfer::write_copy(const Header& header, const std::string& text,
                            const std::string& path) const {
  ES_CHECK(os::remove_file(path));
  ES_TRY(const os::FileHandle file, os::create_file(path, text, 0600));
  ES_CHECK(write(kMore));
  os::WritePacer pacer;
  for (const Part& part : header.manifest.parts) {
    for (uint64_t rest = part.size_bytes; rest > 0;) {
      ES_TRY(const std::string chunk,
             read_some(static_cast<size_t>(std::min<uint64_t>(rest, kTransferChunkBytes))));
      if (!pacer.write(file.get(), chunk).ok()) return os::os_error("cannot write " + path);
      rest -= chunk.size();
    }
  }
  if (fsync(file.get()) != 0) return os::os_error("cannot sync " + path);
  ES_TRY(const BundleFile copy, BundleFile::open(path));
  return copy.verify();
}

Status Transfer::receive_parts(const Header& header, const std::string& text,
                               const std::string& path) const {
  const std::string scratch = path + ".new";
  const Status written = write_copy(header, text, scratch);
  if (written.ok()) return os::rename_durably(scratch, path);
  unlink(scratch.c_str());
  return written;
}

// A sender that is gone tries again.
void Transfer::send_outcome(const Status& outcome) const {
  const std::string line = outcome.ok()
                               ? std::string(kDone)
                               : std::string(kRefused) + one_line(outcome.error().message) + "\n";
  static_cast<void>(write(line).ok());
}

}  // namespace es::bundle
