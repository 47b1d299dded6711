// The file of a backup: what is written is read, and every damage is noticed.

#include <doctest.h>

#include "core/wire/codec.h"
#include "services/client/backup/image_writer.h"
#include "tests/unit/cli/memory_backup.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace es::client::backup {
namespace {

// A record "E" gets the size and the offsets of its part.
std::string file_of_records(const std::vector<std::string>& records) {
  std::string file;
  SealedWriter writer = writer_into(file);
  PartEnd end;
  for (std::string record : records) {
    if (record[0] == 'P') end.begin_offset = writer.offset();
    if (record[0] == 'D') end.size_bytes += record.size() - 1;
    if (record == "E")
      record += wire::encode(std::exchange(end, {.previous_end_offset = writer.offset()}));
    REQUIRE(writer.write(record).ok());
  }
  REQUIRE(writer.finish().ok());
  return file;
}

std::string two_small_parts() {
  return file_of_records({"P", "Dfirst", "E", "P\x08\x01", "Dother", "E"});
}

TEST_CASE("the parts of a backup are read as they were written") {
  for (const size_t size_bytes :
       {size_t{0}, size_t{1}, kMaxRecordBytes - 1, kMaxRecordBytes, 3 * kMaxRecordBytes}) {
    CAPTURE(size_bytes);
    std::string data(size_bytes, 'x');
    for (size_t i = 0; i < size_bytes; i += 7) data[i] = static_cast<char>(i);
    std::string file;
    BackupWriter out(writer_into(file));
    const Part volume{PartKind::kVolumes,    "db", NodeId{{1, 2}}, "pi-2", WallTime{5},
                      {{"db", {{"a", "b"}}}}};
    for (const Part& part : {Part(), volume}) {
      REQUIRE(out.begin_part(part).ok());
      REQUIRE(out.write(std::string_view(data).substr(0, size_bytes / 3)).ok());
      REQUIRE(out.write(std::string_view(data).substr(size_bytes / 3)).ok());
      REQUIRE(out.end_part({part == volume ? "the connection broke" : ""}).ok());
    }
    REQUIRE(out.finish().ok());
    const SharedBackup whole = verified(file).value();
    CHECK((whole->state() == data));
    CHECK((whole->parts() == out.parts()));
    CHECK(whole->parts().back().end.size_bytes == size_bytes);

    const SharedBackup listed = opened(file).value();
    REQUIRE(listed->list(file.size()).ok());
    CHECK((listed->parts() == out.parts()));
    const auto middle = listed->open(listed->parts().back(), {size_bytes / 2, size_bytes / 3});
    CHECK((layers::read_all(*middle, size_bytes).value() ==
           data.substr(size_bytes / 2, size_bytes / 3)));
  }
}

TEST_CASE("a backup that is cut or changed at any byte is refused") {
  const std::string file = two_small_parts();
  REQUIRE(verified(file).ok());
  for (size_t at = 0; at < file.size(); ++at) {
    CAPTURE(at);
    const auto cut = verified(file.substr(0, at));
    REQUIRE_FALSE(cut.ok());
    if (at > 16) CHECK(cut.error().message.find("truncated") != std::string::npos);
    std::string changed = file;
    changed[at] ^= 1;
    CHECK_FALSE(verified(changed).ok());
  }
}

TEST_CASE("the error of a bad backup names the fault") {
  const std::string file = two_small_parts();
  constexpr size_t kFirstData = 53 + 21;
  constexpr size_t kDataBytes = 26;
  const std::string head = file.substr(0, kFirstData);
  const std::string first = file.substr(kFirstData, kDataBytes);
  constexpr size_t kEndBytes = 25;
  const std::string other = file.substr(kFirstData + kDataBytes, kEndBytes);
  const std::string tail = file.substr(kFirstData + kDataBytes + kEndBytes);
  const std::string second_file = two_small_parts();
  const std::pair<std::string, const char*> cases[] = {
      {"", "not a backup"},
      {"edgeswarm backup 1\n" + file.substr(19), "before the first release"},
      {"edgeswarm backup 3\n" + file.substr(19), "newer format"},
      {file.substr(0, 19) + "\x1f" + file.substr(20), "header"},
      {head + other + first + tail, "damaged after byte 74"},
      {head + first + tail, "damaged after byte 100"},
      {head + second_file.substr(kFirstData), "damaged after byte 74"},
      {file + file, "after its end"},
      {file_of_records({}), "malformed"},
      {file_of_records({"P", "Dshort", "Dmore", "E"}), "malformed"},
      {file_of_records({"P", "E", "P\x08\x01", "R", "E"}), "malformed"},
      {file_of_records({"Ddata"}), "malformed"},
      {file_of_records({"P", "Dstate"}), "malformed"},
      {file_of_records({"P", "E", "P", "E"}), "malformed"},
      {file_of_records({"P\x08\x02", "E"}), "malformed"},
      {file_of_records({"P", "E", "P\x08\x09", "E"}), "unknown part"}};
  for (const auto& [bad, fault] : cases) {
    const auto contents = verified(bad);
    REQUIRE_FALSE(contents.ok());
    CHECK_MESSAGE(contents.error().message.find(fault) != std::string::npos,
                  contents.error().message);
  }
  CHECK(opened(file, "another").value()->verify(nullptr).error().code == Errc::kUnauthorized);
}

TEST_CASE("a differential file refuses another base") {
  std::string file;
  const SharedBackup base = verified(two_small_parts()).value();
  REQUIRE(begin_backup(file, base).finish().ok());
  CHECK(verified(file, base).ok());
  const std::string error = verified(file, verified(two_small_parts()).value()).error().message;
  CHECK_MESSAGE(error.find("full.backup, but the file of that name is another") != error.npos,
                error);
  CHECK_FALSE(opened(file).value()->list(file.size()).ok());
}

TEST_CASE("a differential file has only the layers that its base lacks") {
  const std::string system(300'001, 's');
  const auto archive_with = [&](const std::string& program, const std::string& sent_system) {
    const auto path_of = [](const std::string& blob) {
      return "blobs/sha256/" + layers::digest_of(blob).substr(7);
    };
    return layers::TarBuilder()
        .file(path_of(program), program)
        .file(path_of(system), sent_system)
        .file("index.json", "{}")
        .finish();
  };
  const auto save = [](const std::string& archive,
                       const SharedBackup& base) -> Result<std::string> {
    std::string file;
    BackupWriter out = begin_backup(file, base);
    const std::vector<ListedPart> base_parts = base ? base->parts() : std::vector<ListedPart>();
    ImageWriter images(out, base_parts);
    ES_CHECK(out.begin_part({PartKind::kImages}));
    for (size_t at = 0; at < archive.size(); at += 333)
      ES_CHECK(images.write(archive.substr(at, 333)));
    ES_TRY(const Ranges blobs, images.finish());
    ES_CHECK(out.end_part({.ranges = blobs}));
    ES_CHECK(out.finish());
    return file;
  };
  const SharedBackup base = verified(save(archive_with("first", system), nullptr).value()).value();
  const std::string archive = archive_with("second", system);
  const std::string file = save(archive, base).value();
  CHECK(file.size() < 20'000);
  const SharedBackup difference = verified(file, base).value();
  CHECK((layers::read_all(*difference->open(difference->parts()[1]), 1 << 20).value() == archive));
  CHECK_FALSE(save(archive_with("first", "another system"), nullptr).ok());
  CHECK_FALSE(save(archive_with("first", "another system"), base).ok());
}

}  // namespace
}  // namespace es::client::backup
