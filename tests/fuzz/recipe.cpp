// The recipe of a layer on a card that has damaged it. Each record has a checksum, so the input is also
// written as valid records.

#include "platform/linux/layers/recipe.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/base/big_endian.h"
#include "platform/linux/os/file.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"

namespace {

using namespace es;
using namespace es::layers;

void write_recipe(fuzz::Input& input, const os::FileHandle& file) {
  if (input.byte() % 4 == 0) return ES_ASSERT(os::write_all(file.get(), input.view()));
  const LayerLimits limits;
  RecipeWriter writer(file.get(), limits);
  ES_ASSERT(writer.add_record(input.text(255)).ok());
  std::string position;
  append_big_endian(static_cast<uint64_t>(lseek(file.get(), 0, SEEK_CUR)), 8, position);
  ES_ASSERT(writer.add_record(input.view()).ok() && os::write_all(file.get(), position));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const fuzz::ScratchDirectory directory;
  const std::string path = directory.path() + "/recipe";
  unlink(path.c_str());
  fuzz::Input input(data, size);
  write_recipe(input, os::create_file(path, "", 0600).value());
  auto recipe = Recipe::open(path);
  if (!recipe.ok()) return 0;
  ES_ASSERT(recipe->summary().packs.contains(recipe->summary().pack));
  uint32_t count = 0;
  (void)recipe->for_each_extent([&](uint32_t number, const Extent&) {
    ES_ASSERT(number == count++);
    return Status();
  });
  (void)recipe->extent(count);
  uint64_t position = 0;
  while (recipe->read_record(position).ok()) continue;
  return 0;
}
