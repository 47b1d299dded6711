#pragma once
// Project: the compose files of a stack as one document.

#include <functional>
#include <string>
#include <vector>

#include "services/cli/compose/interpolation.h"

namespace es::cli::compose {

struct Project {
  std::string name;    // of the stack
  std::string directory;  // absolute; relative paths begin there
  Variables variables;
  Value document;
  std::vector<std::string> warnings;

  // Later files change earlier ones: they replace texts and commands, and add to mappings and other
  // lists. Errors: kInvalid.
  Status add_file(std::string_view text, const std::string& file);

  // Replaces "~", "." and "..".
  std::string absolute(const std::string& path) const;
  // The name in the cluster of an entry below networks, volumes, secrets or configs.
  std::string name_of(const Value& definition) const;
  // Finds such an entry, for `user`. Errors: kInvalid.
  Result<const Value*> find(const char* section, const std::string& key, const Value& user) const;
};

// "-" is standard input. Takes variables from this process, or else from `.env` beside the first
// file. Errors: kInvalid, kNotFound, kIo.
Result<Project> load_project(const std::vector<std::string>& paths, std::string name);

// YAML has several words for each. Errors: kInvalid.
Result<bool> truth_of(const Value& value);
// The stack uses the object, but does not own it.
bool is_external(const Value& definition);
// Checks that `map` is null, or a map with only "x-…" and the keys in `known`, which has spaces
// between them. Keys with the suffix "*" may have a list or map as their value. Errors: kInvalid.
Status check_keys(const Value& map, std::string_view known);
Error unknown_key(const Value& value, const std::vector<std::string>& known);

}  // namespace es::cli::compose
