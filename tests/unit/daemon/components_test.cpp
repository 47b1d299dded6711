// The components of the daemon that need neither root nor a network.

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "doctest/doctest.h"
#include "platform/linux/crypto/random.h"
#include "services/daemon/data_directory.h"
#include "services/daemon/host/host_monitor.h"
#include "services/daemon/membership/membership_controller.h"
#include "services/daemon/membership/new_membership.h"

namespace es::daemon {
namespace {

void drop_posted(const std::function<void()>&) {}

struct FixedBoard final : ports::Board {
  ports::HostInfo host_info() const override {
    ports::HostInfo info;
    info.memory_bytes = int64_t{1} << 30;
    info.cpu_count = 4;
    return info;
  }
  BoardReadings read() override { return {}; }
  const BoardDescription& description() const override { return described; }

  BoardDescription described;
};

struct TemporarySettings : config::Settings {
  TemporarySettings() {
    char name[] = "/tmp/edgeswarm-data-XXXXXX";
    root = mkdtemp(name);
    data_dir = root + "/data";
    run_dir = root + "/run";
  }
  ~TemporarySettings() { std::filesystem::remove_all(root); }

  std::string root;
};

TEST_CASE("the host offers its memory without a reserve, and keeps each warning once") {
  config::Settings settings;
  settings.hostname = "pi";
  settings.offered_cpu_nano = 500;
  HostMonitor host(settings, std::make_unique<FixedBoard>(), {}, drop_posted, {});
  CHECK(host.description().hostname == "pi");
  CHECK(host.description().resources.cpu_nano == 500);
  CHECK(host.description().resources.memory_bytes == (1024 - 128 - 16) << 20);
  host.warn("no swap");
  host.warn("no swap");
  CHECK(host.warnings() == std::vector<std::string>{"no swap"});
}

TEST_CASE("only one daemon can use a data directory") {
  const TemporarySettings settings;
  DataDirectory first(settings, drop_posted, {});
  DataDirectory second(settings, drop_posted, {});
  REQUIRE(first.acquire().ok());
  CHECK(second.acquire().error().code == Errc::kConflict);
}

TEST_CASE("a locked store has the leave marker until it is complete; erasing removes both") {
  const TemporarySettings settings;
  DataDirectory data(settings, drop_posted, {});
  REQUIRE(data.acquire().ok());
  REQUIRE(data.open_store().ok());
  CHECK_FALSE(data.has_leave_marker());
  REQUIRE(data.start_locked(crypto::random_bytes(kUnlockKeyBytes)).ok());
  CHECK(data.has_leave_marker());
  REQUIRE(data.erase().ok());
  CHECK_FALSE(data.has_leave_marker());
  CHECK_FALSE(std::filesystem::exists(settings.store_dir()));
}

TEST_CASE("an identity without its store is damage") {
  const TemporarySettings settings;
  DataDirectory data(settings, drop_posted, {});
  REQUIRE(data.acquire().ok());
  std::ofstream(settings.data_dir + "/node.pem") << "identity";
  CHECK(data.open_store().error().code == Errc::kCorrupt);
}

TEST_CASE("a new cluster has an unlock key only with autolock") {
  api::InitOptions options;
  options.advertise_address = "10.0.0.1";
  CHECK(create_cluster(options, {}, {})->unlock_key.empty());
  options.spec.auto_lock = true;
  CHECK(create_cluster(options, {}, {})->unlock_key.size() == kUnlockKeyBytes);
}

TEST_CASE("the controller gives steps their options, and reports the state to the API") {
  using membership::Outcome;
  using membership::Step;
  loop::Loop loop;
  {
    const CurrentMember member(loop);
    std::string token;
    std::optional<MembershipController> controller;
    const auto run_step = [&](Step step, const RequestOptions& options) {
      if (step == Step::kRequestAdmission) {
        token = std::get<api::JoinOptions>(options).token;
        return;
      }
      controller->handle(membership::StepEnded{
          step, step == Step::kAdoptContainers ? Outcome::kNoMembership : Outcome::kDone});
    };
    controller.emplace(loop, member, run_step, Logger());
    REQUIRE(controller->start(false, false).ok());
    CHECK(controller->status().state == api::SwarmState::kInactive);

    std::vector<Errc> errors;
    const auto keep = [&](const Status& status) { errors.push_back(status.error().code); };
    controller->join({{}, {}, {}, "token"}, keep);
    CHECK(token == "token");
    CHECK(controller->status().state == api::SwarmState::kPending);
    controller->leave(true, keep);
    controller->handle(membership::StepEnded{
        Step::kRequestAdmission, Outcome::kRefused, {Errc::kTimeout, "no manager"}});
    CHECK(errors == std::vector{Errc::kUnavailable, Errc::kTimeout});
    CHECK(controller->status().state == api::SwarmState::kInactive);
  }
  loop.run();  // closes the handles
}

}  // namespace
}  // namespace es::daemon
