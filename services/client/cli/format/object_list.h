#pragma once
// The `ls` commands that show one row for each object, in order. For the group "stack", they show
// only the objects of the stack in their argument. Also the plain `rm` commands.

#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "services/client/cli/command.h"
#include "services/client/console/listing.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/stack_objects.h"

namespace es::client::cli {

// How a list of Docker's API differs from the others.
struct ListSource {
  bool with_status = false;            // ask for the counts of tasks
  const char* list_pointer = nullptr;  // where the list is, if the response is an object
  const char* path = nullptr;          // default: the plural of the command's group
  // So many columns at the end are not Docker's. They are left out if no row fills them, and become
  // notes in a narrow terminal.
  size_t extra_columns = 0;
};

// Runs an `ls` command; for example, "secret ls" lists /secrets. Returns the exit code. Errors:
// those of the daemon and of --format.
Result<int> list_objects(Call& call, std::initializer_list<std::string_view> examples,
                         std::vector<ListingColumn> columns,
                         const std::function<std::vector<std::string>(const Json& object)>& row_of,
                         const ListSource& source = {});

// Runs an `rm` command without flags: deletes `path`/NAME for each argument. Returns the exit code.
Result<int> remove_objects(Call& call, std::initializer_list<std::string_view> examples,
                           const std::string& path);

}  // namespace es::client::cli
