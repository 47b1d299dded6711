// The file of a backup. Random bytes never pass its authentication, so the input is also sealed as
// records, and then says where to damage the result.

#include "services/client/backup/backup_file.h"
#include "tests/fuzz/input.h"

namespace {

namespace backup = es::client::backup;

constexpr es::crypto::ScryptCost kCheapest{1, 1};

es::Result<backup::Contents> verified(std::string bytes) {
  es::layers::StringSource source(std::move(bytes));
  ES_TRY(auto records, backup::SealedReader::open(source, "key", kCheapest));
  return backup::verify(backup::BackupReader(std::move(records)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  ES_ASSERT(!verified(std::string(input.view())).ok());

  const uint64_t position = input.number();
  std::string file;
  const auto append = [&file](std::string_view bytes) {
    file += bytes;
    return es::Status();
  };
  auto writer = backup::SealedWriter::open(append, "key", kCheapest).value();
  while (!input.view().empty()) {
    if (const std::string record = input.text(200); !record.empty())
      ES_ASSERT(writer.write(record).ok());
  }
  ES_ASSERT(writer.finish().ok());
  if (const auto contents = verified(file); contents.ok()) {
    ES_ASSERT(contents->parts.front().part.kind == backup::PartKind::kState);
    ES_ASSERT(contents->parts.front().size_bytes == contents->state.size());
  }

  const auto at = static_cast<size_t>(position % file.size());
  ES_ASSERT(!verified(file.substr(0, at)).ok());
  ES_ASSERT(!verified(file + file[at]).ok());
  file[at] ^= 1;
  ES_ASSERT(!verified(file).ok());
  return 0;
}
