#include "platform/linux/layers/file_list.h"

#include <array>

#include <algorithm>
#include "core/base/text.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/file.h"

namespace es::layers {

namespace {

Error too_many_files() {
  return over_limit("it has more than " + std::to_string(kMaxListedFiles) + " files");
}

// The text files of PostgreSQL, MySQL, Redis, LevelDB, RocksDB, MongoDB and Prometheus.
constexpr std::string_view kDatabaseFiles =
    "PG_VERSION postmaster.* postgresql.auto.conf backup_label* current_logfiles *.history "
    "auto.cnf "
    "db.opt ib_buffer_pool *.index *.aof *.aof.manifest nodes.conf CURRENT LOG LOG.old* IDENTITY "
    "OPTIONS-* "
    "WiredTiger* mongod.lock meta.json *.pid *.db *-wal *-shm *-journal";
// These are no data even if they are binary or empty.
constexpr std::string_view kProgramFiles =
    "*.png *.jpg *.jpeg *.gif *.webp *.avif *.ico *.pdf *.mp[34] *.wav *.ogg *.webm *.woff* "
    "*.[ot]tf "
    "*.jar *.class *.dll *.wasm *.mo *.py *.pyc *.conf *.yaml *.yml *.txt .*keep .DS_Store";

}  // namespace

bool is_data_file(std::string_view path, std::string_view head) {
  const std::string name(path.substr(path.rfind('/') + 1));
  if (os::matches_any(kDatabaseFiles, name) || path.find(".git/") != path.npos) return true;
  const bool is_binary = std::ranges::any_of(head, [](unsigned char c) { return c < '\a'; });
  return (head.empty() || is_binary) && !head.starts_with("\177ELF") &&
         !os::matches_any(kProgramFiles, name);
}

// LevelDB, RocksDB and Kafka keep their data in files such as 000003.log.
bool counts_as_data(std::string_view path, const ListedFile& file) {
  if (!file.is_data) return false;
  const std::string name(path.substr(path.rfind('/') + 1));
  return !os::matches_any("*.log *.log[.-][0-9]* *.log.gz *.log.old", name) ||
         name.find_first_not_of("0123456789") == name.find('.');
}

Result<std::string> content_digest(ByteSource& content) {
  HashedSource hashed(content);
  ES_CHECK(skip_all(hashed));
  return hashed.digest().substr(sizeof "sha256", 32);
}

Result<FileList> list_files(SortedWalk walk) {
  for (FileList files;;) {
    ES_TRY(const std::optional<TarEntry> entry, walk.next());
    if (!entry) return files;
    if (entry->path.empty() && entry->kind == TarEntry::Kind::kDirectory) continue;
    if (files.size() == kMaxListedFiles) return too_many_files();
    std::unique_ptr<ByteSource> content = std::make_unique<StringSource>(entry->target);
    bool is_data = false;
    if (entry->kind == TarEntry::Kind::kFile) {
      ES_TRY(content, walk.open(*entry));
      ES_TRY(const std::string_view head, content->next());
      is_data = is_data_file(entry->path, head.substr(0, kDataHeadBytes));
      ES_TRY(content, walk.open(*entry));
    }
    ES_TRY(std::string digest, content_digest(*content));
    // The modes of links differ between systems, and mean nothing.
    files[entry->path.empty() ? kSingleFilePath : entry->path] = {
        entry->kind, entry->kind == TarEntry::Kind::kSymlink ? 0 : entry->mode,
        entry->size, std::move(digest),
        0,           is_data};
  }
}

std::string print_file_list(const FileList& files) {
  std::string text;
  for (const auto& [path, file] : files) {
    text += std::to_string(static_cast<int>(file.kind));
    if (file.standing != Standing::kUnknown)
      text += file.standing == Standing::kDelivered ? 'd' : 'l';
    text += (file.is_data ? ",1," : ",0,") + std::to_string(file.serial) +
            (file.is_left_out ? ",1 " : ",0 ");
    for (const int64_t number :
         {int64_t{file.mode}, static_cast<int64_t>(file.size_bytes), file.modified_ns})
      text.append(std::to_string(number)).push_back(' ');
    text.append(file.digest).append(" ").append(path).push_back('\0');
  }
  return text;
}

Result<FileList> parse_file_list(std::string_view text) {
  FileList files;
  while (!text.empty()) {
    std::string_view rest;
    std::tie(rest, text) = cut_at(text, '\0');
    if (rest.empty()) continue;
    std::array<std::string_view, 5> words;
    for (std::string_view& word : words) std::tie(word, rest) = cut_at(rest, ' ');
    const auto kind = static_cast<TarEntry::Kind>(leading_number<uint8_t>(words[0]));
    const auto size_bytes = leading_number<uint64_t>(words[2]);
    if (kind > TarEntry::Kind::kSymlink || size_bytes > INT64_MAX || rest.size() < 2 ||
        "/" + RootedDir::clean(rest).value_or("") != rest)
      return invalid("the list of files is damaged");
    if (files.size() == kMaxListedFiles) return too_many_files();
    const auto [is_data, more] = cut_at(cut_at(words[0], ',').second, ',');
    const auto [serial, is_left_out] = cut_at(more, ',');
    files[std::string(rest)] = {kind,
                                leading_number<uint32_t>(words[1]),
                                size_bytes,
                                std::string(words[4]),
                                leading_number<int64_t>(words[3]),
                                is_data == "1",
                                leading_number<uint64_t>(serial),
                                is_left_out == "1",
                                words[0].contains('d')   ? Standing::kDelivered
                                : words[0].contains('l') ? Standing::kLeftOver
                                                         : Standing::kUnknown};
  }
  return files;
}

}  // namespace es::layers
