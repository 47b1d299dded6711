#pragma once
// Processes. Other processes are referred to by a pidfd, because a PID can be reused.

#include <cstddef>
#include <string>

#include "platform/linux/os/file_handle.h"

namespace es::os {

// Returns a pidfd, which becomes readable when the process ends. Empty on failure, and errno says
// why: ENOSYS before Linux 5.3, ESRCH if there is no such process. See pidfd_open(2).
FileHandle open_process(int pid);
// Duplicates the descriptor `number` of `process`, a pidfd. Empty on failure, for example before
// Linux 5.6. See pidfd_getfd(2).
FileHandle copy_descriptor(const FileHandle& process, int number);

// Returns the path of this process's executable, even if an update has replaced that file. Empty
// without /proc.
std::string program_path();

// Returns the soft RLIMIT_NOFILE of this process.
size_t descriptor_limit();
// Raises the soft RLIMIT_NOFILE to `wanted`, or as far as the hard limit allows. Child processes
// inherit it.
void raise_descriptor_limit(size_t wanted);

// Returns the free pages of the heap to the system; free() does this only at the end of the heap.
// In release builds, also unmaps the program's code pages, which are mapped again on demand.
void release_free_memory();

// Gives each large allocation its own mapping, which free() returns to the system. By default,
// glibc stops doing so after the first one, and the heap of each thread keeps its peak size.
void map_large_allocations();

}  // namespace es::os
