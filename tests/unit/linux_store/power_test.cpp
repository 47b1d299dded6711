// Power cuts after every single operation of a workload, and again during and after the recovery:
// everything that was acknowledged is there. As controls, the same harness must find losses on
// disks that break the promises of disk.h.

#include <doctest.h>

#include <cstdlib>

#include "tests/unit/linux_store/fixture.h"

namespace es::store {

namespace {

using Kind = Operation::Kind;
// The content after each acknowledgement. A start counts as one, because the node acts on what it
// has loaded.
using Models = std::vector<ports::Loaded>;

struct Experiment {
  Cut how;
  uint32_t alignment_bytes = 4096;
  uint64_t batches = 40;
  Sample start = {};
  size_t nested_every = 0;  // operations; 0: no second cut
  bool starts_damaged = false;
  std::string never_synced = {};

  // Small, so that there are checkpoints of both kinds, and the log grows.
  Geometry geometry() const {
    return {alignment_bytes, 256 << 10, alignment_bytes < 16384 ? 28u << 10 : 128u << 10};
  }
};

struct Findings {
  int outages = 0;
  int lost = 0;     // an acknowledged batch is missing
  int refused = 0;  // the store does not open, or reports damage
  int wrong = 0;    // the content never existed
  std::string first;

  void add(int& count, const std::string& what) {
    ++count;
    if (first.empty()) first = what;
  }
  int failures() const { return lost + refused + wrong; }
};

// Starts the store, commits `count` batches, and shuts it down cleanly.
bool run_workload(PowerDisk& disk, const Experiment& experiment, uint64_t count, Prng& prng,
                  Models& models) {
  disk.never_synced = experiment.never_synced;
  ports::Loaded content;
  const auto opened = open_on(disk, content, experiment.geometry());
  if (!opened.ok()) return false;
  EdgeDb& store = **opened;
  for (uint64_t done = 0; done <= count; ++done) {
    disk.mark(Kind::kBegin, models.size());
    if (done > 0) {
      const ports::Batch batch = random_batch(content, prng);
      apply_to(content, batch);
      if (!store.commit({&batch}).ok()) return false;
    }
    disk.mark(Kind::kAcknowledged, models.size());
    models.push_back(content);
    if (done > 0 && store.wants_checkpoint() && !store.checkpoint().ok()) return false;
  }
  return store.finish().ok();
}

void check_outage(const Experiment& experiment, const Outage& outage, const Models& models,
                  Findings& findings) {
  ++findings.outages;
  PowerDisk disk(outage);
  ports::Loaded loaded;
  const auto store = EdgeDb::open(disk, key(1), experiment.geometry(), loaded);
  if (!store.ok()) return findings.add(findings.refused, store.error().message);
  for (const std::string& notice : (*store)->notices()) {
    if (notice.find("damaged") != notice.npos && !experiment.starts_damaged)
      return findings.add(findings.refused, notice);
  }
  // Start with the newest, because two batches may have the same result.
  for (uint64_t number = outage.begun + 1; number-- > 0;) {
    if (!same(loaded, models[number])) continue;
    if (number < outage.acknowledged)
      findings.add(findings.lost, "batch " + std::to_string(outage.acknowledged) + " is lost");
    return;
  }
  findings.add(findings.wrong, "the loaded content was never written");
}

// Recovers on `disk` and writes some more, with a power cut after each of these operations.
void cut_recovery(const Experiment& experiment, PowerDisk disk, Models models, Prng& prng,
                  Findings& findings) {
  const size_t begin = disk.trace.operations.size();
  if (!run_workload(disk, experiment, 2, prng, models))
    return findings.add(findings.refused, "the store does not recover");
  for (size_t upto = begin; upto <= disk.trace.operations.size(); ++upto)
    check_outage(experiment, disk.trace.cut(upto, experiment.how, prng), models, findings);
}

Findings cut_everywhere(const Experiment& experiment) {
  Findings findings;
  PowerDisk disk(experiment.start.files);
  Prng prng(experiment.alignment_bytes + experiment.how.kind);
  Models models{experiment.start.content};
  REQUIRE(run_workload(disk, experiment, experiment.batches, prng, models));
  const auto is_nested = [&](size_t upto) {  // each kind of cut takes other operations
    return (upto + 4 * experiment.how.kind) % experiment.nested_every == 0;
  };
  for (size_t upto = 0; upto <= disk.trace.operations.size(); ++upto) {
    const Outage outage = disk.trace.cut(upto, experiment.how, prng);
    check_outage(experiment, outage, models, findings);
    if (experiment.nested_every == 0 || !is_nested(upto)) continue;
    const Models known(models.begin(), models.begin() + static_cast<ptrdiff_t>(outage.begun) + 1);
    // The first interruption is this power cut, or a kill -9 at the same moment.
    cut_recovery(experiment, prng.chance(1, 2) ? PowerDisk(outage) : PowerDisk(disk.trace, upto),
                 known, prng, findings);
  }
  return findings;
}

// Runs it with every kind of cut. Returns the number of outages.
int check_all_cuts(Experiment experiment) {
  int outages = 0;
  for (const Cut::Kind kind :
       {Cut::kLoseAll, Cut::kKeepAll, Cut::kReorder, Cut::kTorn, Cut::kGarbage}) {
    experiment.how = {kind, experiment.alignment_bytes};
    const Findings found = cut_everywhere(experiment);
    CAPTURE(experiment.alignment_bytes);
    CAPTURE(kind);
    CHECK_MESSAGE(found.failures() == 0, found.first);
    outages += found.outages;
  }
  return outages;
}

uint64_t thoroughness() {  // use ES_THOROUGH=20 for a long run
  const char* text = std::getenv("ES_THOROUGH");
  return text != nullptr ? std::strtoull(text, nullptr, 10) : 1;
}

}  // namespace

TEST_CASE(
    "slow: a power cut after any operation, and another one during the recovery, loses nothing") {
  int outages = 0;
  for (const uint32_t alignment : {512u, 4096u, 16384u}) {
    outages += check_all_cuts({.how = {},
                               .alignment_bytes = alignment,
                               .batches = 40 * thoroughness(),
                               .nested_every = 19});
  }
  MESSAGE(outages << " power cuts");
  CHECK(outages >= 10'000);
}

TEST_CASE("a power cut after any operation of a short run loses nothing") {
  const Findings found = cut_everywhere({.how = {Cut::kGarbage, 4096}, .batches = 12});
  CHECK_MESSAGE(found.failures() == 0, found.first);
}

TEST_CASE("slow: any sync fails, the store is reopened, and a power cut loses nothing") {
  const Experiment experiment{.how = {Cut::kGarbage, 4096}};
  Findings found;
  for (int nth = 1;; ++nth) {
    PowerDisk disk;
    disk.fail_sync = nth / 2 + 1;
    disk.surviving_writes = nth % 2;
    Prng prng(7);
    Models models(1);
    if (run_workload(disk, experiment, 20, prng, models)) break;
    REQUIRE(disk.fail_sync == 0);
    REQUIRE(disk.probe().ok());
    cut_recovery(experiment, disk, models, prng, found);
  }
  MESSAGE(found.outages << " power cuts");
  CHECK(found.outages > 1000);
  CHECK_MESSAGE(found.failures() == 0, found.first);
}

TEST_CASE("control: after a failed sync, a write can be read, but never becomes durable") {
  PowerDisk disk(Files{{"file", "old"}});
  disk.fail_sync = 1;
  REQUIRE(disk.write("file", 0, "new").ok());
  REQUIRE_FALSE(disk.sync("file").ok());
  REQUIRE(disk.sync("file").ok());
  CHECK(disk.read("file", 0, 3).value() == "new");
  disk.drop_cache("file");
  CHECK(disk.read("file", 0, 3).value() == "old");
}

TEST_CASE("slow: the alignment is changed, with a power cut after any operation") {
  for (const uint32_t alignment : {512u, 16384u}) {
    const Findings found = cut_everywhere(
        {{Cut::kGarbage, std::min(alignment, 4096u)}, alignment, 8, crashed_sample(), 10});
    CHECK_MESSAGE(found.failures() == 0, found.first);
  }
}

TEST_CASE("slow: a repair with a power cut after any operation still reports the loss") {
  for (const std::string name : {kLogFile, kPagesFile}) {
    CAPTURE(name);
    Sample sample = crashed_sample(5000);
    // In a record that has no copy, or in a page of Raft's log.
    sample.files[name][name == kLogFile ? 8192 + 100 : kFirstPageOffset + 8 * 4096 + 100] ^= 1;
    PowerDisk disk(sample.files);
    REQUIRE(open_on(disk, sample.content).ok());
    REQUIRE(sample.content.lost);
    check_all_cuts({.how = {}, .batches = 2, .start = sample, .starts_damaged = true});
  }
}

TEST_CASE("slow: control: the harness finds losses if the disk ignores a sync") {
  for (const std::string name : {kLogFile, kPagesFile, "snapshot-1", "."}) {
    CAPTURE(name);
    const Findings found = cut_everywhere({.how = {Cut::kLoseAll}, .never_synced = name});
    CHECK(found.failures() > 10);
  }
}

TEST_CASE("slow: control: the harness finds losses if the disk destroys more than the alignment") {
  CHECK(cut_everywhere({.how = {Cut::kGarbage, 4096}, .alignment_bytes = 512}).failures() > 5);
  CHECK(cut_everywhere({.how = {Cut::kGarbage, 16384}, .alignment_bytes = 4096}).failures() > 5);
}

TEST_CASE("a commit that is larger than the log is atomic, and the log shrinks again") {
  PowerDisk disk;
  Experiment experiment{.how = {Cut::kTorn}};
  Models models(1);
  const auto store = open_on(disk, models[0], experiment.geometry()).value();
  const size_t begin = disk.trace.operations.size();
  const ports::Batch batch = entries(1, 1, 1, 300'000);
  apply_to(models.emplace_back(), batch);
  disk.mark(Kind::kBegin, 1);
  REQUIRE(store->commit({&batch}).ok());
  disk.mark(Kind::kAcknowledged, 1);
  REQUIRE(store->checkpoint().ok());
  CHECK(disk.files[kLogFile].size() == experiment.geometry().max_log_bytes);
  Findings found;
  Prng prng(1);
  for (size_t upto = begin; upto <= disk.trace.operations.size(); ++upto)
    check_outage(experiment, disk.trace.cut(upto, experiment.how, prng), models, found);
  CHECK_MESSAGE(found.failures() == 0, found.first);
}

}  // namespace es::store
