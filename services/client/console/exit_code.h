#pragma once
// The exit codes of commands.

#include "core/base/result.h"

namespace es::client {

constexpr int kExitSuccess = 0;
constexpr int kExitFailure = 1;        // an error of the daemon or the system
constexpr int kExitUsage = 2;          // an invalid command line
constexpr int kExitInterrupted = 130;  // as a shell reports SIGINT

inline int exit_code_of(const Error& error) {
  return error.reason == Reason::kInterrupted ? kExitInterrupted : kExitFailure;
}

}  // namespace es::client
