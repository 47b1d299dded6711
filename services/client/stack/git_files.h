#pragma once
// Asks git about the files of a bound path. Paths are as in a layers::FileList.

#include <optional>
#include <string>
#include <vector>

#include "services/client/stack/merge_decision.h"
#include "services/client/stack/project_path.h"

namespace es::client {

// Returns the data files of `files` that git tracks; none without git.
std::vector<std::string> tracked_data_of(const ProjectPath& source, const layers::FileList& files);

// `missing` are files that the source has lost. Returns nothing if the source is in no repository, or
// git is not installed.
std::optional<IgnoredFiles> find_ignored_files(const ProjectPath& source,
                                               const std::vector<std::string>& missing);

}  // namespace es::client
