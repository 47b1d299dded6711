// The files of backups. Random bytes never pass their authentication, so the input is also sealed: as
// records, and as what a node sends for a full and a differential file.

#include "core/wire/codec.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "services/client/backup/image_writer.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/snapshot_writer.h"
#include "tests/fuzz/input.h"
#include "tests/unit/cli/memory_backup.h"

namespace {

using namespace es::client::backup;
using es::fuzz::Input;
using es::mirrors::Record;

// Whatever has been verified can be read.
void read_parts(BackupReader& file) {
  for (const ListedPart& listed : file.parts()) {
    ES_ASSERT(es::layers::skip_all(*file.open(listed)).ok());
    if (!listed.end.error.empty()) continue;
    for (const SavedVolume& volume : listed.part.volumes)
      ES_ASSERT(es::mirrors::check_volume_archive(*open_volume(file, listed, volume).value()).ok());
  }
}

std::string draw_snapshot(Input& input) {
  constexpr const char* kPaths[] = {"db", "", "a", "a/b", "a.b", "a/b/c"};
  std::string bytes;
  for (size_t count = input.below(16); count > 0; --count) {
    Record record{static_cast<uint32_t>(input.below(Record::kSnapshotIndex + 1)),
                  kPaths[input.below(6)],
                  kPaths[input.below(6)],
                  es::mirrors::kFileTypes[input.below(7)],
                  input.number(),
                  input.number(),
                  input.text(40)};
    if (record.kind == Record::kWrite && input.byte() < 200) record.length = record.data.size();
    bytes += record.kind == 0 ? record.data : frame(record);
  }
  return bytes;
}

// The drawn records lie between those of a valid snapshot of one file, so that most are reached.
std::string snapshot_around(const std::string& drawn, bool is_full) {
  const auto framed = [](std::initializer_list<Record> records) {
    std::string bytes;
    for (const Record& record : records) bytes += frame(record);
    return bytes;
  };
  const Record select{Record::kSnapshotVolume, "db"};
  if (!is_full) return frame(select) + drawn + framed({{Record::kCommit}});
  return framed({select,
                 {Record::kCreate, "db", "", S_IFREG},
                 {Record::kResize, "db", "", 0, 0, 150},
                 {Record::kWrite, "db", "", 0, 10, 100, std::string(100, 'x')}}) +
         drawn +
         framed({{Record::kCommit},
                 {Record::kSnapshotIndex, "db", "", 0, 0, 0, std::string(32, 'k')},
                 {Record::kIndexEntry, "", "", S_IFDIR},
                 {Record::kIndexEntry, "db", "", S_IFREG, 0, 150},
                 {Record::kDone}});
}

// No node can make the file itself unreadable.
SharedBackup from_nodes(Input& input, const SharedBackup& base) {
  std::string file;
  BackupWriter out = begin_backup(file, base);
  const std::vector<ListedPart> base_parts = base ? base->parts() : std::vector<ListedPart>();
  ImageWriter images(out, base_parts);
  ES_ASSERT(out.begin_part({PartKind::kImages}).ok() && images.write(input.text(1'100)).ok());
  ES_ASSERT(out.end_part({.ranges = images.finish().value_or({})}).ok());
  const Part part{.kind = PartKind::kVolumes,
                  .volumes = {{"db", {}, false, base ? 2u : 0u}, {"a"}}};
  SnapshotWriter snapshot(out, part);
  snapshot.write(snapshot_around(draw_snapshot(input), !base));
  ES_ASSERT(snapshot.finish({}, {}).ok() && out.finish().ok());
  SharedBackup reader = verified(file, base).value();
  read_parts(*reader);
  return reader;
}

void from_records(Input& input, const SharedBackup& base) {
  const uint64_t position = input.number();
  std::string file;
  SealedWriter writer = writer_into(file);
  while (!input.done()) {
    std::string record = input.text(200);
    if (record == "B")
      record = kBeginRecord + es::wire::encode(Part{.base = BaseName{"full", base->header()}});
    if (!record.empty()) ES_ASSERT(writer.write(record).ok());
  }
  ES_ASSERT(writer.finish().ok());
  const bool is_listed = opened(file).value()->list(file.size()).ok();
  if (const auto reader = verified(file, base); reader.ok()) {
    ES_ASSERT(is_listed == ((*reader)->base() == nullptr));
    ES_ASSERT((*reader)->parts().front().part.kind == PartKind::kState);
    ES_ASSERT((*reader)->parts().front().end.size_bytes == (*reader)->state().size());
    read_parts(**reader);
  }
  const auto at = static_cast<size_t>(position % file.size());
  ES_ASSERT(!verified(file.substr(0, at), base).ok());
  ES_ASSERT(!verified(file + file[at], base).ok());
  file[at] ^= 1;
  ES_ASSERT(!verified(file, base).ok());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  Input input(data, size);
  ES_ASSERT(!verified(std::string(input.view())).ok());
  const SharedBackup base = from_nodes(input, nullptr);
  from_nodes(input, base);
  from_records(input, base);
  return 0;
}
