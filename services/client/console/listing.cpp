#include "services/client/console/listing.h"

#include <algorithm>

#include "core/base/printable.h"
#include "services/client/console/human.h"
#include "services/client/console/table.h"
#include "services/shared/json/format_template.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

using json::Json;

// Sorts the members by name, like Docker.
Json sorted_document(const Listing& listing, const std::vector<std::string>& row) {
  std::vector<std::pair<std::string, std::string>> members;
  for (size_t i = 0; i < listing.columns.size(); ++i)
    members.emplace_back(listing.columns[i].field, row[i]);
  std::ranges::sort(members);
  Json document = Json::object();
  for (auto& [name, value] : members) document[name] = std::move(value);
  return document;
}

size_t terminal_columns(const Console& console) {
  return console.is_terminal ? static_cast<size_t>(console.columns) : 0;
}

Status print_table(const Listing& listing, const Console& console) {
  Table table;
  table.notes = listing.notes;
  for (const ListingColumn& column : listing.columns) {
    if (column.in_table)
      table.columns.push_back(
          {column.header, column.min_width, column.has_notes, column.has_paths});
  }
  for (const auto& row : listing.rows) {
    auto& cells = table.rows.emplace_back();
    for (size_t i = 0; i < listing.columns.size(); ++i) {
      if (listing.columns[i].in_table) cells.push_back(row[i]);
    }
  }
  console.out(table.render(terminal_columns(console)));
  return {};
}

std::vector<std::string> split_tabs(const std::string& line) {
  std::vector<std::string> cells(1);
  for (const char c : line) {
    if (c == '\t')
      cells.emplace_back();
    else
      cells.back().push_back(c);
  }
  return cells;
}

// The template returns lines with tabs between the columns. For the header, it gets the headers of
// the fields as values.
Status print_template_table(const Listing& listing, const Console& console,
                            std::string_view format) {
  Json headers = Json::object();
  for (const ListingColumn& column : listing.columns) headers[column.field] = column.header;
  auto header = json::render_format(format, headers, json::FormatInput::kHeader);
  if (!header.ok() && header.error().code == Errc::kNotFound) return header.error();
  // A template can fit the rows and not the headers, for example if it loops over `split`.
  std::vector<std::string> titles = split_tabs(std::move(header).value_or(""));
  Table table;
  for (const auto& row : listing.rows) {
    ES_TRY(const std::string line,
           json::render_format(format, sorted_document(listing, row), json::FormatInput::kRow));
    table.rows.push_back(split_tabs(line));
    titles.resize(std::max(titles.size(), table.rows.back().size()));
  }
  for (auto& cells : table.rows) cells.resize(titles.size());
  for (std::string& title : titles) table.columns.push_back({std::move(title), 0});
  console.out(table.render(terminal_columns(console)));
  return {};
}

}  // namespace

void Listing::sort_by(std::string_view field) {
  const auto column = static_cast<size_t>(std::ranges::find(columns, field, &ListingColumn::field) -
                                          columns.begin());
  std::ranges::stable_sort(rows, natural_less,
                           [column](const auto& row) { return std::string_view(row[column]); });
}

std::string Listing::ids() const {
  std::string lines;
  for (const auto& row : rows) lines += row.front() + "\n";
  return lines;
}

Status Listing::print(const Console& console, const std::string& format) const {
  if (format.empty() || format == "table") return print_table(*this, console);
  if (format == "json") {
    for (const auto& row : rows)
      console.out(printable_json(json::print(sorted_document(*this, row))) + "\n");
    return {};
  }
  // Like Docker, ignores the spaces around the template.
  const bool is_table = format.starts_with("table");
  std::string_view text = std::string_view(format).substr(is_table ? 5 : 0);
  text = text.substr(0, text.find_last_not_of(' ') + 1);
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  ES_CHECK(json::check_format(text));
  if (is_table) return print_template_table(*this, console, text);
  std::string out;
  for (const auto& row : rows) {
    ES_TRY(const std::string line,
           json::render_format(text, sorted_document(*this, row), json::FormatInput::kRow));
    out += line + "\n";
  }
  console.out(out);
  return {};
}

}  // namespace es::client
