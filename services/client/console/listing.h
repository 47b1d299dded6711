#pragma once
// Listing: prints the rows of all `ls` and `ps` commands: as Docker's table, with --format, or with
// -q.

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "services/client/console/console.h"

namespace es::client {

struct ListingColumn {
  std::string field;     // in templates and JSON: "DesiredState"
  std::string header;    // in tables: "DESIRED STATE"
  bool in_table = true;  // without --format
  size_t min_width = 0;  // this and the next two: see TableColumn
  bool has_notes = false;
  bool has_paths = false;
};

struct Listing {
  std::vector<ListingColumn> columns;
  std::vector<std::vector<std::string>> rows;
  std::vector<std::string> notes;  // see Table::notes

  void sort_by(std::string_view field);  // "web.2" before "web.10"
  // Returns the first column, with one line for each row.
  std::string ids() const;

  // `format` is the value of --format: "", "table", "json", "table {{.A}}\t{{.B}}", "{{.A}}".
  // Errors: kInvalid, kNotFound (a field).
  Status print(const Console& console, const std::string& format) const;
};

}  // namespace es::client
