// The file format of bundles. tests/e2e applies them.

#include <fcntl.h>

#include "doctest/doctest.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/packing.h"
#include "services/shared/bundle/bundle_file.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::client::bundles {
namespace {

struct SmallBundle {
  SmallBundle() {
    std::vector<Content> contents;
    for (const std::string bytes : {"first", "", "third"})
      contents.push_back(
          {{PartKind::kStack, "s", bytes.size(), layers::digest_of(bytes), {}, {}}, {}, bytes});
    REQUIRE(write_bundle(path, {"field", 7, {}}, contents, key).ok());
    whole = os::read_small_file(path).value();
  }

  void replace(std::string_view bytes) const {
    REQUIRE(os::write_all(os::open_file(path, O_WRONLY | O_TRUNC)->get(), bytes));
  }

  Status accept(std::string_view bytes) const {
    replace(bytes);
    const Trust trust{{signer_of(key)}};
    ES_TRY(const BundleFile file, BundleFile::open(path, &trust));
    return file.verify();
  }

  const layers::TempDir directory;
  const std::string path = directory.path() + "/a.bundle";
  const crypto::PrivateKey key = crypto::PrivateKey::generate();
  std::string whole;
};

TEST_CASE("a bundle with any byte changed, missing or added is refused") {
  const SmallBundle bundle;
  REQUIRE(bundle.accept(bundle.whole).ok());
  for (size_t at = 0; at < bundle.whole.size(); ++at) {
    CAPTURE(at);
    std::string changed = bundle.whole;
    changed[at] = static_cast<char>(changed[at] ^ 1 << at % 8);
    CHECK_FALSE(bundle.accept(changed).ok());
    if (at % 16 == 0 || at + 16 > changed.size())
      CHECK_FALSE(bundle.accept(bundle.whole.substr(0, at)).ok());
  }
  CHECK_FALSE(bundle.accept(bundle.whole + "x").ok());
}

TEST_CASE("a correct signature of another key is not enough") {
  const SmallBundle ours;
  CHECK(ours.accept(SmallBundle().whole).error().code == Errc::kUnauthorized);
}

TEST_CASE("a part that changes after the bundle was verified ends with an error") {
  const SmallBundle bundle;
  const BundleFile file = BundleFile::open(bundle.path).value();
  REQUIRE(file.verify().ok());
  CHECK(layers::read_all(*file.read(file.parts()[2]).value(), 100).value() == "third");
  bundle.replace(bundle.whole.substr(0, bundle.whole.size() - 1) + "D");
  CHECK(layers::read_all(*file.read(file.parts()[2]).value(), 100).error().code == Errc::kCorrupt);
}

TEST_CASE("the name of a bundle cannot leave its directory") {
  const std::string header = serialize_header({"../x", 1, {}}, crypto::PrivateKey::generate());
  CHECK(parse_header(header).error().message.starts_with("has an invalid manifest: the name"));
}

}  // namespace
}  // namespace es::client::bundles
