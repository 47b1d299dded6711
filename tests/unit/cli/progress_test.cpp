// The progress display: how far a service is, and when it has converged.

#include "doctest/doctest.h"
#include "services/client/console/human.h"
#include "services/client/progress/convergence.h"
#include "services/client/progress/display.h"
#include "services/shared/json/json.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {

namespace {

const Json kNodes = Json::parse(
    R"([{"ID":"n1","Status":{"State":"ready"}},{"ID":"n2","Status":{"State":"down"}}])");

Json service(const char* mode, const char* update_state = "") {
  Json out{{"ID", "s1"}, {"Spec", {{"Mode", Json::parse(mode)}}}};
  if (*update_state != '\0')
    out["UpdateStatus"] = Json{{"State", update_state}, {"Message", "why"}};
  return out;
}

Json task(int slot, const char* desired, const char* observed, const char* node = "n1",
          const char* error = "") {
  return Json{{"Slot", slot},
              {"NodeID", node},
              {"DesiredState", desired},
              {"Status", {{"State", observed}, {"Err", error}}}};
}

std::string overall(const Json& of_service, const Json& tasks) {
  const TaskProgress progress = measure_progress(of_service, tasks, kNodes);
  return progress.lines.front().label + ": " + progress.lines.front().text +
         (progress.is_converged ? " (converged)" : "");
}

TEST_CASE("what counts as running") {
  const Json two = service(R"({"Replicated":{"Replicas":2}})");
  const Json global = service(R"({"Global":{}})");
  Json updated = global;
  updated["UpdateStatus"] = {{"State", "updating"}};
  const Json job = service(R"({"ReplicatedJob":{"TotalCompletions":2}})");
  struct Case {
    const char* name;
    Json of_service;
    Json tasks;
    const char* result;
  };
  const Json run = task(1, "running", "running");
  const std::vector<Case> cases{
      {"nothing yet", two, Json::array(), "overall progress: 0 out of 2 tasks"},
      {"one of two", two, Json::array({run}), "overall progress: 1 out of 2 tasks"},
      {"two",
       two,
       {run, task(2, "running", "running")},
       "overall progress: 2 out of 2 tasks (converged)"},
      {"none wanted", service(R"({"Replicated":{"Replicas":0}})"), Json::array(),
       "overall progress: 0 out of 0 tasks (converged)"},
      {"none wanted, but one has not ended", service(R"({"Replicated":{"Replicas":0}})"),
       Json::array({task(1, "remove", "running"), task(2, "remove", "running", "n2")}),
       "overall progress: 1 out of 0 tasks"},
      {"a task that is to stop runs on",
       two,
       {run, task(2, "shutdown", "running")},
       "overall progress: 1 out of 2 tasks"},
      {"a task to be removed is none",
       two,
       {run, task(2, "running", "running"), task(3, "remove", "running")},
       "overall progress: 2 out of 2 tasks (converged)"},
      {"on a node that is down",
       two,
       {run, task(2, "running", "running", "n2")},
       "overall progress: 1 out of 2 tasks"},
      {"the failed one was replaced",
       two,
       {task(1, "shutdown", "failed"), run, task(2, "running", "running")},
       "overall progress: 2 out of 2 tasks (converged)"},
      {"a global service runs everywhere while its update goes from node to node", updated,
       Json::array({run}), "overall progress: 1 out of 1 tasks"},
      {"start-first: the new one counts",
       two,
       {run, task(1, "running", "starting"), task(2, "running", "running")},
       "overall progress: 1 out of 2 tasks"},
      {"the replacement stops, and the original resumes",
       two,
       {task(1, "remove", "running"), run, task(2, "shutdown", "running"),
        task(2, "running", "running")},
       "overall progress: 2 out of 2 tasks (converged)"},
      {"global without tasks yet", global, Json::array(), "overall progress: 0 out of 0 tasks"},
      {"global", global, Json::array({task(0, "running", "running")}),
       "overall progress: 1 out of 1 tasks (converged)"},
      {"rolling back", service(R"({"Replicated":{"Replicas":2}})", "rollback_started"),
       Json::array({run}), "overall progress: rolling back update: 1 out of 2 tasks"},
      {"a job half done",
       job,
       {task(1, "complete", "complete"), task(2, "complete", "running")},
       "job progress: 1 out of 2 complete"},
      {"a job done",
       job,
       {task(1, "complete", "complete"), task(2, "complete", "complete")},
       "job progress: 2 out of 2 complete (converged)"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    CHECK(overall(one.of_service, one.tasks) == one.result);
  }
}

TEST_CASE("the reason of a failure is shown until the next task of the slot runs") {
  const Json one = service(R"({"Replicated":{"Replicas":1}})");
  const auto made = [](const char* minute, Json of_task) {
    of_task["CreatedAt"] = "2026-11-20T04:" + std::string(minute) + ":04Z";
    return of_task;
  };
  const auto shown = [&](const Json& tasks) {
    return measure_progress(one, tasks, kNodes).lines.at(1).text;
  };
  const Json first = made("41", task(1, "shutdown", "failed", "n1", "exit 1"));
  const Json second = made("42", task(1, "shutdown", "rejected", "n1", "no such image"));
  const Json ended = made("43", task(1, "shutdown", "shutdown"));
  CHECK(shown({made("44", task(1, "ready", "preparing")), second, first}) == "no such image");
  CHECK(shown({first, second, made("44", task(1, "running", "starting"))}) == "no such image");
  CHECK(shown({first, second, made("44", task(1, "running", "running"))}) == "running");
  CHECK(shown({made("44", task(1, "running", "pending", "", "no suitable node")), second}) ==
        "no suitable node");
  const char* const remedy =
      "volume db is on pi-2, which is down; to start without its data, run `edgeswarm volume "
      "abandon db`";
  Json advised = made("44", task(1, "running", "pending", "", remedy));
  advised["Status"]["Advice"] = "edgeswarm volume abandon db";
  CHECK(shown({advised, second}) == remedy);
  // A later success hides the error of an earlier task.
  CHECK(shown({first, ended, made("44", task(1, "ready", "preparing"))}) == "preparing");
  CHECK(shown({second, made("44", task(2, "ready", "preparing"))}) == "no such image");
}

TEST_CASE("a service has converged when it has run for a while") {
  const Json one = service(R"({"Replicated":{"Replicas":1}})");
  const Json running = Json::array({task(1, "running", "running")});
  const Json failed = Json::array({task(1, "running", "failed", "n1", "task: non-zero exit (1)")});
  Convergence convergence;
  const auto last_line = [](const Convergence::Step& step) {
    return step.lines.back().label + ": " + step.lines.back().text;
  };
  auto step = convergence.step(one, running, kNodes, Instant{0});
  CHECK(step.outcome == Convergence::Outcome::kWait);
  CHECK(last_line(step) == "verify: Waiting 5 seconds to verify that tasks are stable...");
  step = convergence.step(one, failed, kNodes, Instant{} + seconds(3));
  CHECK(last_line(step) == "verify: Detected task failure");
  CHECK(step.lines[1].text == "task: non-zero exit (1)");
  step = convergence.step(one, running, kNodes, Instant{} + seconds(4));
  step = convergence.step(one, running, kNodes, Instant{} + seconds(8));
  CHECK(last_line(step) == "verify: Waiting 1 seconds to verify that tasks are stable...");
  step = convergence.step(one, running, kNodes, Instant{} + seconds(9));
  CHECK(step.outcome == Convergence::Outcome::kConverged);
  CHECK(last_line(step) == "verify: Service s1 converged");
}

TEST_CASE("a paused update fails the wait; a job and an empty service need no monitoring") {
  Convergence paused;
  const auto step = paused.step(service(R"({"Replicated":{"Replicas":1}})", "paused"),
                                Json::array(), kNodes, Instant{});
  CHECK(step.outcome == Convergence::Outcome::kFailure);
  CHECK(step.error == "service update paused: why");
  Convergence empty;
  CHECK(empty.step(service(R"({"Replicated":{"Replicas":0}})"), Json::array(), kNodes, Instant{})
            .outcome == Convergence::Outcome::kConverged);
  Convergence job;
  CHECK(job.step(service(R"({"ReplicatedJob":{"TotalCompletions":1}})"),
                 Json::array({task(1, "complete", "complete")}), kNodes, Instant{})
            .outcome == Convergence::Outcome::kConverged);
}

TEST_CASE("the wait ends when progress stalls") {
  using Outcome = Convergence::Outcome;
  const Json ended = Json::array({task(1, "shutdown", "failed", "n1", "task: non-zero exit (1)")});
  const Json replaced = Json::array({ended[0], task(1, "ready", "ready")});
  const char* const one = R"({"Replicated":{"Replicas":1}})";
  const char* const cause = "task: non-zero exit (1)";
  struct Case {
    const char* name;
    Json of_service;
    Json tasks;
    Outcome outcome;
    std::string error;
  };
  const Case cases[] = {
      {"no restart", service(one), ended, Outcome::kFailure, cause},
      {"a job", service(R"({"ReplicatedJob":{"TotalCompletions":1}})"), ended, Outcome::kFailure,
       cause},
      {"a restart", service(one), replaced, Outcome::kWait, ""},
      {"an update", service(one, "updating"), ended, Outcome::kWait, ""},
      {"no node", service(R"({"Global":{}})"), Json::array(), Outcome::kConverged, ""},
  };
  for (const Case& test : cases) {
    CAPTURE(test.name);
    Convergence convergence;
    CHECK(convergence.step(test.of_service, test.tasks, kNodes, Instant{0}).outcome ==
          Outcome::kWait);
    const auto step = convergence.step(test.of_service, test.tasks, kNodes, Instant{} + seconds(5));
    CHECK(step.outcome == test.outcome);
    CHECK(step.error == test.error);
  }
}

Json restarted(Json of_task, int count) {
  of_task["Status"]["Restarts"]["Count"] = count;
  return of_task;
}

TEST_CASE("a slot whose tasks keep ending fails the wait, but not with its history alone") {
  using Outcome = Convergence::Outcome;
  const Json one = service(R"({"Replicated":{"Replicas":1}})");
  const auto after = [](int count) {
    return Json::array({task(1, "shutdown", "failed", "n1", "exit 1"),
                        restarted(task(1, "ready", "ready"), count)});
  };
  Convergence created;
  CHECK(created.step(one, after(1), kNodes, Instant{}).outcome == Outcome::kWait);
  CHECK(created.step(one, after(2), kNodes, Instant{}).outcome == Outcome::kWait);
  CHECK(created.step(one, after(3), kNodes, Instant{}).error == "exit 1");

  Convergence repeated;
  CHECK(repeated.step(one, after(7), kNodes, Instant{}).outcome == Outcome::kWait);
  CHECK(repeated.step(one, after(8), kNodes, Instant{} + seconds(22)).error == "exit 1");
}

TEST_CASE("a task that finds no node fails the wait after the stop grace period") {
  const Json one = service(R"({"Replicated":{"Replicas":1}})");
  const Json tasks = Json::array({task(1, "running", "pending", "", "no suitable node")});
  Convergence convergence;
  CHECK(convergence.step(one, tasks, kNodes, Instant{}).lines.at(1).text == "no suitable node");
  CHECK(convergence.step(one, tasks, kNodes, Instant{} + seconds(19)).error.empty());
  CHECK(convergence.step(one, tasks, kNodes, Instant{} + seconds(20)).error == "no suitable node");
}

TEST_CASE("only an automatic rollback fails the wait, with the cause of the task that it names") {
  const char* const mode = R"({"Replicated":{"Replicas":1}})";
  const Json running = Json::array({task(1, "running", "running")});
  Json started = service(mode, "rollback_started");
  started["UpdateStatus"]["Message"] = "update rolled back due to task t1";
  Json ended = service(mode, "rollback_completed");
  Convergence automatic;
  CHECK(automatic.step(started, running, kNodes, Instant{}).outcome == Convergence::Outcome::kWait);
  CHECK(automatic.step(ended, running, kNodes, Instant{}).has_update_failed);
  Json all{task(1, "shutdown", "rejected", "n1", "No such image"),
           task(1, "shutdown", "failed", "n1", "exit 1")};
  all[0]["ID"] = "t1";
  all[1]["ID"] = "t2";
  const Json nodes = Json::parse(R"([{"ID":"n1","Description":{"Hostname":"pi"}}])");
  CHECK(automatic.update_cause(all, nodes) == "No such image (on pi)");

  ended["PreviousSpec"] = Json::object();
  Convergence manual;
  CHECK(manual.step(ended, running, kNodes, Instant{}).error.empty());
  CHECK(manual.step(ended, running, kNodes, Instant{} + seconds(5)).outcome ==
        Convergence::Outcome::kConverged);
}

TEST_CASE("a task says what it waits for") {
  Json preparing = task(1, "running", "preparing");
  preparing["Status"]["Message"] = "receiving the image from pi";
  const TaskProgress progress = measure_progress(service(R"({"Replicated":{"Replicas":1}})"),
                                                 Json::array({preparing}), kNodes);
  CHECK(progress.lines.at(1) == ProgressLine{"1/1", "receiving the image from pi", 0, false});
  CHECK(progress.summary == "0/1 running; receiving the image from pi");
}

TEST_CASE("lines fit the terminal") {
  CHECK(progress_text({"1/2", "running", kStepsToRunning, true}, 80) ==
        "1/2: running   [" + std::string(50, '=') + "]");
  CHECK(progress_text({"1/2", "new", 1, true}, 79).find("[=====>  ") != std::string::npos);
  CHECK(progress_text({"1/2", "preparing", 6, true}, 20) == "1/2: preparing");
  CHECK(text_width(progress_text({"1/2", std::string(200, 'x'), 0, false}, 40)) == 40);
}

TEST_CASE("many tasks have no bars") {
  const Json many = service(R"({"Replicated":{"Replicas":21}})");
  CHECK(measure_progress(many, Json::array(), kNodes).lines.size() == 1);
  const Json few = service(R"({"Replicated":{"Replicas":20}})");
  CHECK(measure_progress(few, Json::array(), kNodes).lines.size() == 21);
}

TEST_CASE("without a terminal only changes are printed") {
  Recorder recorder;
  ProgressDisplay display(recorder.console);
  const ProgressLine none{"overall progress", "0 out of 1 tasks", 0, false};
  const ProgressLine one{"overall progress", "1 out of 1 tasks", 0, false};
  display.show({none, {"1/1", "preparing", 6, true}});
  display.show({none, {"1/1", "starting", 8, true}});
  display.show({none, {"1/1", "no such image", 0, false}});
  display.show({one, {"verify", "Waiting 5 seconds", 0, false}});
  display.show({one, {"verify", "Waiting 4 seconds", 0, false}});
  CHECK(recorder.out ==
        "overall progress: 0 out of 1 tasks\n1/1: no such image\n"
        "overall progress: 1 out of 1 tasks\nverify: Waiting 5 seconds\n");
}

TEST_CASE("on a terminal the lines are redrawn in place") {
  Recorder recorder;
  recorder.console.is_terminal = true;
  recorder.console.columns = 60;
  ProgressDisplay display(recorder.console);
  display.show({{"a", "1", 0, false}, {"b", "2", 0, false}});
  recorder.out.clear();
  display.show({{"a", "1", 0, false}, {"b", "2", 0, false}});
  CHECK(recorder.out.empty());
  display.show({{"a", "3", 0, false}});
  CHECK(recorder.out == "\033[2A\ra: 3\033[K\n\033[J");
  // A low terminal shows no lines for single tasks.
  recorder.console.rows = 3;
  recorder.out.clear();
  display.show({{"a", "4", 0, false}, {"1/2", "new", 1, true}, {"2/2", "new", 1, true}});
  CHECK(recorder.out == "\033[1A\ra: 4\033[K\n\033[J");
}

}  // namespace
}  // namespace es::client::cli
