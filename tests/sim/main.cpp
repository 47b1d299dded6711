// simulate: runs simulated clusters, one seed after the other.
//
//     simulate [--seeds N] [--from S] [--seed S] [--twice K] [--jobs J] [--trace [LINES]] [--hash]
//              [--no-shrink] [--stacks|--placement|--channels|--successions|--restores]
//     simulate --raft [--seeds N] [--from S] [--seed S]
//     simulate --speed
//     simulate --nodes N
//
// --seed runs one seed. --twice runs each K-th seed a second time and compares the traces. --jobs
// runs the seeds in J processes. If a seed fails, simulate shrinks it and prints the end of its
// trace; --trace always prints the end of the trace. --hash prints each seed's trace hash. --raft
// runs Raft alone (tests/sim/raft_run.h), with more faults and many more seeds a second.
// With --stacks, each seed has the releases of a drawn stack, and no other clients. With
// --placement, it has unequal boards, and a stack that hardly fits. With --channels, a small site gets
// the bundles of a publisher. With --successions, boards die, get spares, and return. --restores runs
// only the seeds that end with the restore of a backup.

#include <malloc.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <vector>

#include "tests/sim/large_cluster.h"
#include "tests/sim/raft_run.h"
#include "tests/sim/shrink.h"
#include "tests/sim/simulation.h"
#include "tests/sim/speed.h"

namespace {

using es::sim::SimulationPlan;
using es::sim::SimulationResult;

constexpr size_t kTraceLines = 60;
// Bounds the time for shrinking: each attempt is a whole simulation run.
constexpr int kMaxShrinkRuns = 120;

struct Arguments {
  bool raft = false;
  bool speed = false;
  bool only_restores = false;
  es::sim::Load load = es::sim::Load::kMixed;
  uint64_t seeds = 500;
  uint64_t from = 1;
  uint64_t twice = 10;
  uint64_t jobs = 1;
  uint64_t trace = 0;
  uint64_t hash = 0;
  uint64_t shrink = 1;
  uint64_t nodes = 0;
};

struct Totals {
  uint64_t passed = 0;
  uint64_t failed = 0;
  uint64_t steps = 0;
  double virtual_s = 0;
  double real_s = 0;
};

bool parse_number(const char* text, uint64_t& out) {
  const char* end = text + std::strlen(text);
  return std::from_chars(text, end, out).ptr == end;
}

bool parse(int argc, char** argv, Arguments& out) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view option = argv[i];
    if (option == "--raft" || option == "--speed") {
      (option == "--raft" ? out.raft : out.speed) = true;
      continue;
    }
    if (option == "--stacks" || option == "--placement") {
      out.load = option == "--stacks" ? es::sim::Load::kStack : es::sim::Load::kPlacement;
      continue;
    }
    if (option == "--restores") {
      out.only_restores = true;
      continue;
    }
    if (option == "--channels" || option == "--successions") {
      out.load = option == "--channels" ? es::sim::Load::kChannel : es::sim::Load::kSuccession;
      continue;
    }
    if (option == "--hash" || option == "--no-shrink") {
      if (option == "--hash")
        out.hash = 1;
      else
        out.shrink = 0;
      continue;
    }
    uint64_t value = 0;
    const bool has_value = i + 1 < argc && parse_number(argv[i + 1], value);
    if (option == "--trace") {
      out.trace = has_value ? value : kTraceLines;
      i += has_value;
      continue;
    }
    if (!has_value) return false;
    ++i;
    if (option == "--seeds")
      out.seeds = value;
    else if (option == "--from")
      out.from = value;
    else if (option == "--twice")
      out.twice = value;
    else if (option == "--nodes")
      out.nodes = value;
    else if (option == "--jobs")
      out.jobs = value == 0 ? 1 : value;
    else if (option == "--seed") {
      out.from = value;
      out.seeds = 1;
      out.twice = 1;
    } else {
      return false;
    }
  }
  return true;
}

unsigned long long number(uint64_t value) { return static_cast<unsigned long long>(value); }

void print_trace(const SimulationResult& result) {
  for (const std::string& line : result.trace) std::printf("  %s\n", line.c_str());
}

// Prints the shrunk plan and how it fails.
void report_failure(SimulationPlan plan, const SimulationResult& failed,
                    const Arguments& arguments) {
  std::printf("FAIL seed %llu: %s\n", number(plan.seed), failed.violation.c_str());
  std::fflush(stdout);
  if (arguments.shrink != 0) plan = es::sim::shrink(std::move(plan), failed, kMaxShrinkRuns);
  plan.trace_lines = arguments.trace == 0 ? kTraceLines : arguments.trace;
  const SimulationResult shortest = es::sim::run_simulation(plan);
  std::printf("  shortest run: clients act for %lld ms; %zu of %zu faults\n",
              static_cast<long long>(shortest.load_time.ms()),
              plan.faults ? plan.faults->size() : failed.faults.size(), failed.faults.size());
  for (size_t i = 0; i < failed.faults.size(); ++i) {
    const bool kept = !plan.faults ||
                      std::find(plan.faults->begin(), plan.faults->end(), i) != plan.faults->end();
    if (kept) std::printf("    %s\n", failed.faults[i].c_str());
  }
  std::printf("  ends in: %s\n", shortest.violation.c_str());
  print_trace(shortest);
}

// The current seed, for the message of a process that crashes.
volatile sig_atomic_t current_seed = 0;

