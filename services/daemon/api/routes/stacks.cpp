// The routes for stacks and their releases (docs/internals/design/releases.md#deploys). A deploy is
// one request, and then one stream, however many services it has.

#include "core/base/amount.h"
#include "core/planner/release_plan.h"
#include "core/state/data_use.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/documents/release_documents.h"
#include "services/daemon/api/documents/volume_copy_document.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/releases/release_inputs.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

namespace {

using orchestrator::CommandResult;

constexpr Duration kProgressInterval = milliseconds(100);
constexpr int kIntervalsPerHeartbeat = 10;

using TimerSlot = std::shared_ptr<std::unique_ptr<Subscription>>;

// Calls `tick` after each interval, until the response has ended or `timer` is reset.
void repeat_while_open(const CallPtr& call, const TimerSlot& timer, Duration interval,
                       const std::function<void()>& tick) {
  if (call->responder.gone()) return;
  *timer = call->system.after(interval, [call, interval, tick, timer] {
    const std::unique_ptr<Subscription> expired = std::move(*timer);
    tick();
    repeat_while_open(call, timer, interval, tick);
  });
}

void submit_and_respond(const CallPtr& call, orchestrator::Command command,
                        const schema::ReleaseResponse& planned) {
  submit_then(call, std::move(command), [call, planned](const CommandResult& result) {
    schema::ReleaseResponse response = planned;
    response.request_id = result.id;
    std::ranges::copy(result.warnings, std::back_inserter(response.warnings));
    call->reply(json::write(response), 201);
  });
}

// These members are as in schema::ReleaseRequest.
struct Handling {
  bool is_partial;
  bool is_template;
};

// `is_prepared`: the networks, secrets and configs of the request have been stored.
void carry_out(const CallPtr& call, const std::shared_ptr<planner::ReleaseInputs>& inputs,
               Handling handling, bool is_prepared) {
  if (call->cluster.tables() == nullptr) return call->fail(check_manager({}).error());
  const state::Liveness liveness = liveness_of(call->cluster, inputs->readings);
  ES_REPLY_TRY(planner::ReleasePlan plan, call,
               planner::plan_release(
                   {*call->cluster.tables(), liveness, call->system.now(), plan_tools()}, *inputs));
  schema::ReleaseResponse response{{}, plan.lines, plan.warnings, plan.missing};
  if (inputs->order.is_dry_run) {
    response.lines.insert(response.lines.begin(), plan.preparation_lines.begin(),
                          plan.preparation_lines.end());
    return call->reply(json::write(response));
  }
  if (!response.missing.empty()) {
    if (!handling.is_partial)
      return call->reply(json::write(schema::ReleaseResponse{{}, {}, {}, response.missing}));
    const schema::ReleaseResponse rest{{}, plan.preparation_lines, {}, response.missing};
    return submit_in_turn(call, std::move(plan.preparations),
                          [call, rest] { call->reply(json::write(rest)); });
  }
  if (plan.preparations.empty() && handling.is_template) {
    const std::vector<StackRelease>& releases = plan.release.releases;
    if (releases.size() != 1 || releases[0].services.size() != 1)
      return call->fail(invalid("a template is one service"));
    return submit_and_respond(call, orchestrator::CreateService{releases[0].services[0]},
                              {{}, inputs->lines, plan.warnings, {}});
  }
  if (plan.preparations.empty()) return submit_and_respond(call, std::move(plan.release), response);
  if (is_prepared)
    return call->fail(conflict(
        "another command has changed a secret, a config or a network of the stack; deploy again"));
  std::ranges::move(plan.preparation_lines, std::back_inserter(inputs->lines));
  submit_in_turn(call, std::move(plan.preparations),
                 [call, inputs, handling] { carry_out(call, inputs, handling, true); });
}

void create_release(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<schema::ReleaseRequest>());
  const Handling handling{request.is_partial, request.is_template};
  gather_inputs(call, std::move(request),
                [call, handling](const auto& inputs) { carry_out(call, inputs, handling, false); });
}

// The body is a ReleaseOrigin. ?release= is the number to return to.
void roll_back_stack(const CallPtr& call) {
  ES_REPLY_TRY(ReleaseOrigin origin, call, call->body_as<ReleaseOrigin>());
  const std::string_view text = call->query("release");
  const uint64_t number = parse_count(text).value_or(0);
  if (number == 0 && !text.empty())
    return call->fail(invalid("a release is a number from 1; see `edgeswarm stack history`"));
  submit_and_respond(call,
                     orchestrator::RollBackStack{call->argument(0), number, std::move(origin)}, {});
}

