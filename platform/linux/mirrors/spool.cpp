#include "platform/linux/mirrors/spool.h"

#include <fcntl.h>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

// The file is neither synced nor paced. One that is drained soon thus never reaches the card.
Status Spool::append(std::string_view bytes) {
  newest_ += bytes;
  if (newest_.size() <= kSpoolMemoryBytes) return {};
  if (!file_) {
    ES_CHECK(os::make_directories(path_.substr(0, path_.rfind('/')), 0700));
    file_ = os::FileHandle(open(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file_ || unlink(path_.c_str()) != 0) return os::os_error("cannot create " + path_);
  }
  if (const Status room = os::check_room(os::disk_space(file_.get()), newest_.size(), 0);
      !room.ok())
    return prefixed("the latest changes cannot wait on its node: ", room.error());
  if (!os::write_all(file_.get(), newest_)) return os::os_error("cannot write " + path_);
  newest_.clear();
  return {};
}

Status Spool::drain(const ByteSink& sink) {
  if (file_) {
    if (lseek(file_.get(), 0, SEEK_SET) != 0) return os::os_error("cannot read " + path_);
    for (layers::FilePart stored(std::move(file_));;) {
      ES_TRY(const std::string_view chunk, stored.next());
      if (chunk.empty()) break;
      ES_CHECK(sink(chunk));
    }
  }
  for (size_t at = 0; at < newest_.size(); at += layers::kMaxChunkBytes)
    ES_CHECK(sink(std::string_view(newest_).substr(at, layers::kMaxChunkBytes)));
  return {};
}

}  // namespace es::mirrors
