// The blocks of a bundle's images. Anybody can sign a bundle, so their digests are not compared.
// The input has the content of each block, in the order in which they are read.

#include "platform/linux/layers/block_archive.h"

#include <map>

#include "tests/fuzz/input.h"

namespace es::layers {
namespace {

class FuzzedBlocks final : public BlockSource {
 public:
  explicit FuzzedBlocks(fuzz::Input input) : input_(input) {}

  Status fetch(std::vector<Block> /*blocks*/) override { return {}; }
  // A block has a plain start and a compressed rest.
  Result<std::string> read(const Block& block) override {
    if (++read_count_ > 64) return over_limit("too many blocks");
    const auto [known, is_new] = blocks_.try_emplace(block.offset);
    if (!is_new) return known->second;
    known->second = input_.text(1023);
    if (const std::string rest = input_.text(1023); !rest.empty())
      known->second += zstd_compress(rest);
    return known->second;
  }

 private:
  fuzz::Input input_;
  std::map<uint64_t, std::string> blocks_;
  int read_count_ = 0;
};

}  // namespace
}  // namespace es::layers

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es::layers;
  const auto archive =
      BlockArchive::open(std::make_unique<FuzzedBlocks>(es::fuzz::Input(data, size)), {});
  DeltaBase base;
  base.add_layer("", std::string(kChunkHashBytes, '\0'));
  if (archive.ok() && archive->fetch(base).ok()) (void)skip_all(*archive->delta(base));
  return 0;
}
