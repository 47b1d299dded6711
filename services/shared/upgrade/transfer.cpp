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
constexpr std::string_view kMore = "more";  // with the numbers of the parts
constexpr std::string_view kDone = "done";
constexpr std::string_view kRefused = "error ";
// One of these comes before a system.
constexpr std::string_view kSystemFollows = "+";
constexpr std::string_view kSystemIsMissing = "-";

Error interrupted() { return unavailable("the transfer of the bundle was interrupted"); }

}  // namespace

std::vector<const bundle::Part*> transferred_parts(const bundle::Manifest& manifest) {
  std::vector<const bundle::Part*> parts;
  for (const bundle::Part& part : manifest.parts) {
    if (part.is_upgrade()) parts.push_back(&part);
  }
  return parts;
}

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
  ES_CHECK(write(bundle.header_text()));
  ES_TRY(const std::string reply, read_reply());
  if (!reply.starts_with(kMore)) return reply == kDone ? Status() : interrupted();
  const std::vector<std::string_view> words = split_nonempty(reply, ' ');
  for (const bundle::Part* part : transferred_parts(bundle.header().manifest)) {
    if (std::ranges::count(words, std::to_string(part - bundle.parts().data())) == 0) continue;
    if (part->kind == bundle::PartKind::kSystem) {
      const bool is_missing = bundle.lacks(*part);
      if (!write(is_missing ? kSystemIsMissing : kSystemFollows).ok()) return await_outcome();
      if (is_missing) continue;
    }
    ES_TRY(const auto source, bundle.read(*part));
    // The receiver compares the digest, and reports a mismatch.
    for (uint64_t sent_bytes = 0; sent_bytes < part->size_bytes;) {
      ES_TRY(const std::string_view chunk, source->next());
      sent_bytes += chunk.size();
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

Result<bool> Transfer::receive_part(const bundle::Part& part, int file,
                                    const std::string& path) const {
  if (part.kind == bundle::PartKind::kSystem) {
    ES_TRY(const std::string mark, read_some(1));
    if (mark != kSystemFollows) return false;
    // A program is small, and may be what repairs a full disk.
    ES_CHECK(check_space_for_bundle(path.substr(0, path.rfind('/')), part.size_bytes));
  }
  os::WritePacer pacer;
  for (uint64_t rest = part.size_bytes; rest > 0;) {
    ES_TRY(const std::string chunk,
           read_some(static_cast<size_t>(std::min<uint64_t>(rest, kTransferChunkBytes))));
    if (!pacer.write(file, chunk).ok()) return os::os_error("cannot write " + path);
    rest -= chunk.size();
  }
  return true;
}

Status Transfer::write_copy(const bundle::Header& header, const std::string& text,
                            const std::string& path,
                            const std::vector<const bundle::Part*>& only) const {
  const std::vector<bundle::Part>& parts = header.manifest.parts;
  const auto is_wanted = [&](size_t index) { return std::ranges::count(only, &parts[index]) > 0; };
  std::string request(kMore);
  for (size_t index = 0; index < parts.size(); ++index) {
    if (is_wanted(index)) request += " " + std::to_string(index);
  }
  ES_CHECK(os::remove_file(path));
  ES_TRY(const os::FileHandle file, os::create_file(path, text, 0600));
  ES_CHECK(write(request + "\n"));
  std::vector<size_t> received;
  for (size_t index = 0; index < parts.size(); ++index) {
    ES_TRY(const bool is_received,
           is_wanted(index) ? receive_part(parts[index], file.get(), path) : false);
    if (is_received) {
      received.push_back(index);
      continue;
    }
    const auto hole_bytes = static_cast<off_t>(parts[index].bytes_in_bundle());
    if (ftruncate(file.get(), lseek(file.get(), hole_bytes, SEEK_CUR)) != 0)
      return os::os_error("cannot write " + path);
  }
  if (fsync(file.get()) != 0) return os::os_error("cannot sync " + path);
  ES_TRY(const bundle::BundleFile copy, bundle::BundleFile::open(path));
  for (const size_t index : received) ES_CHECK(copy.verify(copy.parts()[index]));
  return {};
}

Status Transfer::receive_parts(const bundle::Header& header, const std::string& text,
                               const std::string& path,
                               const std::vector<const bundle::Part*>& only) const {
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
