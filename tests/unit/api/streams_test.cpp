// Streamed responses and bodies: logs, events, archives.

#include <algorithm>
#include <set>

#include "doctest/doctest.h"
#include "services/daemon/log_format/docker_stream.h"
#include "tests/unit/api/api_fixture.h"

namespace es::daemon::api {
namespace {

wire::LogRecord record(const std::string& text, bool from_stderr = false, bool complete = true) {
  return {{1'763'613'664'120'000'000}, from_stderr, complete, text};
}

std::string frame_head(char stream, uint32_t size) {
  std::string head{stream, 0, 0, 0};
  for (int shift = 24; shift >= 0; shift -= 8)
    head.push_back(static_cast<char>(size >> shift & 0xff));
  return head;
}

TEST_CASE("a log record in Docker's format") {
  log_format::DockerFormat plain;
  CHECK(log_format::docker_frame(record("hello"), plain) == frame_head(1, 6) + "hello\n");
  CHECK(log_format::docker_frame(record("oh", true), plain) == frame_head(2, 3) + "oh\n");
  CHECK(log_format::docker_frame(record("", true), plain) == frame_head(2, 1) + "\n");
  CHECK(log_format::docker_frame(record("half", false, false), plain) == frame_head(1, 4) + "half");
  CHECK(log_format::docker_frame(record(std::string("a\0b", 3)), plain) ==
        frame_head(1, 4) + std::string("a\0b\n", 4));
  CHECK(log_format::docker_frame(record(std::string(300, 'x')), plain).substr(0, 8) ==
        frame_head(1, 301));

  log_format::DockerFormat full{
      true, true, {{"com.docker.swarm.node.id", "n"}, {"com.docker.swarm.task.id", "t,= "}}};
  const std::string line =
      "2025-11-20T04:41:04.120000000Z com.docker.swarm.node.id=n,com.docker.swarm.task.id=t%2C%3D+ "
      "hello\n";
  CHECK(log_format::docker_frame(record("hello"), full) ==
        frame_head(1, static_cast<uint32_t>(line.size())) + line);
  full.framed = false;
  CHECK(log_format::docker_frame(record("hello"), full) == line);
}

TEST_CASE(
    "a long list is generated as the client reads it, and shows the state at the time of the "
    "request") {
  ApiFixture it;
  const std::string large(180'000, 'x');
  const std::string spec =
      R"({"Name":"web","Mode":{"Replicated":{"Replicas":20}},"TaskTemplate":{"ContainerSpec":{"Image":"busybox","Env":["A=)" +
      large + R"("]}}})";
  REQUIRE(it.call("POST", "/services/create", spec)->status == 201);
  it.cluster.tick();
  auto response = std::make_shared<RecordedResponse>();
  response->queued = 1;
  http::Request request;
  request.method = "GET";
  request.target = *http::parse_target("/tasks");
  it.api.handle(std::move(request), response->responder());
  it.cluster.deliver();
  CHECK(response->status == 200);
  CHECK(response->body.size() < 4 * large.size());
  REQUIRE(it.call("DELETE", "/services/web")->status == 200);
  it.cluster.tick();
  for (int turns = 0; turns < 40 && !response->finished; ++turns) {
    const size_t before = response->body.size();
    response->drain();
    // two tasks have more output than this
    CHECK(response->body.size() - before <= http::kQueueHighWaterBytes);
  }
  CHECK(response->finished);
  CHECK(response->json().size() == 20);
}

