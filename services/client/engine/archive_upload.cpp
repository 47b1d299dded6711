#include "services/client/engine/archive_upload.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <cstdlib>

#include "core/base/base64.h"
#include "platform/linux/layers/delta_writer.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_contents.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/endpoint.h"
#include "services/client/engine/engine_client.h"

namespace es::client {

namespace {

// They only help to find a base, and must fit into the head of a request.
constexpr size_t kMaxNamesInQuery = 16;

// False over ssh, and if the socket is forwarded.
Result<bool> is_served_by_edgeswarm(const std::string& endpoint) {
  ES_TRY(const os::FileHandle socket, connect_endpoint(endpoint));
  if (is_ssh_endpoint(endpoint)) return false;
#ifndef ES_CLIENT
  ucred peer{};
  socklen_t size = sizeof peer;
  getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size);
  const std::string path = "/proc/" + std::to_string(peer.pid) + "/comm";
  return os::read_small_file(path).value_or("").starts_with("edgeswarm");
#else
  return false;
#endif
}

class ArchiveUpload {
 public:
  ArchiveUpload(const std::string& endpoint, int archive, http::ClientRequest request)
      : endpoint_(endpoint), archive_(archive), request_(std::move(request)) {}

  Result<http::Response> run();

 private:
  using Parameters = std::vector<std::pair<std::string, std::string>>;

  Result<Json> ask(Parameters parameters) const;
  Result<http::Response> send(layers::ByteSource* source) const;
  Result<http::Response> copy_pipe();
  layers::FilePart rewind() const;
  Result<std::vector<layers::LayerSummary>> plan_delta(layers::DeltaBase& base);

  const std::string& endpoint_;
  int archive_;
  const http::ClientRequest request_;
  off_t start_ = 0;  // of the archive in its file
  bool is_local_ = false;
  Parameters names_;
};

// Null: sends `archive_` from its position. Each request has its own connection, because the daemon
// closes one that is idle while the archive is read.
Result<http::Response> ArchiveUpload::send(layers::ByteSource* source) const {
  http::ClientRequest request = request_;
  if (source == nullptr)
    request.upload_fd = archive_;
  else
    request.upload = [source] { return source->next(); };
  return EngineClient(endpoint_).request(std::move(request));
}

layers::FilePart ArchiveUpload::rewind() const {
  lseek(archive_, start_, SEEK_SET);
  return layers::FilePart(os::FileHandle(dup(archive_)));
}

// Has no timeout: the node may have to copy a base, and to read all its layers.
Result<Json> ArchiveUpload::ask(Parameters parameters) const {
  parameters.insert(parameters.end(), names_.begin(), names_.end());
  http::ClientRequest request;
  request.method = "POST";
  request.target = kLayersTarget + query(parameters);
  ES_TRY(const http::Response response, EngineClient(endpoint_).request(std::move(request)));
  return json::parse(response.body);
}

// Fails if the archive is to be sent unchanged. The daemon then reports what is wrong with it.
Result<std::vector<layers::LayerSummary>> ArchiveUpload::plan_delta(layers::DeltaBase& base) {
  layers::FilePart documents = rewind();
  ES_TRY(const ArchiveContents contents, read_archive_contents(documents));
  for (const std::string& name : contents.names) {
    if (name.size() < 256 && names_.size() < kMaxNamesInQuery) names_.emplace_back("names", name);
  }
  // Without a network in between, a delta saves only card writes, and only for an update.
  if (is_local_) {
    ES_TRY(const Json listed, ask({}));
    bool is_update = flag_at(listed, "/HasBase");
    for (const Json& diff_id : value_at(listed, "/Layers"))
      is_update = is_update || contents.diff_ids.contains(text_of(diff_id));
    if (!is_update) return not_found("no base");
  }
  ES_TRY(const Json inventory, ask({{"chunks", "1"}, {"copy", is_local_ ? "" : "1"}}));
  if (value_at(inventory, "/Layers").empty()) return not_found("no base");
  // It does not matter here which layer has a chunk.
  std::string chunks = from_base64(text_at(inventory, "/Chunks")).value_or("");
  for (const Json& diff_id : value_at(inventory, "/Layers"))
    base.add_layer(text_of(diff_id), std::exchange(chunks, {}));
  layers::FilePart archive = rewind();
  return layers::summarize_layers(archive);
}

// The start of a pipe that is in a file already, the bytes that did not fit there, and the rest.
class ResumedPipe final : public layers::ByteSource {
 public:
  ResumedPipe(os::FileHandle file, uint64_t file_bytes, std::string_view bytes, ByteSource& pipe)
      : file_(std::move(file), file_bytes), bytes_(bytes), pipe_(&pipe) {}

