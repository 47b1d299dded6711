#include "platform/linux/mirrors/index_transfer.h"

#include <bit>
#include <cstring>

namespace es::mirrors {

static_assert(std::endian::native == std::endian::little && sizeof(Block) == 20);

Status send_entries(const Entries& entries, const RecordSink& send) {
  for (const auto& [path, entry] : entries) {
    ES_CHECK(send({.kind = Record::kIndexEntry,
                   .path = path,
                   .target = entry.target,
                   .type = entry.type,
                   .length = entry.size,
                   .data = {entry.attributes.begin(), entry.attributes.end()},
                   .attributes = {.modified_at = entry.modified_at}}));
    const std::string_view blocks(reinterpret_cast<const char*>(entry.content->blocks.data()),
                                  entry.content->blocks.size() * sizeof(Block));
    constexpr size_t kPartBytes = 4096 * sizeof(Block);
    for (size_t at = 0; at < blocks.size(); at += kPartBytes) {
      ES_CHECK(
          send({.kind = Record::kIndexBlocks, .data = std::string(blocks.substr(at, kPartBytes))}));
    }
  }
  return send({.kind = Record::kDone});
}

Result<Entries> receive_entries(const std::function<Result<Record>()>& receive) {
  Entries entries;
  IndexBudget budget;
  Entry* last = nullptr;
  std::shared_ptr<Content> content;  // of `last`
  for (;;) {
    ES_TRY(const Record record, receive());
    if (record.kind == Record::kDone) return entries;
    if (record.kind == Record::kIndexEntry && record.data.size() == sizeof(crypto::KeyedHash) &&
        is_clean_path(record.path)) {
      last = &entries[record.path];
      last->content = content = std::make_shared<Content>();
      last->type = record.type;
      last->target = record.target;
      last->modified_at = record.attributes.modified_at;
      last->size = record.length;
      std::memcpy(last->attributes.data(), record.data.data(), record.data.size());
      ES_CHECK(budget.take(IndexBudget::bytes_of(record.path, *last)));
    } else if (record.kind == Record::kIndexBlocks && last != nullptr && !record.data.empty() &&
               record.data.size() % sizeof(Block) == 0) {
      ES_CHECK(budget.take(record.data.size()));
      const size_t before = content->blocks.size();
      content->blocks.resize(before + record.data.size() / sizeof(Block));
      std::memcpy(static_cast<void*>(&content->blocks[before]), record.data.data(),
                  record.data.size());
    } else {
      return corrupt("the other node has sent a malformed reply");
    }
  }
}

}  // namespace es::mirrors
