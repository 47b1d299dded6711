#pragma once
// FileList: what a file or directory of a stack contains, without the content itself. Two lists show
// which files a user has edited (docs/internals/design/releases.md#project-files).

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "platform/linux/layers/packed_tree.h"

namespace es::layers {

// Bounds the memory of a node, which holds two lists during a merge: about 200 bytes for each entry.
constexpr size_t kMaxListedFiles = 100'000;
constexpr size_t kMaxFileListBytes = 32 << 20;
// A tree that is only one file is listed as a directory with this file.
constexpr const char* kSingleFilePath = "/bound-file";

// In a node's list: whether the project had the file at the last merge. Then a kept release has it, too.
enum class Standing : uint8_t { kUnknown, kDelivered, kLeftOver };

struct ListedFile {
  TarEntry::Kind kind = TarEntry::Kind::kFile;
  uint32_t mode = 0;
  uint64_t size_bytes = 0;
  std::string digest;        // see content_digest(); of a link, that of its target
  int64_t modified_ns = 0;   // of a node's copy; 0: unknown
  bool is_data = false;      // see is_data_file()
  uint64_t serial = 0;       // in a node's list: of the earliest deploy that had the file
  bool is_left_out = false;  // in a node's list: the volume has not got this version
  Standing standing = Standing::kUnknown;
};
using FileList = std::map<std::string, ListedFile>;  // by paths such as "/a/b"

// is_data_file() looks at this much of a file.
constexpr size_t kDataHeadBytes = 8'192;

// Returns true if the file may be part of a database, because it is no text, program or media file.
// `head` is the beginning of its content.
bool is_data_file(std::string_view path, std::string_view head);

// Returns true if the merge treats the file as a part of a database. A log is none, although the list
// marks an empty or a compressed one: the list names the image of a large directory, so it must not change.
bool counts_as_data(std::string_view path, const ListedFile& file);

// Returns the first 128 bits of SHA-256 in hexadecimal. Errors: those of `content`.
Result<std::string> content_digest(ByteSource& content);

// Reads all files. The top directory is not in the list. Errors: kLimit above kMaxListedFiles; those
// of the walk.
Result<FileList> list_files(SortedWalk walk);

// Each entry is "KIND,DATA,SERIAL,LEFT_OUT MODE SIZE MODIFIED DIGEST PATH" and a zero byte. KIND
// ends with "d" for Standing::kDelivered, and with "l" for Standing::kLeftOver.
std::string print_file_list(const FileList& files);
// Errors: kInvalid, kLimit.
Result<FileList> parse_file_list(std::string_view text);

}  // namespace es::layers
