#pragma once
// Runs this program as process 1 of a container whose service uses --init. It forwards signals to
// the process that it starts, reaps other processes, and exits like the process that it started. It
// has the same path as Docker's: `/sbin/docker-init -- COMMAND ARGUMENT...`.
//
// With the command `--pause`, it starts nothing. It passes the first signal to the processes that
// `exec` has started, and exits when they have ended.

namespace es::daemon::shim {

// True if `name`, the program's argv[0], is that of the init.
bool is_init(const char* name);

// `command` ends with a null pointer. Returns the exit code: 128 + signal if a signal ended the
// command, 127 if it cannot be executed.
int run_init(char** command, char** envp);

}  // namespace es::daemon::shim
