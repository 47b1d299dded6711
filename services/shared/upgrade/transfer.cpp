#include "services/shared/upgrade/transfer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::upgrade {

namespace {

// The longest silence. Before its last reply, the receiver writes the programs to a slow card.
constexpr Duration kTransferTimeout = minutes(3);
constexpr size_t kTransferChunkBytes = 64 << 10;
constexpr size_t kHeaderLines = 3;
constexpr std::string_view kMore = "more";  // with the numbers of some parts, or alone for all
constexpr std::string_view kDone = "done";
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

Result<std::string> Transfer::read_reply() const {
  ES_TRY(std::string line, read_lines(1, 4 << 10));
  line.pop_back();
  if (!line.starts_with(kRefused)) return line;
  return precondition(one_line(line.substr(kRefused.size())));
}

Status Transfer::await_outcome() const {
  ES_TRY(const std::string reply, read_reply());
  return reply == kDone ? Status() : interrupted();
}

Status Transfer::send(const bundle::BundleFile& bundle) const {
  ES_TRY(os::FileHandle file, os::open_file(bundle.path(), O_RDONLY));
  ES_TRY(const std::string header,
         os::read_rest(file.get(), bundle.path(), bundle.header().size_bytes));
  ES_CHECK(write(header));
  ES_TRY(const std::string reply, read_reply());
  if (!reply.starts_with(kMore)) return reply == kDone ? Status() : interrupted();
  const std::vector<std::string_view> words = split_nonempty(reply, ' ');
  uint64_t offset = header.size();
  for (size_t index = 0; index < bundle.parts().size(); ++index) {
    const uint64_t size_bytes = bundle.parts()[index].size_bytes;
    lseek(file.get(), static_cast<off_t>(std::exchange(offset, offset + size_bytes)), SEEK_SET);
    if (words.size() > 1 && std::ranges::count(words, std::to_string(index)) == 0) continue;
    for (layers::FilePart part(os::FileHandle(dup(file.get())), size_bytes);;) {
      ES_TRY(const std::string_view chunk, part.next());
      if (chunk.empty()) break;
      if (!write(chunk).ok()) return await_outcome();
    }
  }
  return await_outcome();
}

Result<std::string> Transfer::receive_header() const {
  return read_lines(kHeaderLines, bundle::kMaxHeaderBytes);
}

Status check_space_for_bundle(const std::string& directory, uint64_t size_bytes) {
  const Status room = os::check_room(os::disk_space(directory), size_bytes, 1);
  if (room.ok()) return room;
  return Error{Errc::kIo, "the download needs " + human_size(size_bytes) + " in " + directory +
                              ", but " + room.error().message};
}

Status Transfer::write_copy(const bundle::Header& header, const std::string& text,
                            const std::string& path,
                            const std::vector<const bundle::Part*>* only) const {
  const std::vector<bundle::Part>& parts = header.manifest.parts;
  const auto is_sent = [&](size_t index) {
    return only == nullptr || std::ranges::count(*only, &parts[index]) > 0;
  };
  std::string request(kMore);
  uint64_t size_bytes = 0;
  for (size_t index = 0; index < parts.size(); ++index) {
    if (!is_sent(index)) continue;
    size_bytes += parts[index].size_bytes;
    if (only != nullptr) request += " " + std::to_string(index);
  }
  ES_CHECK(os::remove_file(path));
  // A program is small, and may be what repairs a full disk.
  if (header.manifest.has(bundle::PartKind::kSystem))
    ES_CHECK(check_space_for_bundle(path.substr(0, path.rfind('/')), size_bytes));
  ES_TRY(const os::FileHandle file, os::create_file(path, text, 0600));
  ES_CHECK(write(request + "\n"));
  os::WritePacer pacer;
  for (size_t index = 0; index < parts.size(); ++index) {
    if (!is_sent(index)) {
      const off_t end = lseek(file.get(), static_cast<off_t>(parts[index].size_bytes), SEEK_CUR);
      if (ftruncate(file.get(), end) != 0) return os::os_error("cannot write " + path);
      continue;
    }
    for (uint64_t rest = parts[index].size_bytes; rest > 0;) {
      ES_TRY(const std::string chunk,
             read_some(static_cast<size_t>(std::min<uint64_t>(rest, kTransferChunkBytes))));
      if (!pacer.write(file.get(), chunk).ok()) return os::os_error("cannot write " + path);
      rest -= chunk.size();
    }
  }
  if (fsync(file.get()) != 0) return os::os_error("cannot sync " + path);
  ES_TRY(const bundle::BundleFile copy, bundle::BundleFile::open(path));
  for (size_t index = 0; index < parts.size(); ++index) {
    if (!is_sent(index)) continue;
    ES_TRY(const auto source, copy.read(copy.parts()[index]));
    ES_CHECK(layers::skip_all(*source));
  }
  return {};
}

Status Transfer::receive_parts(const bundle::Header& header, const std::string& text,
                               const std::string& path,
                               const std::vector<const bundle::Part*>* only) const {
  const std::string scratch = path + ".new";
  const Status written = write_copy(header, text, scratch, only);
  if (written.ok()) return os::rename_durably(scratch, path);
  unlink(scratch.c_str());
  return written;
}

// A sender that is gone tries again.
void Transfer::send_outcome(const Status& outcome) const {
  const std::string line =
      outcome.ok() ? std::string(kDone) : std::string(kRefused) + one_line(outcome.error().message);
  static_cast<void>(write(line + "\n").ok());
}

}  // namespace es::upgrade
