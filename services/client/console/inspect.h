#pragma once
// Output of all `inspect` commands.

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/console/document.h"

namespace es::client {

// Prints an indented JSON array if `format` is empty, one object per line if it is "json", or else
// the template for each document. Errors: kInvalid (the template).
Status print_documents(const Console& console, const std::vector<Json>& documents,
                       const std::string& format);

// Prints one document without an array, for `info` and `version`.
Status print_document(const Console& console, const Json& document, const std::string& format);

// Returns a line "Name:      value" that starts with `indent` spaces, with the value at `column`.
std::string pretty_line(size_t indent, const std::string& name, const std::string& value,
                        size_t column = 24);
// The same, but nothing if the value is empty.
std::string optional_line(size_t indent, const std::string& name, const std::string& value);
// Returns a line "NAME=VALUE" for each label, with `bullet` before it.
std::string label_lines(const std::string& bullet, const Json& labels);

// Joins the texts at `pointer` in the elements of `list`; by default, the elements themselves.
std::string list_text(const Json& list, const char* separator, const char* pointer = "");

}  // namespace es::client
