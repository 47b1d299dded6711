// Image archives: for any bytes, loading ends with images or an error message, leaves no files
// outside its directory, and creates no device files that give a user more than /dev does.

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "platform/linux/layers/archive_reader.h"
#include "services/shared/images/archive_plan.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"

namespace {

using namespace es;
namespace fs = std::filesystem;

class ChunkedSource final : public layers::ByteSource {
 public:
  ChunkedSource(std::string_view bytes, size_t chunk_bytes)
      : rest_(bytes), chunk_bytes_(chunk_bytes) {}
  Result<std::string_view> next() override {
    const std::string_view now = rest_.substr(0, chunk_bytes_);
    rest_.remove_prefix(now.size());
    return now;
  }

 private:
  std::string_view rest_;
  size_t chunk_bytes_;
};

void check_devices(const std::string& directory) {
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    struct stat info{};
    ES_ASSERT(lstat(entry.path().c_str(), &info) == 0);
    if (!S_ISBLK(info.st_mode) && !S_ISCHR(info.st_mode)) continue;
    if (info.st_uid == 0 && (info.st_mode & 077) == 0) continue;
    const dev_t harmless[] = {makedev(1, 3), makedev(1, 5), makedev(1, 7),
                              makedev(1, 8), makedev(1, 9), makedev(5, 0)};
    ES_ASSERT(S_ISCHR(info.st_mode) && std::ranges::count(harmless, info.st_rdev) == 1);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const fuzz::ScratchDirectory scratch;
  static const auto store = layers::LayerStore::open(scratch.path() + "/inside").value();
  fuzz::Input input(data, size);
  const size_t chunk_bytes = 1 + input.below(1'000);
  const std::string bytes = input.rest();
  layers::ArchiveLimits limits;
  limits.layer = {1 << 20, 200, 0};
  limits.max_files = 64;
  ChunkedSource source(bytes, chunk_bytes);
  if (const auto contents = layers::read_archive(source, store, limits); contents.ok()) {
    const auto planned = images::plan_images(*contents, Platform{"arm64", "linux", "v8"});
    ES_ASSERT(planned.ok() || !planned.error().message.empty());
    check_devices(scratch.path());
  } else {
    ES_ASSERT(!contents.error().message.empty());
  }
  ES_ASSERT(fs::is_empty(scratch.path() + "/inside/temporary") && fs::is_empty(store.packs_dir()));
  ES_ASSERT(std::distance(fs::directory_iterator(scratch.path()), {}) == 1);
  return 0;
}
