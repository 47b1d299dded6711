#include "services/onboard/updater/bundle_download.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/shared/upgrade/transfer.h"

namespace es::client::channel {

namespace {

// Of one fetch, as long as each brings new bytes. The next run goes on from there.
constexpr int kMaxDownloadAttempts = 10;
constexpr uint64_t kDownloadStepBytes = 64 << 10;

// The query stays, because it may be a token for the whole directory.
Result<registry::Url> url_of_part(registry::Url url, const bundle::Part& part) {
  if (!part.is_shared()) return url;
  ES_TRY(std::string name, bundle::shared_path(part));
  const size_t query = std::min(url.target.find('?'), url.target.size());
  std::string parent = url.target.substr(0, url.target.rfind('/', query));
  for (; name.starts_with("../"); name.erase(0, 3)) parent = parent.substr(0, parent.rfind('/'));
  url.target = parent + "/" + name + url.target.substr(query);
  return url;
}

bool file_has_part(const os::FileHandle& file, const bundle::Part& part) {
  lseek(file.get(), 0, SEEK_SET);
  layers::FilePart bytes(os::FileHandle(dup(file.get())), part.size_bytes);
  layers::HashedSource hashed(bytes);
  return layers::skip_all(hashed).ok() && hashed.digest() == part.digest;
}

// Tells the versions of a shared file apart.
std::string shared_file_version(const bundle::Part& part, const registry::Download& response) {
  return layers::digest_of(part.digest + response.header("ETag") +
                           response.header("Last-Modified") + response.header("Content-Length"));
}

}  // namespace

// The body of a response. Errors: kUnavailable.
class BundleDownload::Body {
 public:
  Body(const RemoteBundle& remote, std::unique_ptr<registry::Download> response)
      : remote_(&remote), response_(std::move(response)) {}

  const registry::Download& response() const { return *response_; }
  // True if the server has ignored the range.
  bool is_whole_file() const { return !has_range(*response_); }