SimulationResult run_seed(uint64_t seed, const Arguments& arguments) {
  SimulationPlan plan;
  plan.seed = seed;
  plan.load = arguments.load;
  current_seed = static_cast<sig_atomic_t>(seed);
  plan.trace_lines = arguments.trace;
  SimulationResult result = es::sim::run_simulation(plan);
  if (result.violation.empty() && arguments.twice != 0 && seed % arguments.twice == 0) {
    if (es::sim::run_simulation(plan).trace_hash != result.trace_hash) {
      result.violation = "the same seed gave another trace";
      std::printf("FAIL seed %llu: %s\n", number(seed), result.violation.c_str());
      return result;
    }
  }
  if (!result.violation.empty())
    report_failure(plan, result, arguments);
  else if (arguments.trace != 0)
    print_trace(result);
  if (arguments.seeds == 1 || arguments.hash != 0) {
    std::printf("seed %llu: trace %016llx, %llu steps\n", number(seed), number(result.trace_hash),
                number(result.steps));
  }
  std::fflush(stdout);
  return result;
}

// The CPU time of this process, so other load on the machine does not count.
double cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_utime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec) / 1e6;
}

// Runs every jobs-th seed, beginning with number `job`.
Totals run_job(uint64_t job, const Arguments& arguments) {
  Totals totals;
  const double began = cpu_seconds();
  for (uint64_t i = job; i < arguments.seeds; i += arguments.jobs) {
    const uint64_t seed = arguments.only_restores ? es::sim::next_restore_seed(arguments.from) +
                                                        i * es::sim::kRestoreSeedInterval
                                                  : arguments.from + i;
    const SimulationResult result = run_seed(seed, arguments);
    ++(result.violation.empty() ? totals.passed : totals.failed);
    totals.steps += result.steps;
    totals.virtual_s += static_cast<double>(result.virtual_time.ms()) / 1e3;
  }
  totals.real_s = cpu_seconds() - began;
  return totals;
}

// Runs each job in its own process, which sends its totals through a pipe. A job that dies counts
// as failed.
Totals run_jobs(const Arguments& arguments) {
  if (arguments.jobs == 1) return run_job(0, arguments);
  std::vector<std::pair<pid_t, int>> jobs;
  for (uint64_t job = 0; job < arguments.jobs; ++job) {
    int ends[2];
    if (pipe(ends) != 0) return {0, 1, 0, 0, 0};
    const pid_t child = fork();
    if (child == 0) {
      const Totals totals = run_job(job, arguments);
      const bool sent = write(ends[1], &totals, sizeof totals) == sizeof totals;
      _exit(sent ? 0 : 1);
    }
    close(ends[1]);
    jobs.emplace_back(child, ends[0]);
  }
  Totals sum;
  for (const auto& [child, end] : jobs) {
    Totals totals;
    if (read(end, &totals, sizeof totals) != sizeof totals) totals = {0, 1, 0, 0, 0};
    close(end);
    int status = 0;
    waitpid(child, &status, 0);
    sum.passed += totals.passed;
    sum.failed += totals.failed;
    sum.steps += totals.steps;
    sum.virtual_s += totals.virtual_s;
    sum.real_s += totals.real_s;
  }
  return sum;
}

int measure_speed() {
  es::sim::SpeedBenchmark speed;
  constexpr es::Duration kTime = es::minutes(20);
  const double began = cpu_seconds();
  const uint64_t steps = speed.run(kTime);
  const double took = cpu_seconds() - began;
  std::printf(
      "three managers and five agents: %llu steps in %.2f s, %.0f times real time on one core\n",
      number(steps), took, static_cast<double>(kTime.ms()) / 1e3 / took);
  return 0;
}

int check_large_cluster(uint64_t nodes) {
  const double began = cpu_seconds();
  const std::string error = es::sim::run_large_cluster(nodes);
  std::printf("%s a cluster of %llu nodes (%.1f s of processor time)%s%s\n",
              error.empty() ? "ok" : "FAIL", number(nodes), cpu_seconds() - began,
              error.empty() ? "" : ": ", error.c_str());
  std::printf("%d passed, %d failed\n", error.empty() ? 1 : 0, error.empty() ? 0 : 1);
  return error.empty() ? 0 : 1;
}

void report_crash(int signal) {
  char text[64];
  const int size = std::snprintf(text, sizeof text, "FAIL seed %lld: signal %d\n",
                                 static_cast<long long>(current_seed), signal);
  static_cast<void>(!write(STDOUT_FILENO, text, static_cast<size_t>(size)));
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace

int main(int argc, char** argv) {
  // The simulator often allocates and frees blocks of half a megabyte. Keeping the memory costs
  // less than asking the kernel for new pages each time.
  mallopt(M_MMAP_THRESHOLD, 256 << 20);
  mallopt(M_TRIM_THRESHOLD, 256 << 20);
  Arguments arguments;
  if (!parse(argc, argv, arguments)) {
    std::fprintf(stderr,
                 "usage: simulate [--raft | --speed | --nodes N] [--seeds N] [--from S] [--seed S] "
                 "[--twice K] [--jobs J] "
                 "[--trace [LINES]] [--hash] [--no-shrink]\n");
    return 2;
  }
  if (arguments.raft) return es::sim::run_raft_seeds(arguments.from, arguments.seeds);
  if (arguments.speed) return measure_speed();
  if (arguments.nodes != 0) return check_large_cluster(arguments.nodes);
  std::signal(SIGABRT, report_crash);
  std::signal(SIGSEGV, report_crash);
  const Totals totals = run_jobs(arguments);
  std::printf(
      "%llu steps in %llu seeds, %.0f times real time on one core\n%llu passed, %llu failed\n",
      number(totals.steps), number(arguments.seeds),
      totals.real_s > 0 ? totals.virtual_s / totals.real_s : 0.0, number(totals.passed),
      number(totals.failed));
  return totals.failed == 0 ? 0 : 1;
}
