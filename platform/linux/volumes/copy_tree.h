#pragma once
// copy_tree: like "cp -a", but safe if the source is hostile.

#include "core/base/result.h"

namespace es::volumes {

// Copies the content of the open directory `from` into the empty one `to`, with owners, modes,
// times, extended attributes and hard links. Never follows a link, and leaves out devices and
// sockets. Pre: nobody else can change either tree. Errors: kIo; kLimit if directories are nested
// deeper than os::kMaxDepth.
Status copy_tree(int from, int to);

// Copies the owner, mode, times and extended attributes of one open file. Errors: kIo.
Status copy_attributes(int from, int to);

// Moves a file between two open directories, unless `to` has that name. Returns false, and sets errno,
// after an error.
bool move_unless_taken(int from, int to, const char* name);

}  // namespace es::volumes
