// Which image a deploy gives a service, and when it fails because that is not the last load.

#include <doctest.h>

#include "core/base/text.h"
#include "core/model/feature_level.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/releases/history.h"
#include "core/planner/image_choice.h"
#include "core/planner/release_plan.h"

namespace es::planner {

namespace {

constexpr const char* kName = "app:1";
constexpr NodeId kManager{{2, 1}};
constexpr NodeId kWorker{{2, 2}};

std::string digest_of(char digit) { return "sha256:" + std::string(64, digit); }

// One manager and one worker. Each change takes a second.
class Site {
 public:
  explicit Site(uint32_t level = kFeatureLevel) {
    Cluster cluster;
    cluster.id = ClusterId{{1, 1}};
    cluster.feature_level = level;
    REQUIRE_FALSE(tables_.apply(++index_, {{}, now(), {cluster}}).refused);
    state::Draft draft(tables_);
    for (const NodeId id : {kManager, kWorker}) {
      Node node;
      node.id = id;
      node.spec.role = id == kManager ? NodeRole::kManager : NodeRole::kWorker;
      node.description.hostname = id == kManager ? "m1" : "w1";
      draft.put(node);
      liveness_.set(id, NodeState::kReady);
    }
    commit(draft);
    service.spec.name = "shop_app";
    service.spec.labels[kStackLabel] = "shop";
    service.spec.mode.replicated = ReplicatedMode{1};
    service.own_container().image = kName;
  }

  void load(NodeId node, char digit) {
    StoredImage image{kName, digest_of(digit), {"arm64", "linux", ""}};
    image.load_count = ++load_counts_[digit];
    state::Draft draft(tables_);
    orchestrator::record_images(draft, node, {image}, now());
    commit(draft);
    if (node == kManager)
      loaded_ = {true, OfferedBuild{kName, image.digest, image.load_count}, {}, {}, image.digest};
  }

  // Returns the digit of the image, or the error. The registry has the image '9'.
  std::string deploy(ResolveImage resolve, Result<LoadedOrigin> origin = LoadedOrigin::kEarlier,
                     const Labels& pins = {}) {
    ReleaseInputs inputs{{{{"shop", {{}, {}, {}, {service}}}}, {std::to_string(index_)}}, kManager};
    inputs.order.resolve = resolve;
    inputs.order.pins = pins;
    inputs.loaded[kName] = loaded_;
    const ImageLookups lookups = choose_images(tables_, inputs).value();
    for (const auto& [image, lookup] : lookups) {
      const Result<LookupAnswer> answer =
          origin.ok() ? Result<LookupAnswer>(LookupAnswer{digest_of('9'), {}, *origin})
                      : Result<LookupAnswer>(origin.error());
      REQUIRE(use_lookup(image, lookup, answer, inputs).ok());
    }
    const PlanTools tools{
        [](std::string_view content) { return std::string(content); },
        [](const ServiceSpec&, const ServiceSpec&) { return std::vector<std::string>(); }};
    const Result<ReleasePlan> plan = plan_release({tables_, liveness_, now(), tools}, inputs);
    if (!plan.ok()) return plan.error().message;
    lines = joined_with(plan->lines, "\n");
    state::Draft draft(tables_);
    size_t bytes = 0;
    REQUIRE(orchestrator::execute(plan->release, draft, {liveness_, now(), prng_, bytes}).ok());
    // The release succeeds at once.
    StackRelease release = *state::releases_of(draft, "shop").back();
    release.phase = ReleasePhase::kSucceeded;
    draft.put(release);
    commit(draft);
    return {release.services.at(0).task->container.image.back()};
  }

  StackService service;
  std::string lines;

 private:
  WallTime now() const { return WallTime{seconds(static_cast<int64_t>(index_)).ns}; }
  void commit(state::Draft& draft) {
    ++index_;
    REQUIRE_FALSE(tables_.apply(index_, {{}, now(), draft.take_actions()}).refused);
  }

  state::Tables tables_;
  state::Liveness liveness_;
  Prng prng_{1};
  uint64_t index_ = 0;
  LoadedName loaded_;
  std::map<char, uint64_t> load_counts_;
};

TEST_CASE("a pull replaces only a loaded image that is an earlier one of its registry") {
  using enum LoadedOrigin;
  const struct {
    Result<LoadedOrigin> origin;
    const char* image;
    const char* line;
  } cases[] = {{kEarlier, "9", "Image app:1 has an update"},
               {kCurrent, "1", "because its registry has no newer one"},
               {kUnknown, "1", "because its registry does not know this build"},
               {unavailable("no route"), "1", "because no registry offers another one: no route"}};
  for (const auto& one : cases) {
    for (const bool is_in_file : {false, true}) {
      Site site;
      site.load(kManager, '1');
      CHECK(site.deploy(ResolveImage::kChanged, one.origin) == "1");
      site.service.pulls_always = is_in_file;
      CHECK(site.deploy(is_in_file ? ResolveImage::kChanged : ResolveImage::kAlways, one.origin) ==
            one.image);
      CHECK_MESSAGE(site.lines.contains(one.line), site.lines);
    }
  }
}

TEST_CASE("a build, a sent image and a cluster that cannot store a pull keep the loaded image") {
  Site built, sent, old(kPulledOverLevel - 1);
  for (Site* site : {&built, &sent, &old}) site->load(kManager, '1');
  built.service.built_images.emplace();
  CHECK(built.deploy(ResolveImage::kAlways) == "1");
  CHECK(built.lines.contains("because its service has the key build"));
  CHECK(sent.deploy(ResolveImage::kAlways, LoadedOrigin::kEarlier, {{kName, digest_of('1')}}) ==
        "1");
  CHECK(sent.lines.contains("because this deploy has sent it"));
  CHECK(old.deploy(ResolveImage::kAlways) == "1");
  CHECK(old.lines.contains("because a manager has an older edgeswarm"));
}

TEST_CASE("after a pull, no edit brings the loaded image back, but loading it again does") {
  Site site;
  site.load(kManager, '1');
  REQUIRE(site.deploy(ResolveImage::kAlways) == "9");
  site.service.own_container().env = {"A=1"};
  CHECK(site.deploy(ResolveImage::kChanged, unavailable("no route")) == "9");
  site.load(kManager, '1');
  CHECK(site.deploy(ResolveImage::kChanged) == "1");
}

TEST_CASE("a deploy fails without the build that was just loaded on its service's board") {
  Site site;
  site.load(kManager, '1');
  site.load(kWorker, '2');
  CHECK(site.deploy(ResolveImage::kChanged) == "1");  // The worker does not run the service.
  site.service.spec.task.own().placement.constraints = {"node.hostname==w1"};
  CHECK(site.deploy(ResolveImage::kChanged) == "1");  // Its load is older than a release.
  site.load(kWorker, '3');
  CHECK(
      site.deploy(ResolveImage::kChanged)
          .contains("would not get the build 333333333333 of app:1, which was just loaded on w1"));
  site.load(kManager, '3');
  CHECK(site.deploy(ResolveImage::kChanged) == "3");
}

}  // namespace

}  // namespace es::planner
