// The tables of the rules for a project's files, and the frozen samples of what they store.

#include <doctest.h>

#include "core/base/base64.h"
#include "core/model/merge_choices.h"
#include "core/wire/codec.h"
#include "services/client/bundles/literal_secrets.h"
#include "services/client/bundles/sealed_files.h"
#include "services/client/stack/mount_changes.h"
#include "services/client/stack/project_path.h"

namespace es::client {

TEST_CASE("which changes of a mount may leave data behind") {
  using enum DataMount::Kind;
  const DataMount named{kVolume, "a", "/d"}, other{kVolume, "b", "/d"};
  const DataMount host{kOutside, "/srv/a", "/d"}, anonymous{kAnonymous, "", "/d"};
  const DataMount scratch{kScratch, "", "/d"};
  const struct {
    const char* name;
    std::vector<DataMount> before;
    std::vector<DataMount> after;
    size_t count;
  } cases[] = {
      {"nothing", {named}, {named}, 0},
      {"read-only", {named}, {{kVolume, "a", "/d", true}}, 0},
      {"another volume", {named}, {other}, 1},
      {"to the host", {named}, {host}, 1},
      {"from the host", {host}, {named}, 1},
      {"to an anonymous volume", {named}, {anonymous}, 1},
      {"from the image's volume", {}, {named}, 1},
      {"to the image's volume", {host}, {}, 1},
      {"the image's volume, written out", {}, {anonymous}, 0},
      {"from a tmpfs", {scratch}, {named}, 0},
      {"to a tmpfs", {anonymous}, {scratch}, 0},
      {"another host directory", {host}, {{kOutside, "/mnt/a", "/d"}}, 1},
      {"a file of the system", {{kOutside, "/etc/app.conf", "/d"}}, {named}, 0},
      {"a directory that was only read", {{kOutside, "/srv/a", "/d", true}}, {named}, 0},
      {"another path, where the image may have had a volume", {named}, {{kVolume, "a", "/e"}}, 1},
  };
  for (const auto& one : cases) {
    CAPTURE(std::string(one.name));
    CHECK(find_mount_changes(one.before, one.after).size() == one.count);
  }
}

TEST_CASE("a log is no data file, unless a database numbers it") {
  layers::ListedFile binary;
  binary.is_data = true;
  for (const char* path :
       {"/access.log", "/a/error.log.1", "/access.log.2.gz", "/app.log-20270101"})
    CHECK(!layers::counts_as_data(path, binary));
  for (const char* path : {"/000003.log", "/aria_log.00000001", "/catalog", "/LOG"})
    CHECK(layers::counts_as_data(path, binary));
}

TEST_CASE("which variables have a secret") {
  for (const char* name : {"DB_PASSWORD", "PGPASSWORD", "api.token", "SECRET_KEY", "MQTT_PASS"})
    CHECK(bundles::is_literal_secret(name, "tulip"));
  for (const char* name : {"DB_PASSWORD_FILE", "MAX_TOKENS", "BYPASS", "USER"})
    CHECK(!bundles::is_literal_secret(name, "tulip"));
  for (const char* value : {"", "/run/secrets/a", "./a", "true", "No"})
    CHECK(!bundles::is_literal_secret("DB_PASSWORD", value));
}

TEST_CASE("the stored choices and the stored list of files keep their bytes") {
  using namespace std::string_literals;
  const MergeChoices choices{7, {"/a"}, {"/b"}, true};
  const std::string bytes = "\x08\x07\x12\x02/a\x1a\x02/b\x20\x01";
  CHECK(wire::encode(choices) == bytes);
  CHECK(wire::decode<MergeChoices>(bytes).value() == choices);

  const std::string text =
      "0,1,5,0 420 1 9 ab /a\0"
      "0d,0,5,1 420 1 9 ab /b\0"
      "0l,0,5,0 420 1 9 ab /c\0"s;
  const layers::FileList files = layers::parse_file_list(text).value();
  CHECK(files.at("/a").standing == layers::Standing::kUnknown);
  CHECK(files.at("/b").standing == layers::Standing::kDelivered);
  CHECK(files.at("/c").standing == layers::Standing::kLeftOver);
  CHECK(layers::print_file_list(files) == text);
}

// OpenSSL has made this record.
TEST_CASE("the sealed files of a bundle open with their key, and with no other") {
  const std::string record =
      from_base64("bm5ubm5ubm5ubm5u+pdbcqS7x3y9zv+MQpBG8du5/h0wOx+tGQ==").value_or("");
  const auto opened = [&](char key) {
    layers::StringSource part(record);
    return layers::read_all(*bundles::open_sealed_files(part, std::string(32, key)).value(), 100);
  };
  CHECK(opened('k').value() == "the files");
  CHECK(opened('x').error().code == Errc::kCorrupt);
}

}  // namespace es::client
