#pragma once
// remove_tree: like "rm -r", but safe if the tree is hostile.

#include <string>

#include "core/base/result.h"

namespace es::os {

// Removes a file, or a directory with all its contents, at any depth. Needs only two descriptors,
// because it moves subdirectories that are not empty up to the top directory first. After a failure
// or a power cut, the remaining files are still below `name`. Never follows links. Succeeds if
// `name` does not exist. Errors: kIo.
Status remove_tree(int parent, const std::string& name);
// Removes the file or directory tree at the absolute `path`. Never follows a link in the tree.
// Succeeds if `path` does not exist. Errors: kIo.
Status remove_tree(const std::string& path);

}  // namespace es::os
