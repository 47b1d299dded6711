#include "platform/linux/store/snapshot_file.h"

#include <algorithm>

#include "core/wire/bytes.h"

namespace es::store {

namespace {

std::string associated(const SnapshotRef& ref, uint64_t chunk, std::string_view previous_tag) {
  wire::Writer out;
  out.raw("snapshot");
  out.big_endian(ref.index);
  out.big_endian(ref.term);
  out.big_endian(ref.plain_bytes);
  out.big_endian(chunk);
  out.raw(previous_tag);
  return std::move(out).take();
}

// Bytes [offset, offset + kChunkBytes) of head followed by tail, without joining the two.
std::string slice(std::string_view head, std::string_view tail, uint64_t offset) {
  std::string chunk;
  if (offset < head.size()) chunk = head.substr(offset, kChunkBytes);
  const uint64_t from = std::max<uint64_t>(offset, head.size()) - head.size();
  if (from < tail.size()) chunk.append(tail.substr(from, kChunkBytes - chunk.size()));
  return chunk;
}

}  // namespace

std::string snapshot_name(uint64_t slot) { return "snapshot-" + std::to_string(slot); }

Result<SnapshotRef> write_snapshot(Disk& disk, uint64_t slot, const crypto::Aead& aead,
                                   const ports::StoredSnapshot& snapshot) {
  wire::Writer head;
  head.varint(snapshot.configuration.size());
  head.raw(snapshot.configuration);

  SnapshotRef ref{
      slot, snapshot.index, snapshot.term, head.bytes().size() + snapshot.data.size(), {}};
  const std::string name = snapshot_name(slot);
  ES_CHECK(disk.remove(name));
  uint64_t at = 0;
  for (uint64_t chunk = 0; chunk * kChunkBytes < ref.plain_bytes; ++chunk) {
    const std::string sealed = aead.seal(slice(head.bytes(), snapshot.data, chunk * kChunkBytes),
                                         associated(ref, chunk, ref.last_tag));
    ES_CHECK(disk.write(name, at, sealed));
    at += sealed.size();
    ref.last_tag = tag_of(sealed);
  }
  ES_CHECK(disk.sync(name));
  ES_CHECK(disk.sync_directory());
  return ref;
}

Result<ports::StoredSnapshot> read_snapshot(Disk& disk, const crypto::Aead& aead,
                                            const SnapshotRef& ref) {
  const std::string name = snapshot_name(ref.slot);
  const auto corrupt_file = [&](const char* why) { return corrupt(name + " " + why); };
  ES_TRY(const bool is_present, disk.exists(name));
  if (!is_present) return corrupt_file("is missing");

  std::string plain;
  std::string previous_tag;
  uint64_t at = 0;
  for (uint64_t chunk = 0; plain.size() < ref.plain_bytes; ++chunk) {
    const uint64_t length = std::min<uint64_t>(kChunkBytes, ref.plain_bytes - plain.size());
    ES_TRY(const std::string sealed, disk.read(name, at, length + crypto::kSealOverhead));
    auto opened = aead.open(sealed, associated(ref, chunk, previous_tag));
    if (!opened.ok()) return corrupt_file("is damaged");
    plain += *opened;
    previous_tag = tag_of(sealed);
    at += sealed.size();
  }
  if (previous_tag != ref.last_tag) return corrupt_file("is not the one that was written last");

  wire::Reader in(plain);
  ES_TRY(wire::Reader configuration, in.sub());
  return ports::StoredSnapshot{ref.index, ref.term, std::string(configuration.rest()),
                               std::string(in.rest())};
}

}  // namespace es::store
