#pragma once
// Finds an object by its full ID, then by name, then by a prefix of its ID.

#include <string>

#include "core/base/result.h"
#include "core/state/draft.h"
#include "core/state/tables.h"

namespace es::state {

// Errors, with Docker's messages: kNotFound; kInvalid if several objects match. A node's name is
// its host name.
Result<Ref<Node>> find_node(const Tables& tables, const std::string& text);
Result<Ref<Service>> find_service(const Tables& tables, const std::string& text);
Result<Ref<Network>> find_network(const Tables& tables, const std::string& text);
Result<Ref<StoredFile>> find_file(const Tables& tables, FileKind kind, const std::string& text);
// Returns null if there is none.
Ref<StoredFile> file_named(const Draft& draft, FileKind kind, const std::string& name);
// Only by ID or a prefix of it.
Result<Ref<Task>> find_task(const Tables& tables, const std::string& text);

}  // namespace es::state
