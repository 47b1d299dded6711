#pragma once
// Lookup: finds an object by its full ID, then by name, then by a prefix of its ID.

#include <string>

#include "core/base/result.h"
#include "core/ports/images.h"
#include "core/state/draft.h"
#include "core/state/tables.h"

namespace es::daemon::api {

// Errors, with Docker's messages: kNotFound; kInvalid if several objects match. A node's name is
// its host name.
Result<state::Ref<Node>> find_node(const state::Tables& tables, const std::string& text);
Result<state::Ref<Service>> find_service(const state::Tables& tables, const std::string& text);
Result<state::Ref<Network>> find_network(const state::Tables& tables, const std::string& text);
Result<state::Ref<StoredFile>> find_file(const state::Tables& tables, FileKind kind,
                                         const std::string& text);
// Returns null if there is none.
state::Ref<StoredFile> file_named(const state::Draft& draft, FileKind kind,
                                  const std::string& name);
Result<ports::Image> find_image(const ports::Images& images, const std::string& text);
// Only by ID or a prefix of it.
Result<state::Ref<Task>> find_task(const state::Tables& tables, const std::string& text);

// "web.3"; for a task of a global service "web.<node id>".
std::string task_name(const Task& task);
// "web.1.<task id>", which no other task has.
std::string full_task_name(const Task& task);

}  // namespace es::daemon::api
