// The decisions that the simulator does not reach, because it has only timers, servers and sticks.

#include "core/updater/next_step.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>

#include "core/updater/program_check.h"

namespace es::updater {
namespace {

constexpr WallTime kNoon{seconds(1'700'049'600).ns};

// Runs the updater with facts that do not change, and a host whose steps all succeed.
struct UpdaterRig {
  Facts facts{.name = "shop", .now = kNoon};
  Notes notes = {};
  Versions versions = {.program = Age::kNewer, .program_digest = "new"};
  std::function<Status(const Step&)> result_of = [](const Step&) { return Status(); };
  std::vector<Step> steps = {};  // of the last run

  explicit UpdaterRig(SourceKind kind) {
    const std::string url = kind == SourceKind::kServer ? "cards" : "";
    if (!url.empty()) facts.card_urls = {url};
    facts.sources = {{"one", kind, url, url, "the file", Bundle{.id = {2, "two"}}}};
  }
  Bundle& bundle() { return *facts.sources.front().bundle; }

  Status run() {
    Memory memory{notes};
    steps.clear();
    for (;;) {
      const Step step = next_step(facts, memory).step;
      notes = memory.notes;
      if (const Done* const done = std::get_if<Done>(&step)) return done->status;
      REQUIRE(steps.size() < 100);
      steps.push_back(step);
      Outcome outcome = Outcome::of(result_of(step));
      outcome.versions = versions;
      memory.note(facts, step, outcome);
    }
  }
  bool has(Stage stage) const {
    return std::ranges::any_of(steps, [&](const Step& step) {
      return std::holds_alternative<Install>(step) && std::get<Install>(step).stage == stage;
    });
  }
  bool has_asked() const {
    return std::ranges::any_of(steps,
                               [](const Step& one) { return std::holds_alternative<Ask>(one); });
  }
  // Returns one character for each of `count` runs: 'x' if it has done what `has_done` looks for.
  std::string pattern(int count, const std::function<bool()>& has_done) {
    std::string text;
    while (count-- > 0) {
      static_cast<void>(run().ok());
      text += has_done() ? 'x' : '.';
    }
    return text;
  }
};

TEST_CASE("a manager asks the leader for an upgrade, even if it is alone") {
  struct Row {
    const char* board;
    Standing standing;
    bool is_local;
    std::optional<Stage> stage;  // nothing: it is refused
  };
  for (const Row& row : {
           Row{"a manager", Standing::kManager, false, Stage::kUploadUpgrade},
           Row{"a manager with --local", Standing::kManager, true, Stage::kInstallProgram},
           Row{"a board in no cluster", Standing::kAlone, false, Stage::kInstallProgram},
           Row{"a board without a daemon", Standing::kNoDaemon, false, Stage::kInstallProgram},
           Row{"a worker", Standing::kWorker, false, std::nullopt},
           Row{"a worker with --local", Standing::kWorker, true, Stage::kInstallProgram},
           Row{"a locked manager", Standing::kLocked, false, std::nullopt},
       }) {
    CAPTURE(row.board);
    UpdaterRig rig(SourceKind::kFile);
    rig.bundle().has_program = rig.bundle().has_only_upgrade = true;
    rig.facts.trigger = Trigger::kPerson;
    rig.facts.standing = row.standing;
    rig.facts.is_local = row.is_local;
    CHECK(rig.run().ok() == row.stage.has_value());
    for (const Stage stage : {Stage::kUploadUpgrade, Stage::kInstallProgram})
      CHECK(rig.has(stage) == (stage == row.stage));
  }
}

TEST_CASE("the timer repairs a daemon that has been dead for three runs") {
  struct Row {
    const char* situation;
    std::function<void(UpdaterRig&)> change;
    const char* repairs;  // in six runs
  };
  const auto fail_with = [](Errc code) {
    return [code](UpdaterRig& rig) {
      rig.result_of = [code](const Step& step) {
        const Install* const install = std::get_if<Install>(&step);
        return install && install->stage == Stage::kRepairProgram ? Status(Error{code, "no"})
                                                                  : Status();
      };
    };
  };
  for (const Row& row : {
           Row{"it stays dead", [](UpdaterRig&) {}, "..x..x"},
           Row{"the window is closed", [](UpdaterRig& rig) { rig.bundle().window = "1-2"; },
               "..x..x"},
           Row{"it is on trial", [](UpdaterRig& rig) { rig.facts.is_on_trial = true; }, "......"},
           Row{"it is locked", [](UpdaterRig& rig) { rig.facts.standing = Standing::kLocked; },
               "......"},
           Row{"the program is the same",
               [](UpdaterRig& rig) { rig.versions.program = Age::kSame; }, "......"},
           Row{"the program has failed here",
               [](UpdaterRig& rig) { rig.versions.is_program_rejected = true; }, "......"},
           Row{"the program does not run", fail_with(Errc::kInvalid), "..x..."},
           Row{"the download breaks off", fail_with(Errc::kUnavailable), "..xxxx"},
       }) {
    CAPTURE(row.situation);
    UpdaterRig rig(SourceKind::kServer);
    rig.bundle().has_program = true;
    rig.facts.standing = Standing::kNoDaemon;
    rig.facts.daemon = unavailable("no daemon");
    row.change(rig);
    CHECK(rig.pattern(6, [&] { return rig.has(Stage::kRepairProgram); }) == row.repairs);
  }
}

TEST_CASE("a stick does not wait for a newer file whose window is closed") {
  UpdaterRig rig(SourceKind::kServer);
  rig.bundle().window = "1-2";
  rig.facts.sources.push_back(
      {"stick", SourceKind::kStick, "", "", "a file", Bundle{.id = {1, "one"}}});
  CHECK(rig.run().ok());
  CHECK(rig.has_asked());
  CHECK(rig.has(Stage::kPrepare));
}

TEST_CASE("outside the window, a URL is asked at each eighth run, and again after a failure") {
  UpdaterRig rig(SourceKind::kServer);
  rig.facts.card_window = std::optional(UpdateWindow::parse("1-2").value());
  const auto has_asked = [&] { return rig.has_asked(); };
  CHECK(rig.pattern(16, has_asked) == "x.......x.......");
  CHECK(!rig.has(Stage::kPrepare));
  rig.result_of = [](const Step& step) {
    return std::holds_alternative<Ask>(step) ? unavailable("down") : Status();
  };
  CHECK(rig.pattern(3, has_asked) == "xxx");
  CHECK(rig.notes.sources.at("one").has_failed);
}

TEST_CASE("the URL of the cards is asked before the lock") {
  UpdaterRig rig(SourceKind::kServer);
  REQUIRE(rig.run().ok());
  CHECK(std::holds_alternative<Ask>(rig.steps.at(0)));
  CHECK(std::holds_alternative<Lock>(rig.steps.at(1)));
}

TEST_CASE("the bundle of the cards waits for all boards, and after site-wait for most") {
  struct Row {
    std::vector<std::string> missing;  // of three
    bool has_waited;
    bool deploys;
  };
  for (const Row& row : {Row{{}, false, true}, Row{{"pi-3"}, false, false},
                         Row{{"pi-3"}, true, true}, Row{{"pi-2", "pi-3"}, true, false}}) {
    CAPTURE(row.missing.size());
    UpdaterRig rig(SourceKind::kFile);
    rig.bundle().id.sequence = kFirstBundleSequence;
    rig.bundle().has_stacks = true;
    rig.facts.trigger = Trigger::kFirstBoot;
    rig.facts.site = {3, row.missing, row.has_waited};
    CHECK(rig.run().ok() == row.deploys);
    CHECK(rig.has(Stage::kDeploy) == row.deploys);
  }
}

TEST_CASE("a new program has lost a server only if the old one uses it before and after") {
  struct Row {
    const char* situation;
    std::vector<UsableServers> answers;  // of the old, the new and again the old program
    std::optional<std::string> lost;
  };
  for (const Row& row : {
           Row{"the site is offline", {{}}, std::nullopt},
           Row{"both can use it", {{"a"}, {"a"}}, std::nullopt},
           Row{"the uplink has failed", {{"a"}, {}, {}}, std::nullopt},
           Row{"only the old one can use it", {{"a"}, {}, {"a"}}, "a"},
           Row{"the new one can use one of two", {{"a", "b"}, {"a"}, {"a", "b"}}, "b"},
       }) {
    CAPTURE(row.situation);
    size_t count = 0;
    const auto ask = [&](bool is_new) {
      CHECK(is_new == (count == 1));
      return row.answers.at(count++);
    };
    CHECK(find_lost_server(ask) == row.lost);
  }
}

}  // namespace
}  // namespace es::updater