TEST_CASE("the log of a service is that of its tasks") {
  ApiFixture it;
  it.cluster.log = {record("one"), record("two", true)};
  const std::string id = it.create("web", R"("Mode":{"Replicated":{"Replicas":2}})");
  const auto response =
      it.call("GET", "/services/web/logs?stdout=1&stderr=1&details=1&tail=5&since=1763613664.5");
  CHECK(response->status == 200);
  CHECK(response->finished);
  CHECK(http::find_header(response->headers, "Content-Type") ==
        "application/vnd.docker.multiplexed-stream");
  const auto tasks = it.cluster.replica().tasks_of_service(*ServiceId::parse(id));
  for (const auto& task : tasks) {
    const std::string prefix = "com.docker.swarm.node.id=" + task->node_id.to_string() +
                               ",com.docker.swarm.service.id=" + id +
                               ",com.docker.swarm.task.id=" + task->id.to_string() + " ";
    CHECK(response->body.find(prefix + "one\n") != std::string::npos);
    CHECK(response->body.find(prefix + "two\n") != std::string::npos);
  }
  REQUIRE(it.cluster.log_requests.size() == 2);
  CHECK(it.cluster.log_requests[0].tail == 5);
  CHECK(it.cluster.log_requests[0].since.ns == 1'763'613'664'500'000'000);
  CHECK_FALSE(it.cluster.log_requests[0].follow);

  const auto one = it.call("GET", "/tasks/" + tasks[0]->id.to_string() + "/logs?stdout=1");
  CHECK(one->body == frame_head(1, 4) + "one\n" + frame_head(2, 4) + "two\n");
  CHECK_FALSE(it.cluster.log_requests[2].with_stderr);
}

TEST_CASE("the logs of tasks are merged by time, and a long line stays together") {
  ApiFixture it;
  it.cluster.log = {{WallTime{1}, false, true, "a"},
                    {WallTime{2}, false, false, "b"},
                    {WallTime{3}, false, true, "c"},
                    {WallTime{4}, false, true, "d"}};
  it.create("web", R"("Mode":{"Replicated":{"Replicas":2}})");
  const auto line = [](const std::string& text) { return frame_head(1, 2) + text + "\n"; };
  const std::string long_line = frame_head(1, 1) + "b" + line("c");
  CHECK(it.call("GET", "/services/web/logs?stdout=1")->body ==
        line("a") + line("a") + long_line + long_line + line("d") + line("d"));
}

TEST_CASE("refused requests for logs") {
  ApiFixture it;
  it.create("web");
  CHECK(it.call("GET", "/services/web/logs")->message() ==
        "Bad parameters: you must choose at least one stream");
  CHECK(it.call("GET", "/services/web/logs?stdout=1&since=yesterday")->status == 400);
  CHECK(it.call("GET", "/services/nothing/logs?stdout=1")->status == 404);
  CHECK(it.call("GET", "/tasks/nothing/logs?stdout=1")->status == 404);
}

TEST_CASE("a service whose log driver is none has no logs, and says so") {
  ApiFixture it;
  REQUIRE(
      it.call(
            "POST", "/services/create",
            R"({"Name":"quiet","TaskTemplate":{"ContainerSpec":{"Image":"busybox"},"LogDriver":{"Name":"none"}}})")
          ->status == 201);
  it.cluster.tick();
  const std::string reason = "the service keeps no output: its log driver is none";
  const auto tasks =
      it.cluster.replica().tasks_of_service(it.cluster.replica().service_by_name("quiet")->id);
  for (const std::string& path :
       {std::string("/services/quiet"), "/tasks/" + tasks.at(0)->id.to_string()}) {
    const auto response = it.call("GET", path + "/logs?stdout=1");
    CHECK(response->status == 501);
    CHECK(response->message() == reason);
  }
}

