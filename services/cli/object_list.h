#pragma once
// The `ls` commands that show one row for each object, ordered by the column "Name".

#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "services/cli/command.h"
#include "services/cli/engine.h"
#include "services/cli/listing.h"

namespace es::cli {

// How a list of Docker's API differs from the others.
struct ListSource {
  bool with_status = false;      // ask for the counts of tasks
  const char* inside = nullptr;  // the answer is an object, with the list at this JSON pointer
};

// "secret ls" lists /secrets. Returns the exit code. Errors: those of the daemon and of --format.
Result<int> list_objects(Call& call, std::initializer_list<std::string_view> examples,
                         std::vector<ListingColumn> columns,
                         const std::function<std::vector<std::string>(const Json& object)>& row_of,
                         const ListSource& source = {});

}  // namespace es::cli
