#include "services/daemon/upgrade/successor.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/model/cluster.h"
#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr const char* kTrialVariable = "EDGESWARM_TRIAL";
constexpr const char* kUnlockVariable = "EDGESWARM_UNLOCK_FD";
// A daemon reports three times in this period.
constexpr const char* kTrialWatchdogUs = "3000000";
constexpr size_t kMaxCommandLineBytes = 2 << 20;

}  // namespace

std::optional<uint32_t> trial_feature_level() {
  const char* const text = std::getenv(kTrialVariable);
  if (text == nullptr) return std::nullopt;
  return static_cast<uint32_t>(std::clamp<uint64_t>(parse_count(text).value_or(kFeatureLevel),
                                                    kMinFeatureLevel, kFeatureLevel));
}

crypto::Secret take_unlock_key() {
  const char* const text = std::getenv(kUnlockVariable);
  if (text == nullptr) return {};
  const int number = std::atoi(text);
  unsetenv(kUnlockVariable);
  if (number <= STDERR_FILENO) return {};
  const os::FileHandle pipe(number);
  crypto::Secret key(kUnlockKeyBytes);
  if (read(pipe.get(), key.data(), key.size()) != static_cast<ssize_t>(key.size())) return {};
  return key;
}

Successor::Successor(std::string program, std::string_view unlock_key)
    : program_(std::move(program)) {
  const std::string line =
      os::read_small_file("/proc/self/cmdline", kMaxCommandLineBytes).value_or("");
  for (std::string_view rest = line; !rest.empty(); rest = cut_at(rest, '\0').second)
    arguments_.emplace_back(cut_at(rest, '\0').first);
  for (char** one = environ; *one != nullptr; ++one) environment_.emplace_back(*one);
  if (int ends[2]; !unlock_key.empty() && pipe2(ends, O_CLOEXEC) == 0) {
    key_pipe_ = os::FileHandle(ends[0]);
    os::write_all(os::FileHandle(ends[1]).get(), unlock_key);
    set_variable(kUnlockVariable, std::to_string(ends[0]));
  }
  update_pointers();
}

void Successor::put_on_trial(uint32_t feature_level, const std::string& notify_socket) {
  set_variable(kTrialVariable, std::to_string(feature_level));
  set_variable("NOTIFY_SOCKET", notify_socket);
  set_variable("WATCHDOG_USEC", kTrialWatchdogUs);
  set_variable("WATCHDOG_PID", "0");
  update_pointers();
}

void Successor::set_variable(std::string_view name, const std::string& value) {
  const std::string prefix = std::string(name) + "=";
  std::erase_if(environment_, [&](const std::string& one) { return one.starts_with(prefix); });
  environment_.push_back(prefix + value);
}

void Successor::update_pointers() {
  pointers_.clear();
  for (auto* list : {&arguments_, &environment_}) {
    for (std::string& one : *list) pointers_.push_back(one.data());
    pointers_.push_back(nullptr);
  }
}

// A pending alarm and the signal mask would outlast execve(2).
void Successor::exec() const {
  alarm(0);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  if (key_pipe_) fcntl(key_pipe_.get(), F_SETFD, 0);
  execve(program_.c_str(), pointers_.data(), pointers_.data() + arguments_.size() + 1);
}

}  // namespace es::daemon