TEST_CASE("a followed log") {
  ApiFixture it;
  it.cluster.log = {record("before")};
  it.cluster.log_tail = {record("after")};
  it.create("web");
  const auto response = it.call("GET", "/services/web/logs?stdout=1&follow=1");
  CHECK(response->body.ends_with("before\n"));
  CHECK_FALSE(response->finished);
  SUBCASE("outlives its tasks and ends with the service") {
    it.cluster.tick();
    CHECK(response->body.ends_with("after\n"));
    CHECK_FALSE(response->finished);
    it.call("DELETE", "/services/web");
    CHECK(response->finished);
  }
  SUBCASE("ends when this node is no longer a manager") {
    it.cluster.tick();
    it.cluster.membership.local.is_manager = false;
    it.cluster.notify(NodeStatusChanged{});
    CHECK(response->finished);
  }
  SUBCASE("continues when the node can be reached again") {
    it.cluster.log_error = "node es4 cannot be reached";
    it.cluster.tick();
    const std::string interrupted =
        "edgeswarm: the log is interrupted: node es4 cannot be reached\n";
    CHECK(response->body.ends_with(interrupted));
    CHECK_FALSE(response->finished);
    it.cluster.log = {record("back")};
    for (int turns = 0; turns < 3; ++turns) it.cluster.tick();
    REQUIRE(it.cluster.log_requests.size() > 1);
    const wire::LogRequest& again = it.cluster.log_requests[1];
    CHECK(again.since == record("after").time + Duration{1});
    CHECK(again.tail == -1);
    CHECK(response->body.find("back\n") != std::string::npos);
  }
  SUBCASE("says which part of it is missing") {
    it.cluster.log_error = "node es4 cannot be reached";
    it.call("DELETE", "/services/web");
    it.cluster.tick();
    CHECK(
        response->body.ends_with("edgeswarm: the log is incomplete: node es4 cannot be reached\n"));
  }
  SUBCASE("replaces control characters in another node's error") {
    it.cluster.log_error = "no\033[2J\nm2 Ready\u009b31m";
    it.cluster.tick();
    CHECK(response->body.ends_with("edgeswarm: the log is interrupted: no?[2J?m2 Ready?31m\n"));
  }
  SUBCASE("ends when the client is cut off by a write") {
    response->hangs_up_at_write = true;
    SUBCASE("at the end of a log") {}
    SUBCASE("when a log is interrupted") { it.cluster.log_error = "node es4 cannot be reached"; }
    it.cluster.tick();
    CHECK(it.cluster.log_streams() == 0);
    const size_t requests = it.cluster.log_requests.size();
    for (int turns = 0; turns < 3; ++turns) it.cluster.tick();
    CHECK(it.cluster.log_requests.size() == requests);
  }
  SUBCASE("ends when the client goes") {
    CHECK(it.cluster.log_streams() == 1);
    response->hang_up();
    CHECK(it.cluster.log_streams() == 0);
    it.cluster.tick();
    CHECK(response->body.ends_with("before\n"));
  }
}

void scale(ApiFixture& it, const std::string& name, int replicas) {
  const Json service = it.call("GET", "/services/" + name)->json();
  Json spec = service["Spec"];
  spec["Mode"]["Replicated"]["Replicas"] = replicas;
  const std::string version = std::to_string(service["Version"]["Index"].get<uint64_t>());
  CHECK(it.call("POST", "/services/" + name + "/update?version=" + version, json::print(spec))
            ->status == 200);
}

TEST_CASE("tasks that start later join a followed log") {
  ApiFixture it;
  it.cluster.log = {record("hello")};
  it.create("web", R"("Mode":{"Replicated":{"Replicas":0}})");
  it.create("other");
  CHECK(it.call("GET", "/services/web/logs?stdout=1")->finished);
  const auto response = it.call("GET", "/services/web/logs?stdout=1&follow=1&tail=0");
  CHECK(it.cluster.log_requests.empty());
  CHECK_FALSE(response->finished);
  scale(it, "web", 2);
  scale(it, "other", 2);
  CHECK(it.cluster.log_requests.empty());  // the nodes do not know the new tasks yet
  for (int turns = 0; turns < 4; ++turns) it.cluster.tick();
  REQUIRE(it.cluster.log_requests.size() == 2);
  const TaskId first = it.cluster.log_requests[0].task;
  const TaskId second = it.cluster.log_requests[1].task;
  CHECK(first != second);
  for (const TaskId task : {first, second})
    CHECK(it.cluster.replica().task(task)->service_name == "web");
  CHECK(it.cluster.log_requests[0].tail == -1);  // all output of a new task is new
  CHECK(response->body == frame_head(1, 6) + "hello\n" + frame_head(1, 6) + "hello\n");
  CHECK_FALSE(response->finished);
}

TEST_CASE("the followed log of one task begins and ends with it") {
  ApiFixture it;
  it.cluster.log = {record("hello")};
  REQUIRE(it.call("POST", "/services/create",
                  R"({"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"busybox"}}})")
              ->status == 201);
  const auto tasks = it.cluster.replica().rows<Task>();
  REQUIRE(tasks.size() == 1);
  const auto response =
      it.call("GET", "/tasks/" + tasks.begin()->first.to_string() + "/logs?stdout=1&follow=1");
  CHECK_FALSE(response->finished);
  for (int turns = 0; turns < 4; ++turns) it.cluster.tick();
  CHECK(response->body.ends_with("hello\n"));
  CHECK(response->finished);
}

