// The file of a backup: what is written is read, and every damage is noticed.

#include "services/client/backup/backup_file.h"

#include <doctest.h>

namespace es::client::backup {
namespace {

SealedWriter writer_into(std::string& file) {
  const auto append = [&file](std::string_view bytes) {
    file += bytes;
    return Status();
  };
  return SealedWriter::open(append, "passphrase", {2, 1}).value();
}

std::string file_of_records(const std::vector<std::string>& records) {
  std::string file;
  SealedWriter writer = writer_into(file);
  for (const std::string& record : records) REQUIRE(writer.write(record).ok());
  REQUIRE(writer.finish().ok());
  return file;
}

Result<Contents> verified(std::string file, std::string_view passphrase = "passphrase") {
  layers::StringSource source(std::move(file));
  ES_TRY(auto records, SealedReader::open(source, passphrase, {4, 4}));
  return verify(BackupReader(std::move(records)));
}

TEST_CASE("the parts of a backup are read as they were written") {
  for (const size_t size_bytes :
       {size_t{0}, size_t{1}, kMaxRecordBytes - 1, kMaxRecordBytes, 3 * kMaxRecordBytes}) {
    CAPTURE(size_bytes);
    std::string data(size_bytes, 'x');
    for (size_t i = 0; i < size_bytes; i += 7) data[i] = static_cast<char>(i);
    std::string file;
    BackupWriter out(writer_into(file));
    const Part volume{PartKind::kVolume, "db", NodeId{{1, 2}}, "pi-2", WallTime{5}, {{"a", "b"}}};
    for (const Part& part : {Part(), volume}) {
      REQUIRE(out.begin_part(part).ok());
      REQUIRE(out.write(std::string_view(data).substr(0, size_bytes / 3)).ok());
      REQUIRE(out.write(std::string_view(data).substr(size_bytes / 3)).ok());
      REQUIRE(out.end_part(part == volume ? "the connection broke" : "").ok());
    }
    REQUIRE(out.finish().ok());
    const auto contents = verified(file);
    REQUIRE(contents.ok());
    CHECK((contents->state == data));
    CHECK((contents->parts == out.parts()));
    CHECK(contents->parts.back().size_bytes == size_bytes);
  }
}

TEST_CASE("a backup that is cut or changed at any byte is refused") {
  const std::string file = file_of_records({"P", "Dfirst", "Dother", "E"});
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
  const std::string file = file_of_records({"P", "Dfirst", "Dother", "E"});
  constexpr size_t kFirstData = 53 + 21;
  constexpr size_t kDataBytes = 26;
  const std::string head = file.substr(0, kFirstData);
  const std::string first = file.substr(kFirstData, kDataBytes);
  const std::string other = file.substr(kFirstData + kDataBytes, kDataBytes);
  const std::string tail = file.substr(kFirstData + 2 * kDataBytes);
  const std::string second_file = file_of_records({"P", "Dfirst", "Dother", "E"});
  const std::pair<std::string, const char*> cases[] = {
      {"", "not a backup"},
      {"edgeswarm backup 2\n" + file.substr(19), "newer format"},
      {file.substr(0, 19) + "\x1f" + file.substr(20), "header"},
      {head + other + first + tail, "damaged after byte 74"},
      {head + first + tail, "damaged after byte 100"},
      {head + second_file.substr(kFirstData), "damaged after byte 74"},
      {file + file, "after its end"},
      {file_of_records({}), "malformed"},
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
  CHECK(verified(file, "another").error().code == Errc::kUnauthorized);
}

}  // namespace
}  // namespace es::client::backup
