#include "services/container_api/container_api.h"

namespace es::container_api {

std::vector<api::Route> routes() {
  std::vector<api::Route> all;
  for (const auto part :
       {exec_routes(), copy_routes(), process_routes(), stats_routes(), disk_routes()})
    all.insert(all.end(), part.begin(), part.end());
  return all;
}

Status check_room_for_job(const Local& local) {
  if (local.jobs.count() < Local::kMaxJobs) return {};
  return Error{Errc::kLimit,
               "this node is already running 64 commands and copies for clients; try again when "
               "one has ended"};
}

void reply_later(const CallPtr& call, std::function<Result<Json>(const loop::Job&)> work) {
  if (const Status room = check_room_for_job(local_of(call)); !room.ok())
    return call->fail(room.error());
  local_of(call).jobs.start<Json>(
      std::move(work),
      api::Call::then<Json>(call, [call](const Json& answer) { call->reply(answer); }));
}

Status send_archive(const loop::Job& job, const api::Call& call, http::Headers headers,
                    layers::ByteSource& archive) {
  headers.push_back({"Content-Type", "application/x-tar"});
  const http::Responder& client = call.responder;
  for (;;) {
    ES_TRY(const std::string_view piece, archive.next());
    if (piece.empty()) return {};
    ES_CHECK(job.ask<void>([&](const loop::Done<void>& done) {
      if (!client.started()) client.start(200, headers);
      client.write(piece);
      if (client.gone()) return done(unavailable("the client is gone"));
      if (client.queued_bytes() < http::kManyQueuedBytes) return done({});
      const auto go_on = [waiting = std::make_shared<loop::Done<void>>(done)] {
        if (*waiting) std::exchange(*waiting, nullptr)({});
      };
      client.on_drained(go_on);
      client.on_gone(go_on);
    }));
  }
}

void finish_archive(const api::Call& call, const Status& sent) {
  if (sent.ok()) return call.responder.finish();
  if (call.responder.started()) return call.responder.abort();
  call.fail(sent.error());
}

void announce(const api::Call& call, const Task& task, std::string action, Labels more) {
  api::DockerEvent event = api::container_event({{}, task.id, &task}, call.control.now());
  event.action = std::move(action);
  event.attributes.merge(more);
  call.events.add(std::move(event));
}

}  // namespace es::container_api