  Result<std::string_view> next() override {
    ES_TRY(const std::string_view stored, file_.next());
    if (!stored.empty()) return stored;
    return bytes_.empty() ? pipe_->next() : std::exchange(bytes_, {});
  }

 private:
  layers::FilePart file_;
  std::string_view bytes_;
  ByteSource* pipe_;
};

// A delta needs the archive several times.
Result<http::Response> ArchiveUpload::copy_pipe() {
  auto copy = open_temporary_file();
  if (!copy.ok()) return send(nullptr);
  layers::FilePart pipe{os::FileHandle(dup(archive_))};
  for (uint64_t copied_bytes = 0;;) {
    ES_TRY(const std::string_view bytes, pipe.next());
    if (bytes.empty()) break;
    if (!os::write_all(copy->get(), bytes)) {
      lseek(copy->get(), 0, SEEK_SET);
      ResumedPipe whole(std::move(*copy), copied_bytes, bytes, pipe);
      return send(&whole);
    }
    copied_bytes += bytes.size();
  }
  lseek(copy->get(), 0, SEEK_SET);
  return ArchiveUpload(endpoint_, copy->get(), request_).run();
}

Result<http::Response> ArchiveUpload::run() {
  ES_TRY(is_local_, is_served_by_edgeswarm(endpoint_));
  // On a board, a copy of a pipe would cost card writes and save nothing.
  if (struct stat info{}; fstat(archive_, &info) != 0 || !S_ISREG(info.st_mode))
    return is_local_ ? send(nullptr) : copy_pipe();
  start_ = lseek(archive_, 0, SEEK_CUR);
  layers::DeltaBase base;
  if (auto summaries = plan_delta(base); summaries.ok()) {
    layers::FilePart archive = rewind();
    layers::DeltaWriter delta(archive, std::move(*summaries), base);
    auto response = send(&delta);
    if (response.ok() || response.error().code != Errc::kNotFound) return response;
  }
  lseek(archive_, start_, SEEK_SET);
  return send(nullptr);
}

}  // namespace

Result<os::FileHandle> open_temporary_file() {
  Result<os::FileHandle> file = os::create_unnamed_file(os::temporary_directory());
  if (!file.ok()) return Error{Errc::kIo, file.error().message + " (see TMPDIR)"};
  return file;
}

Result<os::FileHandle> copy_to_temporary_file(layers::ByteSource& source) {
  ES_TRY(os::FileHandle file, open_temporary_file());
  for (;;) {
    ES_TRY(const std::string_view bytes, source.next());
    if (bytes.empty()) break;
    if (!os::write_all(file.get(), bytes))
      return os::os_error("cannot write a temporary file (see TMPDIR)");
  }
  lseek(file.get(), 0, SEEK_SET);
  return file;
}

// On a board, a copy would cost card writes and save nothing.
Result<http::Response> upload_archive(const std::string& endpoint, layers::ByteSource& archive,
                                      http::ClientRequest request) {
  ES_TRY(const bool is_local, is_served_by_edgeswarm(endpoint));
  if (is_local) {
    request.upload = [&archive] { return archive.next(); };
    return EngineClient(endpoint).request(std::move(request));
  }
  ES_TRY(const os::FileHandle copy, copy_to_temporary_file(archive));
  return upload_archive(endpoint, copy.get(), std::move(request));
}

Result<http::Response> upload_archive(const std::string& endpoint, int archive,
                                      http::ClientRequest request) {
  return ArchiveUpload(endpoint, archive, std::move(request)).run();
}

}  // namespace es::client