  // Returns 1 to `max_bytes` bytes, which are valid until the next call.
  Result<std::string_view> some(uint64_t max_bytes) {
    if (rest_.empty()) {
      const auto next = response_->next();
      if (!next.ok()) return remote_->server_error(unavailable(next.error().message));
      if (next->empty()) return remote_->server_error(unavailable("the response has ended early"));
      rest_ = *next;
    }
    const auto bytes =
        rest_.substr(0, static_cast<size_t>(std::min(max_bytes, kDownloadStepBytes)));
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  // Skips `gap_bytes`, and returns the next `size_bytes`.
  Result<std::string> take(uint64_t gap_bytes, size_t size_bytes) {
    while (gap_bytes > 0) {
      ES_TRY(const std::string_view skipped, some(gap_bytes));
      gap_bytes -= skipped.size();
    }
    std::string bytes;
    while (bytes.size() < size_bytes) {
      ES_TRY(const std::string_view more, some(size_bytes - bytes.size()));
      bytes += more;
    }
    return bytes;
  }

  // Reads the end of the response, so that its connection can serve the next request.
  void finish() { static_cast<void>(response_->next().ok()); }
  // A small server may answer no other request while this one is open.
  void close() { response_.reset(); }

 private:
  const RemoteBundle* remote_;
  std::unique_ptr<registry::Download> response_;
  std::string_view rest_;
};

Status BundleDownload::prepare_directory() const {
  ES_CHECK(os::make_directories(directory(), 0700));
  os::DirectoryReader reader(directory());
  if (!reader) return os::os_error("cannot read " + directory());
  while (const dirent* entry = reader.next()) {
    const std::string name = entry->d_name;
    if (std::ranges::count(parts_, "sha256:" + name, &bundle::Part::digest) == 0)
      ES_CHECK(os::remove_file(directory() + "/" + name));
  }
  return {};
}

Result<os::FileHandle> BundleDownload::open_file_of(const bundle::Part& part) const {
  ES_TRY(const std::string name, bundle::part_file_name(part));
  const std::string path = directory() + "/" + name;
  if (!os::exists(path)) ES_CHECK(os::create_file(path, "", 0600));
  return os::open_file(path, O_RDWR);
}

// A server without ranges sends again what is stored already. That is not written again.
Status BundleDownload::store(const os::FileHandle& file, uint64_t offset, std::string_view bytes) {
  std::string old(bytes.size(), '\0');
  const ssize_t size = pread(file.get(), old.data(), old.size(), static_cast<off_t>(offset));
  if (size == std::ssize(bytes) && old == bytes) return {};
  lseek(file.get(), static_cast<off_t>(offset), SEEK_SET);
  written_bytes_ += bytes.size();
  const Status written = pacer_.write(file.get(), bytes);
  if (written.ok()) return {};
  remote_.discard();  // the disk may be full
  return prefixed(directory() + ": ", written.error());
}

// Asks for the bytes of the part from `begin` to before `end`.
Result<BundleDownload::Body> BundleDownload::request(const bundle::Part& part, uint64_t offset,
                                                     uint64_t begin, uint64_t end) {
  ES_TRY(const registry::Url url, url_of_part(remote_.url_, part));
  if (part.is_shared()) offset = 0;
  const std::string start = std::to_string(offset + begin) + "-";
  auto response =
      remote_.request(url, {"Range: bytes=" + start + std::to_string(offset + end - 1)});
  if (!response.ok()) return unavailable(response.error().message);
  Body body(remote_, std::move(*response));
  const bool is_asked = body.response().header("Content-Range").starts_with("bytes " + start);
  if (body.response().is_ok() && (body.is_whole_file() || is_asked)) return body;
  Error error = remote_.status_error(body.response());
  if (part.is_shared())
    error.message += " for its shared file " + bundle::shared_path(part).value_or("");
  return error;
}

// Returns the error for fetched bytes that differ from their digest. A shared file can be repaired
// while the bundle stays the same, so it never makes the bundle count as damaged.
Error BundleDownload::mismatch(const bundle::Part& part, const Body& body) {
  UrlCache& cache = remote_.cache_;
  if (part.is_shared()) {
    if (body.is_whole_file())
      cache.damaged_shared_file = shared_file_version(part, body.response());
    return remote_.server_error(unavailable("its shared file " +
                                            bundle::shared_path(part).value_or("") +
                                            " is damaged or was changed; upload it again"));
  }
  if (const Status checked = remote_.check(); !checked.ok())
    return unavailable(checked.error().message);
  // For a while, a CDN may serve ranges of both the old file and the new one.
  if (cache.header != header_ || cache.etag != body.response().header("ETag") ||
      cache.modified != body.response().header("Last-Modified"))
    return remote_.server_error(unavailable("it has just been replaced; try again"));
  cache.is_damaged = true;
  return corrupt(remote_.title() + " is damaged or was changed; upload it again");
}

// Stores the part from `begin` on. Returns false, and empties its file, if it then has the wrong
// digest.
Result<bool> BundleDownload::receive_rest(const bundle::Part& part, uint64_t begin, Body& body) {
  ES_TRY(const os::FileHandle file, open_file_of(part));
  struct stat info{};
  fstat(file.get(), &info);
  const uint64_t stored_bytes = static_cast<uint64_t>(info.st_blocks) * 512;
  if (stored_bytes < part.size_bytes) {
    const uint64_t rest_bytes = part.size_bytes - stored_bytes;
    const bool is_large = part.kind == bundle::PartKind::kImages ||
                          part.kind == bundle::PartKind::kFiles ||
                          part.kind == bundle::PartKind::kSystem;
    ES_CHECK(is_large ? upgrade::check_space_for_bundle(directory(), rest_bytes)
                      : check_space_in_reserve(directory(), rest_bytes));
  }
  complete_.erase(part.digest);
  while (begin < part.size_bytes) {
    ES_TRY(const std::string_view bytes, body.some(part.size_bytes - begin));
    ES_CHECK(store(file, begin, bytes));
    begin += bytes.size();
  }
  if (file_has_part(file, part)) return complete_.insert(part.digest).second;
  written_bytes_ = 0;  // wrong bytes are no progress
  if (ftruncate(file.get(), 0) != 0) return os::os_error("cannot write to " + directory());
  return false;
}

// Keeps all parts, because the next request would bring the whole file again. Returns false at the
// first part that has the wrong digest.
Result<bool> BundleDownload::receive_whole_file(const bundle::Part& wanted, Body& body) {
  if (wanted.is_shared()) return receive_rest(wanted, 0, body);
  ES_TRY(const std::string header, body.take(0, header_.size()));
  if (header != header_)
    return remote_.server_error(unavailable("it has just been replaced; try again"));
  for (const bundle::Part& part : parts_) {
    ES_TRY(const bool matches, part.is_shared() ? true : receive_rest(part, 0, body));
    if (!matches) return false;
  }
  return true;
}

// A second download costs less than a site that refuses a good bundle for one fault on the way.
Status BundleDownload::try_whole_file(const bundle::Part& wanted, uint64_t offset, Body& body) {
  if (wanted.is_shared()) {
    const std::string length = body.response().header("Content-Length");
    if ((!length.empty() && length != std::to_string(wanted.size_bytes)) ||
        remote_.cache_.damaged_shared_file == shared_file_version(wanted, body.response()))
      return mismatch(wanted, body);
  }
  ES_TRY(bool matches, receive_whole_file(wanted, body));
  if (matches) return {};
  body.close();
  ES_TRY(body, request(wanted, offset, 0, wanted.size_bytes));
  ES_TRY(matches,
         body.is_whole_file() ? receive_whole_file(wanted, body) : receive_rest(wanted, 0, body));
  return matches ? Status() : mismatch(wanted, body);
}

// Wrong bytes may come from a power cut, a fault on the way, or a file that has been repaired since.
// So only a second request, from the start, shows that the server's file is damaged.
Status BundleDownload::try_part(const bundle::Part& part, uint64_t offset) {
  ES_TRY(const os::FileHandle file, open_file_of(part));
  auto begin = static_cast<uint64_t>(lseek(file.get(), 0, SEEK_END));
  if (begin >= part.size_bytes) {
    if (file_has_part(file, part)) return {};
    if (ftruncate(file.get(), 0) != 0) return os::os_error("cannot write to " + directory());
    begin = 0;
  }
  for (bool is_second = false;; is_second = true, begin = 0) {
    ES_TRY(Body body, request(part, offset, begin, part.size_bytes));
    if (body.is_whole_file()) return try_whole_file(part, offset, body);
    ES_TRY(const bool matches, receive_rest(part, begin, body));
    body.finish();
    if (matches) return {};
    if (is_second) return mismatch(part, body);
  }
}

// Removes from `rest` what it has stored.
Status BundleDownload::try_blocks(const bundle::Part& part, uint64_t offset,
                                  std::span<const layers::Block>& rest) {
  ES_TRY(const os::FileHandle file, open_file_of(part));
  for (const std::span<const layers::Block> run : layers::coalesce(rest)) {
    uint64_t at = run.front().offset;
    ES_TRY(Body body, request(part, offset, at, run.back().end()));
    if (body.is_whole_file()) return try_whole_file(part, offset, body);
    for (const layers::Block& block : run) {
      ES_TRY(std::string bytes, body.take(block.offset - at, block.size_bytes));
      if (!block.matches(bytes)) {
        // One fault on the way must not make the site refuse the bundle.
        body.close();
        ES_TRY(body, request(part, offset, block.offset, block.end()));
        ES_TRY(bytes, body.take(0, block.size_bytes));
        if (!block.matches(bytes)) return mismatch(part, body);
        ES_CHECK(store(file, block.offset, bytes));
        rest = rest.subspan(1);
        return remote_.server_error(unavailable("bytes were changed on their way"));
      }
      ES_CHECK(store(file, block.offset, bytes));
      at = block.end();
      rest = rest.subspan(1);
    }
    body.finish();
  }
  return {};
}

Status BundleDownload::repeat(const std::function<Status()>& attempt) {
  for (int count = 1;; ++count) {
    const uint64_t before = written_bytes_;
    const Status done = attempt();
    if (done.ok() || done.error().code != Errc::kUnavailable) return done;
    const bool is_replaced = remote_.cache_.header != header_;
    if (is_replaced || written_bytes_ <= before || count == kMaxDownloadAttempts) return done;
  }
}

Status BundleDownload::fetch_part(const bundle::Part& part, uint64_t offset) {
  if (complete_.contains(part.digest)) return {};
  ES_CHECK(repeat([&] { return try_part(part, offset); }));
  complete_.insert(part.digest);
  return {};
}

Status BundleDownload::fetch_blocks(const bundle::Part& part, uint64_t offset,
                                    std::vector<layers::Block> blocks) {
  if (complete_.contains(part.digest)) return {};
  std::ranges::sort(blocks, {}, &layers::Block::offset);
  blocks.erase(std::unique(blocks.begin(), blocks.end()), blocks.end());
  ES_TRY(os::FileHandle file, open_file_of(part));
  const auto stored = bundle::blocks_in_file(std::move(file), 0, not_found("no such block"));
  std::erase_if(blocks, [&](const layers::Block& block) { return stored->read(block).ok(); });
  if (blocks.empty()) return {};
  uint64_t end = 0;
  uint64_t size_bytes = 0;
  for (const layers::Block& block : blocks) {
    if (block.offset < end || block.end() > part.size_bytes)
      return invalid(part.name + " has blocks that overlap; create the bundle again");
    end = block.end();
    size_bytes += block.size_bytes;
  }
  // A node that has all layers needs only the root block.
  ES_TRY(const layers::Block root, bundle::root_block(part));
  const bool is_root = blocks.size() == 1 && blocks.front() == root;
  ES_CHECK(is_root ? check_space_in_reserve(directory(), size_bytes)
                   : upgrade::check_space_for_bundle(directory(), size_bytes));
  std::span<const layers::Block> rest = blocks;
  return repeat([&] { return try_blocks(part, offset, rest); });
}

}  // namespace es::client::channel