TEST_CASE("a terminal's log is not framed") {
  ApiFixture it;
  it.cluster.log = {record("raw")};
  it.call("POST", "/services/create",
          R"({"Name":"t","TaskTemplate":{"ContainerSpec":{"Image":"busybox","TTY":true}}})");
  for (int turns = 0; turns < 4; ++turns) it.cluster.tick();
  const auto response = it.call("GET", "/services/t/logs?stdout=1");
  CHECK(response->body == "raw\n");
  CHECK(http::find_header(response->headers, "Content-Type") ==
        "application/vnd.docker.raw-stream");
}

std::vector<Json> lines(const std::string& text) {
  std::vector<Json> out;
  for (size_t at = 0; at < text.size();) {
    const size_t end = text.find('\n', at);
    out.push_back(*json::parse(text.substr(at, end - at)));
    at = end + 1;
  }
  return out;
}

TEST_CASE("changes that a new manager reads from the log are not sent as new events") {
  ApiFixture it;
  const auto response = it.begin("GET", "/events");
  it.create("old");
  CHECK(response->body.empty());
  it.cluster.notify(NodeStatusChanged{});
  it.cluster.deliver();
  it.create("new");
  const auto names = [](const std::string& stream) {
    std::set<std::string> out;
    for (const Json& event : lines(stream)) {
      if (event["Type"] == "service") out.insert(event["Actor"]["Attributes"]["name"]);
    }
    return out;
  };
  CHECK(names(response->body) == std::set<std::string>{"new"});
  CHECK(names(it.call("GET", "/events?since=1&until=1900000000")->body) ==
        std::set<std::string>{"new", "old"});
}

TEST_CASE("events") {
  ApiFixture it;
  it.cluster.notify(NodeStatusChanged{});  // the leader is known
  it.cluster.deliver();
  const auto all = it.begin("GET", "/events");
  const auto nodes =
      it.begin("GET", "/events?filters=" + http::percent_encode(R"({"type":["node"]})"));
  const std::string id = it.create("web");
  scale(it, "web", 4);
  it.call("DELETE", "/services/web");
  const auto received = lines(all->body);
  REQUIRE(received.size() >= 3);
  CHECK(received.front()["Action"] == "create");
  CHECK(received.front()["Actor"]["ID"] == id);
  CHECK(received.front()["Actor"]["Attributes"]["name"] == "web");
  CHECK(received.front()["scope"] == "swarm");
  bool scaled = false;
  for (const Json& event : received) {
    const Json attributes = event["Actor"]["Attributes"];
    if (attributes.contains("replicas.new"))
      scaled = attributes["replicas.old"] == "1" && attributes["replicas.new"] == "4";
  }
  CHECK(scaled);
  CHECK(received.back()["Action"] == "remove");
  CHECK(nodes->body.empty());
  CHECK_FALSE(all->finished);

  const auto past = it.call("GET", "/events?since=1&until=1900000000&filters=" +
                                       http::percent_encode(R"({"type":["service"]})"));
  CHECK(lines(past->body).size() == received.size());
  const auto ended = it.call("GET", "/events?since=1&until=2");
  CHECK(ended->finished);
  CHECK(ended->body.empty());
  CHECK(it.call("GET", "/events?until=soon")->status == 400);
}

// Returns a summary of each event in a stream: "node update es4 state.new=down".
std::vector<std::string> event_summaries(const std::string& stream) {
  std::vector<std::string> out;
  for (const Json& event : lines(stream)) {
    std::string text = event["Type"].get<std::string>() + " " + event["Action"].get<std::string>();
    for (const auto& attribute : event["Actor"]["Attributes"].items()) {
      if (!attribute.key().starts_with("com.docker.swarm."))
        text += " " + attribute.key() + "=" + attribute.value().get<std::string>();
    }
    out.push_back(text);
  }
  return out;
}

