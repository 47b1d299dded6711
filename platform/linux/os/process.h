#pragma once
// Processes. Others are held by a descriptor, because their number may already belong to another
// one.

#include <cstddef>
#include <string>

#include "platform/linux/os/file_handle.h"

namespace es::os {

// The descriptor becomes readable when the process ends. Empty on failure, and errno says why:
// ENOSYS before Linux 5.3, ESRCH if there is no such process. See pidfd_open(2).
FileHandle open_process(int pid);
// A copy of a descriptor of that process. Empty on failure, for example before Linux 5.6. See
// pidfd_getfd(2).
FileHandle copy_descriptor(const FileHandle& process, int number);

// The path of this process's program, also if an update has replaced that file. Empty without /proc.
std::string program_path();

// How many descriptors this process can have open.
size_t descriptor_limit();
// Raises this limit to `wanted`, or as far as the hard limit allows. Child processes inherit it.
void raise_descriptor_limit(size_t wanted);

// Gives the free pages of the heap back to the system, which free() does only at the end of the
// heap. Also gives back code that was needed only for a while.
void release_free_memory();

}  // namespace es::os