void follow_release(const CallPtr& call) {
  const auto read = [call] {
    return release_progress(*call, std::string(call->query("request")),
                            std::string(call->query("stack")));
  };
  ES_REPLY_TRY(schema::ReleaseProgress first, call, read());
  call->responder.start(200, {{"Content-Type", "application/json"}});
  call->responder.write(json::print(json::write(first)) + "\n");
  const auto sent = std::make_shared<schema::ReleaseProgress>(std::move(first));
  const auto timer = std::make_shared<TimerSlot::element_type>();
  call->responder.on_gone([timer] { timer->reset(); });
  repeat_while_open(
      call, timer, kProgressInterval, [call, read, sent, count = std::make_shared<int>()] {
        // The client asks again, and then learns what is wrong, or finds another manager.
        if (call->cluster.tables() == nullptr || call->cluster.time_without_leader().ns > 0)
          return call->responder.finish();
        const Result<schema::ReleaseProgress> now = read();
        if (!now.ok()) return call->responder.finish();
        if (*now == *sent) {
          *count = (*count + 1) % kIntervalsPerHeartbeat;
          if (*count == 0) call->responder.write("{}\n");
          return;
        }
        schema::ReleaseProgress news = *now;
        std::erase_if(news.services,
                      [&](const auto& one) { return sent->services[one.first] == one.second; });
        *sent = *now;
        call->responder.write(json::print(json::write(news)) + "\n");
      });
}

void list_releases(const CallPtr& call) {
  call->reply(json::write(release_history(*call, call->argument(0))));
}

template <bool kStarts>
void stop_or_start(const CallPtr& call) {
  submit_for_status(call, orchestrator::StopStack{call->argument(0), kStarts});
}

// The body has the members Name and Args of RunOneOff. The copy of the service lasts as long as the
// connection, on which a line feed at each renewal finds a client that has vanished.
void run_one_off(const CallPtr& call) {
  ES_REPLY_TRY(auto command, call, call->body_as<orchestrator::RunOneOff>());
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  if (is_one_off(*service->spec.task))
    return call->fail(invalid("this service is a copy for one command; name the original"));
  command.id = service->id;
  submit_then(call, std::move(command), [call](const CommandResult& result) {
    const ServiceId id = ServiceId::parse(result.id).value_or(ServiceId());
    const auto timer = std::make_shared<TimerSlot::element_type>();
    const auto remove = [&cluster = call->cluster, id, timer] {
      timer->reset();
      cluster.submit(orchestrator::RemoveService{id}, [](const auto&) {});
    };
    if (call->responder.gone()) return remove();
    call->responder.on_gone(remove);
    call->responder.start(101, {});
    repeat_while_open(call, timer, Duration{kOneOffTtl.ns / 3}, [call, id] {
      call->cluster.submit(orchestrator::RunOneOff{id}, [](const auto&) {});
      call->responder.write("\n");
    });
  });
}

void list_stack_volumes(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  Json list = Json::array();
  for (const auto& copy : state::own_copies_of_stack(state::Draft(tables), call->argument(0)))
    list.push_back(json::write(volume_overview(tables, *copy)));
  call->reply(list);
}

constexpr std::array kStackRoutes{
    Route{"POST", "/edgeswarm/v1/releases", Access::kLinearizable, create_release},
    Route{"GET", "/edgeswarm/v1/release-progress", Access::kLinearizable, follow_release},
    Route{"GET", "/edgeswarm/v1/stacks/{}/releases", Access::kLinearizable, list_releases},
    Route{"GET", "/edgeswarm/v1/stacks/{}/volumes", Access::kLinearizable, list_stack_volumes},
    Route{"POST", "/edgeswarm/v1/stacks/{}/rollback", Access::kManager, roll_back_stack},
    Route{"POST", "/edgeswarm/v1/stacks/{}/stop", Access::kManager, stop_or_start<false>},
    Route{"POST", "/edgeswarm/v1/stacks/{}/start", Access::kManager, stop_or_start<true>},
    Route{"POST", "/edgeswarm/v1/services/{}/one-off", Access::kLinearizable, run_one_off},
};

}  // namespace

std::span<const Route> stack_routes() { return kStackRoutes; }

}  // namespace es::daemon::api
