#pragma once
// Keeps the daemon's memory out of swap space. Keys and secrets pass through many buffers, so all
// of it is locked.

#include "core/base/result.h"

namespace es::daemon {

// Locks each page of this process from its first use, so unused pages cost nothing. Programs that
// it starts do not inherit this (mlockall(2)). Errors: kIo without CAP_IPC_LOCK, unless
// RLIMIT_MEMLOCK is unlimited.
Status lock_memory();

}  // namespace es::daemon
