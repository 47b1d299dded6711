// A store with damaged files: opening it succeeds or fails with a message, and all data that it
// returns was once written to it. The input is also a page delta, because damage alone never gets
// past the seal to that parser.

#include <algorithm>
#include <iterator>

#include "platform/linux/store/page_delta.h"
#include "tests/fuzz/input.h"
#include "tests/unit/linux_store/samples.h"

namespace {

using namespace es;

void damage(fuzz::Input& in, std::string& bytes) {
  if (bytes.empty()) return;
  const size_t at = in.below(bytes.size());
  switch (in.below(4)) {
    case 0:
      bytes.resize(at);
      break;
    case 1:
      std::fill_n(bytes.begin() + static_cast<std::ptrdiff_t>(at),
                  std::min<size_t>(512, bytes.size() - at), '\0');
      break;
    case 2:
      std::copy_n(bytes.begin(), std::min<size_t>(512, bytes.size() - at),
                  bytes.begin() + static_cast<std::ptrdiff_t>(at));
      break;
    default:
      bytes[at] = static_cast<char>(bytes[at] ^ static_cast<char>(1 << in.below(8)));
      break;
  }
}

// Damage at the end of a log may leave an earlier state.
void check(const ports::Loaded& loaded, const ports::Loaded& written) {
  ES_ASSERT(loaded.hard_state == written.hard_state && loaded.records == written.records);
  ES_ASSERT(loaded.snapshot ? loaded.snapshot == written.snapshot : loaded.lost.has_value());
  ES_ASSERT(loaded.entries.size() <= written.entries.size());
  ES_ASSERT(std::equal(loaded.entries.begin(), loaded.entries.end(), written.entries.begin()));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string page(64, '\0');
  static_cast<void>(
      store::apply_delta(wire::Reader({reinterpret_cast<const char*>(data), size}), page).ok());
  ES_ASSERT(page.size() == 64);

  static const store::Sample kSamples[] = {store::crashed_sample(), store::crashed_sample(5000)};
  fuzz::Input in(data, size);
  const store::Sample& sample = kSamples[in.below(std::size(kSamples))];
  store::PowerDisk disk(sample.files);
  for (int count = 0; count < 6 && !in.done(); ++count) {
    damage(in,
           std::next(disk.files.begin(), static_cast<int>(in.below(disk.files.size())))->second);
  }
  ports::Loaded loaded;
  if (const auto opened = store::open_on(disk, loaded); !opened.ok()) {
    ES_ASSERT(!opened.error().message.empty());
    return 0;
  }
  check(loaded, sample.content);
  ports::Loaded again;  // make_writable() has removed all damage
  ES_ASSERT(store::open_on(disk, again).value()->notices().empty() && store::same(again, loaded));
  return 0;
}
