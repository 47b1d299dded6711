#pragma once
// Gives one volume of a running cluster the data of an archive (docs/decisions/0077).

#include <string>

#include "core/model/meta.h"
#include "platform/linux/layers/byte_source.h"
#include "services/client/console/console.h"
#include "services/client/console/exit_code.h"

namespace es::client::backup {

// Errors: kNotFound unless the copy that restore_volume() would replace is on `node`, a host name or
// an ID; those of the API.
Status check_volume_on_node(const std::string& endpoint, const std::string& name,
                            const std::string& node);

// Imports the archive beside the volume, and has the cluster exchange the two while their tasks are
// stopped. A volume that no node has is created, with `labels`. `node` chooses among several copies.
// Errors: those of `archive` and of the API; the volume then has its old data, or gets the new.
Status restore_volume(const Console& console, const std::string& endpoint, const std::string& name,
                      const std::string& node, const Labels& labels, layers::ByteSource& archive);

}  // namespace es::client::backup
