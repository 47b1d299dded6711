#include "services/client/console/table.h"

#include <algorithm>

#include "core/base/printable.h"
#include "services/client/console/human.h"

namespace es::client {

namespace {

constexpr size_t kGap = 3;              // Docker's
constexpr size_t kMinColumnWidth = 10;  // Docker's, with the gap
constexpr size_t kNarrowGap = 2;        // the least that differs from a space within a cell
constexpr size_t kNoteIndent = 4;
constexpr size_t kMinCutWidth = 8;  // a shorter rest of a name says nothing; let the line wrap

struct Layout {
  std::vector<size_t> shown;   // indexes of columns
  std::vector<size_t> widths;  // of those, without the gap
  size_t gap = kGap;
  size_t min_width = kMinColumnWidth;

  size_t cell(size_t i) const {
    return i + 1 == shown.size() ? widths[i] : std::max(widths[i] + gap, min_width);
  }
  size_t total() const {
    size_t sum = 0;
    for (size_t i = 0; i < shown.size(); ++i) sum += cell(i);
    return sum;
  }
  void hide(size_t i) {
    shown.erase(shown.begin() + static_cast<std::ptrdiff_t>(i));
    widths.erase(widths.begin() + static_cast<std::ptrdiff_t>(i));
  }
};

size_t natural_width(const Table& table, size_t column) {
  size_t width = text_width(table.columns[column].header);
  for (const auto& row : table.rows) width = std::max(width, text_width(row[column]));
  return width;
}

bool is_empty(const Table& table, size_t column) {
  return std::ranges::all_of(table.rows, [&](const auto& row) { return row[column].empty(); });
}

Layout make_layout(const Table& table) {
  Layout layout;
  for (size_t column = 0; column < table.columns.size(); ++column) {
    layout.shown.push_back(column);
    layout.widths.push_back(natural_width(table, column));
  }
  return layout;
}

void drop_empty(const Table& table, Layout& layout) {
  for (size_t i = layout.shown.size(); i-- > 0;) {
    if (!table.rows.empty() && is_empty(table, layout.shown[i])) layout.hide(i);
  }
}

// Hides the columns that have notes. Returns false if there are none.
bool drop_note_columns(const Table& table, Layout& layout) {
  const size_t count = layout.shown.size();
  for (size_t i = count; i-- > 0;) {
    if (table.columns[layout.shown[i]].has_notes) layout.hide(i);
  }
  return layout.shown.size() < count;
}

bool has_names(const TableColumn& column) {
  return column.header.ends_with("NAME") || column.header == "NAMES";
}

// No column gets narrower than its `min_width` or `floor_width`, whichever is less.
void shrink_columns(const Table& table, Layout& layout, size_t terminal_columns, size_t floor_width,
                    bool spares_names = false) {
  for (size_t too_much = layout.total(); too_much > terminal_columns; --too_much) {
    size_t widest = layout.shown.size();
    for (size_t i = 0; i < layout.shown.size(); ++i) {
      const TableColumn& column = table.columns[layout.shown[i]];
      const bool may_shrink = column.min_width != 0 && !(spares_names && has_names(column)) &&
                              layout.widths[i] > std::min(column.min_width, floor_width);
      if (may_shrink && (widest == layout.shown.size() || layout.widths[i] > layout.widths[widest]))
        widest = i;
    }
    if (widest == layout.shown.size()) return;
    --layout.widths[widest];
  }
}

// Hides columns until the others fit with whole names, or until none is left to hide.
void make_room_for_names(const Table& table, Layout& layout, size_t terminal_columns) {
  if (std::ranges::none_of(table.columns, has_names)) return;
  for (const std::string_view header :
       {"ENGINE VERSION", "SCOPE", "DRIVER", "ID", "NETWORK ID", "CONTAINER ID", "MODE", "UPDATED",
        "CREATED", "DESIRED STATE", "IMAGE", "PIDS", "NET I/O"}) {
    Layout narrowest = layout;
    shrink_columns(table, narrowest, terminal_columns, SIZE_MAX, true);
    if (narrowest.total() <= terminal_columns) break;
    for (size_t i = layout.shown.size(); i-- > 0;) {
      if (table.columns[layout.shown[i]].header == header) layout.hide(i);
    }
  }
  shrink_columns(table, layout, terminal_columns, SIZE_MAX, true);
}

std::string fit_cell(const TableColumn& column, std::string text, size_t width) {
  for (size_t start = 0; column.has_paths && text_width(text) > width; start = sizeof "…") {
    const size_t slash = text.find('/', start);
    if (slash == text.npos) break;
    text.replace(0, slash, "…");
  }
  if (!column.keeps_end || text_width(text) <= width) return ellipsis(text, width);
  std::string_view end = text;
  // A code point has at most 4 bytes. The limit keeps the loop short for a very long cell.
  end.remove_prefix(end.size() - std::min(end.size(), 4 * width));
  while (text_width(end) > width / 2 || !is_utf8(end)) end.remove_prefix(1);
  return ellipsis(text, width - text_width(end)) + std::string(end);
}

std::string render_row(const Table& table, const Layout& layout,
                       const std::vector<std::string>& cells) {
  std::string line;
  for (size_t i = 0; i < layout.shown.size(); ++i) {
    const std::string cell =
        fit_cell(table.columns[layout.shown[i]], cells[layout.shown[i]], layout.widths[i]);
    line += cell;
    line.append(layout.cell(i) - std::min(layout.cell(i), text_width(cell)), ' ');
  }
  line.erase(line.find_last_not_of(' ') + 1);
  return line + "\n";
}

std::string render_note(const std::string& note, size_t terminal_columns) {
  if (note.empty()) return {};
  if (terminal_columns == 0) return std::string(kNoteIndent, ' ') + note + "\n";
  std::string lines;
  for (const std::string& line :
       wrap(note, terminal_columns - std::min(terminal_columns, kNoteIndent)))
    lines += std::string(kNoteIndent, ' ') + line + "\n";
  return lines;
}

}  // namespace

std::string Table::render(size_t terminal_columns) const {
  Table shown{columns, rows, notes};
  for (auto& row : shown.rows) {
    for (std::string& cell : row) cell = one_line(cell);
  }
  for (std::string& note : shown.notes) note = one_line(note);
  return shown.render_clean(terminal_columns);
}

std::string Table::render_clean(size_t terminal_columns) const {
  Layout layout = make_layout(*this);
  const auto is_too_wide = [&] {
    return terminal_columns != 0 && layout.total() > terminal_columns;
  };
  if (is_too_wide()) {
    layout.gap = kNarrowGap;
    layout.min_width = 0;
  }
  if (is_too_wide()) drop_empty(*this, layout);
  const bool shows_notes = std::ranges::none_of(columns, &TableColumn::has_notes) ||
                           (is_too_wide() && drop_note_columns(*this, layout));
  if (is_too_wide()) make_room_for_names(*this, layout, terminal_columns);
  if (is_too_wide()) shrink_columns(*this, layout, terminal_columns, SIZE_MAX);
  if (is_too_wide()) shrink_columns(*this, layout, terminal_columns, kMinCutWidth);
  std::vector<std::string> headers;
  for (const TableColumn& column : columns) headers.push_back(column.header);
  std::string out = render_row(*this, layout, headers);
  for (size_t i = 0; i < rows.size(); ++i) {
    out += render_row(*this, layout, rows[i]);
    if (shows_notes && i < notes.size()) out += render_note(notes[i], terminal_columns);
  }
  return out;
}

}  // namespace es::client