TEST_CASE("events without a table: the state of nodes, and the leader") {
  ApiFixture it;
  const auto learn = [&](const char* node, NodeState state) {
    it.cluster.alive.set(it.cluster.node_named(node), state);
    it.cluster.notify(NodeStatusChanged{});
  };
  it.cluster.notify(NodeStatusChanged{});
  const auto response = it.begin("GET", "/events");
  it.cluster.notify(NodeStatusChanged{});
  learn("es4", NodeState::kDown);
  learn("es4", NodeState::kUnknown);  // a new leader does not know the state yet
  learn("es4", NodeState::kReady);
  learn("es2", NodeState::kDisconnected);
  it.cluster.membership.local.leader = it.cluster.node_named("es3");
  it.cluster.notify(NodeStatusChanged{});
  std::vector<std::string> received = event_summaries(response->body);
  std::sort(received.begin() + 3, received.end());  // their order depends on the ids
  CHECK(received ==
        std::vector<std::string>{
            "node update name=es4 state.new=down state.old=ready",
            "node update name=es4 state.new=ready state.old=down",
            "node update name=es2 reachability.new=unreachable reachability.old=reachable "
            "state.new=disconnected state.old=ready",
            "node update leader.new=false leader.old=true name=es1",
            "node update leader.new=true leader.old=false name=es3"});
}

TEST_CASE("events of this node's containers and images, and their filters") {
  ApiFixture it;
  it.cluster.notify(NodeStatusChanged{});
  it.create("web");
  const Task task = *it.cluster.replica().rows<Task>().begin()->second;
  it.cluster.notify(ContainerNotification{ContainerAction::kCreated, task.id, &task});
  it.cluster.notify(ContainerNotification{ContainerAction::kStarted, task.id, &task});
  it.cluster.notify(ContainerNotification{ContainerAction::kEnded, task.id, &task, 137});
  it.cluster.notify(ContainerNotification{ContainerAction::kRemoved, task.id, nullptr});
  CHECK(it.call("POST", "/images/busybox/tag?repo=docker.io%2Flibrary%2Fmine&tag=1")->status ==
        201);
  CHECK(it.call("DELETE", "/images/mine:1")->status == 200);
  const auto find = [&](const std::string& filters) {
    return event_summaries(
        it.call("GET", "/events?since=1&until=1900000000&filters=" + http::percent_encode(filters))
            ->body);
  };
  const std::string name = " image=busybox name=web.1." + task.id.to_string();
  CHECK(find(R"({"type":["container"]})") ==
        std::vector{"container create" + name, "container start" + name,
                    "container die exitCode=137" + name, "container destroy" + name});
  CHECK(find(R"({"image":["busybox"],"event":["die"]})").size() == 1);
  CHECK(find(R"({"image":["mine"]})") ==
        std::vector<std::string>{"image tag name=mine:1", "image untag name=mine:1"});
  CHECK(find(R"({"image":["mine:2"]})").empty());
  CHECK(find(R"({"label":["com.docker.swarm.service.name=web"]})").size() == 4);
  CHECK(find(R"({"scope":["local"]})").size() == 6);
  CHECK(find(R"({"node":["es1"]})").size() == 1);
  CHECK(find(R"({"service":["web"],"scope":["swarm"]})").size() == 1);
  CHECK(
      it.call("GET", "/events?filters=" + http::percent_encode(R"({"colour":["red"]})"))->status ==
      400);
  const Json document = lines(it.call("GET", "/events?since=1&until=1900000000&filters=" +
                                                 http::percent_encode(R"({"event":["die"]})"))
                                  ->body)[0];
  CHECK(document["status"] == "die");
  CHECK(document["id"] == task.id.to_string());
  CHECK(document["from"] == "busybox");
}

TEST_CASE("an event has the time of its change, also when a manager reads its log again") {
  ApiFixture it;
  it.create("web");
  Node node = *it.cluster.replica().node(it.cluster.node_named("es5"));
  node.meta.updated_at = WallTime{1'600'000'000'000'000'000};
  it.cluster.notify(
      state::Altered<Node>{std::make_shared<const Node>(node), nullptr, node.meta.updated_at});
  const Json event = lines(it.call("GET", "/events?since=1&until=1600000001")->body).at(0);
  CHECK(event["Action"] == "remove");
  CHECK(event["timeNano"] == 1'600'000'000'000'000'000);
  // The latest events follow this one
  CHECK(lines(it.call("GET", "/events?since=1&until=1900000000")->body).at(0) == event);
}

