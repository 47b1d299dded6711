#pragma once
// Table: rows of text, aligned like Docker's tables, and narrower if the terminal is too small.

#include <string>
#include <vector>

namespace es::client {

struct TableColumn {
  std::string header;
  size_t min_width = 0;    // a narrow terminal truncates down to this width; 0: never
  bool has_notes = false;  // Table::notes has the full text of this column's cells
  bool has_paths = false;  // cells such as "registry/team/app:2" lose leading components first
  bool keeps_end = false;  // cells such as "shop_database.12" are cut in the middle
};

struct Table {
  std::vector<TableColumn> columns;
  std::vector<std::vector<std::string>> rows;
  // One for each row, or none at all. If no column has notes, they are always shown.
  std::vector<std::string> notes;

  // If `terminal_columns` is 0, there is no terminal, and nothing is cut. If a terminal is too
  // narrow, render() first makes the gaps smaller, then hides empty columns, then shows notes below
  // the rows instead of the columns that have notes, and then cuts texts, the widest column first.
  // Other commands need the column NAME, so it hides columns such as ID and MODE before it cuts that
  // one. It goes below a `min_width` only if all columns have reached theirs.
  std::string render(size_t terminal_columns) const;

 private:
  std::string render_clean(size_t terminal_columns) const;
};

}  // namespace es::client
