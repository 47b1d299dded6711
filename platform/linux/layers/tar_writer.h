#pragma once
// TarWriter: makes a tar archive in the format of GNU tar, while it is read.

#include <memory>
#include <optional>
#include <string>

#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

class TarWriter : public ByteSource {
 public:
  // Errors: kCorrupt if a content does not have the size of its entry; those of next_member().
  Result<std::string_view> next() final;

 protected:
  struct Member {
    TarEntry entry;                       // without extended attributes
    std::unique_ptr<ByteSource> content;  // only for files
    // The records of an extended header. With any, the member has the format of POSIX instead.
    std::map<std::string, std::string> pax = {};
  };
  // Returns a regular file with the mode 0644.
  static Member text_member(std::string path, std::string text);
  // Returns nothing at the end.
  virtual Result<std::optional<Member>> next_member() = 0;

 private:
  std::optional<Member> member_;
  uint64_t content_bytes_ = 0;  // returned of `member_`
  std::string between_;         // padding and headers
  bool has_ended_ = false;
};

}  // namespace es::layers