TEST_CASE("an update's first state has no old one") {
  const Service before;
  Service after;
  after.update_status = UpdateStatus{UpdateState::kUpdating, {}, {}, {}};
  const auto event = change_event(state::Altered<Service>{std::make_shared<const Service>(before),
                                                          std::make_shared<const Service>(after)});
  REQUIRE(event.has_value());
  CHECK(event->attributes.contains("updatestate.new"));
  CHECK_FALSE(event->attributes.contains("updatestate.old"));
}

TEST_CASE("events end at `until`") {
  ApiFixture it;
  const auto response = it.begin(
      "GET", "/events?until=" + std::to_string(it.cluster.system.now().ns / 1'000'000'000 + 2));
  it.cluster.tick();
  CHECK_FALSE(response->finished);
  it.cluster.tick();
  CHECK(response->finished);
}

TEST_CASE("the number of stored events is limited") {
  ApiFixture it;
  for (size_t i = 0; i < kMaxPastEvents + 10; ++i)
    it.cluster.add_node("n" + std::to_string(i), NodeRole::kWorker);
  CHECK(lines(it.begin("GET", "/events?since=1")->body).size() == kMaxPastEvents);
}

std::unique_ptr<http::BodySink> upload(ApiFixture& it,
                                       const std::shared_ptr<RecordedResponse>& response) {
  http::Request head;
  head.method = "POST";
  head.target = *http::parse_target("/v1.47/images/load?quiet=1");
  return it.api.stream(head, response->responder());
}

TEST_CASE("an archive is loaded while it arrives") {
  ApiFixture it;
  const auto response = std::make_shared<RecordedResponse>();
  auto sink = upload(it, response);
  REQUIRE(sink != nullptr);
  sink->on_chunk("abc");
  sink->on_chunk("def");
  CHECK(it.cluster.storage.loaded_bytes == "abcdef");
  sink->on_end();
  SUBCASE("and named") {
    it.cluster.deliver();
    CHECK(response->status == 200);
    CHECK(response->body.starts_with(
        R"({"stream":"Loaded image: busybox:latest\n","pin":"busybox:latest@sha256:)"));
    CHECK(response->body.find("}\n{\"stream\":\"Loaded image ID: sha256:b") != std::string::npos);
  }
  SUBCASE("and, if it is for another processor, told so") {
    it.cluster.storage.fake_images.images[0].platform = {"arm64", "linux", ""};
    it.cluster.deliver();
    CHECK(
        response->body.find(
            "{\"stream\":\"busybox:latest is for linux/arm64; this node is linux/amd64\\n\"}\n") !=
        std::string::npos);
  }
  SUBCASE("after its sender's end has been read") {
    sink.reset();
    it.cluster.deliver();
    CHECK(response->status == 200);
  }
}

TEST_CASE("an upload that is too slow is aborted, except if this node slows it down") {
  ApiFixture it;
  const auto response = std::make_shared<RecordedResponse>();
  const auto sink = upload(it, response);
  const auto pass = [&](int seconds) {
    for (int i = 0; i < seconds; ++i) it.cluster.tick();
  };
  for (int i = 0; i < 4; ++i) {
    sink->on_chunk(std::string(64 << 10, 'x'));
    pass(50);
  }
  it.cluster.storage.pause_load(true);
  pass(200);
  it.cluster.storage.pause_load(false);
  CHECK(response->status == 0);
  sink->on_chunk("x");
  pass(130);
  CHECK(response->status == 408);
  CHECK(response->message() == "the upload is too slow: less than 64 KiB in a minute");
}

TEST_CASE("an archive that is damaged") {
  ApiFixture it;
  it.cluster.storage.load_fails = true;
  const auto response = std::make_shared<RecordedResponse>();
  const auto sink = upload(it, response);
  sink->on_end();
  it.cluster.deliver();
  CHECK(response->status == 400);
  CHECK(response->message() == "the archive ends in the middle of a layer");
}

TEST_CASE("only an archive's body is streamed") {
  ApiFixture it;
  const auto response = std::make_shared<RecordedResponse>();
  for (const std::string target :
       {"/services/create", "/images/create", "/v1.23/images/load", "/images/load/x"}) {
    http::Request head;
    head.method = "POST";
    head.target = *http::parse_target(target);
    CHECK(it.api.stream(head, response->responder()) == nullptr);
    response->status = 0;
  }
}

}  // namespace
}  // namespace es::daemon::api
