#include "services/daemon/container_api/container_api.h"

#include <fmt/format.h>
#include "platform/linux/layers/chunk_pipe.h"
#include "platform/linux/os/blocking_socket.h"

namespace es::daemon::container_api {

namespace {

Error client_gone() { return unavailable("the client is gone"); }

// Sends the head, and returns the socket when that has been written.
Result<http::LentSocket> begin_response(const loop::Job& job, const http::Responder& client,
                                        const http::Headers& headers) {
  ES_CHECK(job.call<void>([&](const Done<void>& done) {
    if (!client.started()) client.start(200, headers);
    if (client.gone() || client.queued_bytes() == 0) return done({});
    const auto resume = [waiting = std::make_shared<Done<void>>(done)] {
      if (*waiting) std::exchange(*waiting, nullptr)({});
    };
    client.on_drained(resume);
    client.on_gone(resume);
  }));
  return job.call<http::LentSocket>([&](const Done<http::LentSocket>& done) {
    http::LentSocket lent = client.lend();
    done(lent.socket ? Result<http::LentSocket>(std::move(lent)) : client_gone());
  });
}

class ArchiveUpload final : public http::BodySink {
 public:
  ArchiveUpload(const CallPtr& call, ReadArchive work, Done<void> done) : client_(call->responder) {
    // The pipe calls back on the job's thread, while the job holds the call.
    const auto reader = std::make_shared<const loop::Job*>();
    pipe_ = std::make_shared<layers::ChunkPipe>([reader, &client = call->responder] {
      (*reader)->post([&client] { client.pause_body(false); });
    });
    context_of(call).jobs.start(
        [call, reader, pipe = pipe_, work = std::move(work)](const loop::Job& job) {
          *reader = &job;
          Status read = work(job, *pipe);
          pipe->close_reader();
          return read;
        },
        std::move(done));
  }
  ~ArchiveUpload() override {
    if (pipe_) pipe_->abort(unavailable("the archive is incomplete"));
  }

  void on_chunk(std::string_view chunk) override {
    if (!pipe_->push(std::string(chunk))) client_.pause_body(true);
  }
  void on_end() override { std::exchange(pipe_, nullptr)->finish(); }

 private:
  http::Responder client_;
  std::shared_ptr<layers::ChunkPipe> pipe_;
};

}  // namespace

Context::Context(loop::Loop& on, loop::Post to_loop, const layers::LayerStore& layers,
                 std::function<runtime::ContainerRuntime*()> containers)
    : event_loop(on),
      store(layers),
      runtime(std::move(containers)),
      post(std::move(to_loop)),
      jobs(post, kMaxJobs) {
  for (const auto part :
       {exec_routes(), copy_routes(), process_routes(), stats_routes(), disk_routes(),
        layer_routes(), volume_archive_routes(), volume_snapshot_routes()})
    routes.insert(routes.end(), part.begin(), part.end());
}

Status check_job_limit(const Context& context) {
  if (context.jobs.count() < Context::kMaxJobs) return {};
  return over_limit(
      "this node is already running 64 commands and copies for clients; try again when "
      "one has ended");
}

void reply_later(const CallPtr& call, std::function<Result<Json>(const loop::Job&)> work) {
  ES_REPLY_CHECK(call, check_job_limit(context_of(call)));
  context_of(call).jobs.start<Json>(
      std::move(work),
      api::Call::then<Json>(call, [call](const Json& document) { call->reply(document); }));
}

Status send_archive(const loop::Job& job, const api::Call& call, http::Headers headers,
                    layers::ByteSource& archive) {
  headers.push_back({"Content-Type", "application/x-tar"});
  const auto send = response_sink(job, call, std::move(headers));
  for (layers::JoinedChunks chunks(archive);;) {
    ES_TRY(const std::string_view chunk, chunks.next());
    if (chunk.empty()) return {};
    ES_CHECK(send(chunk));
  }
}

std::function<Status(std::string_view)> response_sink(const loop::Job& job, const api::Call& call,
                                                      http::Headers headers) {
  return [&job, &call, headers = std::move(headers),
          lent = std::make_shared<http::LentSocket>()](std::string_view chunk) -> Status {
    if (chunk.empty()) return {};
    if (!lent->socket) {
      ES_TRY(*lent, begin_response(job, call.responder, headers));
    }
    // A client would take a body for the response to its next request.
    if (call.request.method == "HEAD") return {};
    const os::BlockingSocket client(lent->socket.get(), milliseconds(lent->timeout_ms),
                                    &job.cancellation());
    const Status sent =
        lent->is_chunked ? client.write_framed(fmt::format("{:x}\r\n", chunk.size()), chunk, "\r\n")
                         : client.write(chunk);
    return sent.ok() || sent.error().code != Errc::kUnavailable ? sent : client_gone();
  };
}

void finish_archive(const api::Call& call, const Status& sent) {
  if (sent.ok()) return call.responder.finish();
  if (call.responder.started()) return call.responder.abort();
  call.fail(sent.error());
}

std::unique_ptr<http::BodySink> receive_archive(const CallPtr& call, ReadArchive work,
                                                Done<void> done) {
  return std::make_unique<ArchiveUpload>(call, std::move(work), std::move(done));
}

void refuse_empty_archive(const CallPtr& call) {
  call->fail(invalid("the request has no body; send a tar archive"));
}

void publish_event(const api::Call& call, const Task& task, std::string action, Labels more) {
  api::DockerEvent event = api::container_event({{}, task.id, &task}, call.system.now());
  event.action = std::move(action);
  event.attributes.merge(more);
  call.events.add(std::move(event));
}

}  // namespace es::daemon::container_api
