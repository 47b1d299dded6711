// The archive that `cp` gets from a task. Whatever it holds, nothing appears beside the target.

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "platform/linux/layers/tree_extractor.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"
#include "tests/unit/linux_layers/tar_builder.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es;
  using namespace es::layers;
  fuzz::Input input(data, size);
  const uint8_t options = input.byte();
  const fuzz::ScratchDirectory scratch;
  const std::string& outside = scratch.path();
  ES_ASSERT(std::filesystem::create_directory(outside + "/root"));
  // Changes to an archive rarely keep its checksums, so the input can also describe the entries.
  std::string tar;
  if ((options & 1) != 0) {
    tar = input.rest();
  } else {
    TarBuilder builder;
    for (int i = 0; i < 16 && !input.done(); ++i)
      builder.add({.name = input.text(24),
                   .type = static_cast<char>('0' + input.below(7)),
                   .target = input.text(24)});
    tar = builder.finish();
  }
  TextSource archive(tar, 700);
  const os::FileHandle root(open((outside + "/root").c_str(), O_DIRECTORY | O_CLOEXEC));
  const Status extracted = extract_tree(
      archive, root.get(), "/", (options & 2) != 0 ? os::Links::kFollowed : os::Links::kRefused);
  ES_ASSERT(extracted.ok() || !extracted.error().message.empty());
  ES_ASSERT(std::distance(std::filesystem::directory_iterator(outside), {}) == 1);
  return 0;
}
