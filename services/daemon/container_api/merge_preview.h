#pragma once
// Tells a client what a merge would do to a volume (docs/internals/design/releases.md#project-files).

#include <string>

#include "platform/linux/layers/file_list.h"
#include "services/shared/schema/stack.h"

namespace es::daemon::container_api {

// `directory` is that of the volume. It blocks while it reads the volume. Errors: kIo.
Result<schema::MergePreview> preview_of_merge(const std::string& directory,
                                              const layers::FileList& project);

}  // namespace es::daemon::container_api
