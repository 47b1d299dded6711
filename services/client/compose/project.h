#pragma once
// Project: the compose files of a stack as one document.

#include <functional>
#include <string>
#include <vector>

#include "services/client/compose/interpolation.h"

namespace es::client::compose {

struct Project {
  std::string name;       // of the stack
  std::string directory;  // absolute; the base of relative paths
  Variables variables;
  Value document;
  std::vector<std::string> warnings;
  std::vector<std::string> notes = {};  // what a deploy tells about its decisions
  std::string in_place_node = {};       // the ID of the node that has `directory`, with --in-place
  bool is_named_by_directory = false;   // no argument, variable or key has given the name
  bool is_from_standard_input = false;  // then `directory` may have nothing to do with the project
  std::vector<std::string> inactive_services = {};  // of the profiles that are not enabled
  std::vector<std::string> env_files = {};          // the paths that add_variables() has read

  // Parses a file and merges it into `document`. It overrides scalars and commands, and extends
  // mappings and other lists. `file` is its name in messages. Errors: kInvalid.
  Status add_file(std::string_view text, const std::string& file);
  // Returns the interpolated document of a file, without what it includes and extends. Errors:
  // kInvalid.
  Result<Value> parse(std::string_view text, const std::string& file);
  // Adds the variables that are not set yet from these files; if there are none, from `.env` in
  // `directory`, if it exists. Errors: kInvalid, kNotFound, kIo.
  Status add_variables(std::vector<std::string> paths);
  // Returns true if the files ask for the defaults of Swarm, and false for those of Compose. This is
  // the only test for that (docs/internals/design/releases.md#compose).
  bool follows_swarm() const;

  // Returns `path` as an absolute path without "~", "." and "..".
  std::string absolute(const std::string& path) const;
  // Returns the name in the cluster of an entry below networks, volumes, secrets or configs.
  std::string name_of(const Value& definition) const;
  // Returns the names that Docker Compose may have given the project, the stack's name first.
  std::vector<std::string> compose_names() const;
  // Finds the entry `key` in a top-level section such as "networks". Errors: kInvalid, at the
  // location of `user`, the value that refers to it.
  Result<const Value*> find(const char* section, const std::string& key, const Value& user) const;
};

// Loads and merges the files of the stack `name`; "-" is standard input. Without `paths`, it takes
// those of Compose: COMPOSE_FILE, or else those of the working directory or of its nearest parent. If
// there is none, the document is null. Takes variables from the environment, or else from `env_files`,
// by default COMPOSE_ENV_FILES or `.env`. An empty name is replaced as Compose does it: by
// COMPOSE_PROJECT_NAME, the key `name`, or the name of the directory. It stays empty if that has no
// letter or digit. Errors: kInvalid, kNotFound, kIo.
Result<Project> load_project(const std::vector<std::string>& paths, std::string name,
                             const std::vector<std::string>& env_files = {});

// Returns the name that load_project() would give the default files; empty if there is none. It
// needs no variables apart from those in the name. Errors: those of load_project().
Result<std::string> find_project_name();

// Merges a value of a later file into that of an earlier one (Compose specification, "Merge").
void merge_into(Value& base, Value later);
// Parses a YAML 1.1 boolean: true, yes, on, false, no, off. Null is false. Errors: kInvalid.
Result<bool> bool_of(const Value& value);
// True if the stack uses the object, but does not own it.
bool is_external(const Value& definition);
// Checks that `map` is null, or a mapping with only "x-…" and the space-separated keys in `known`.
// Only keys with the suffix "*" may have a list or mapping as their value. Errors: kInvalid.
Status check_keys(const Value& map, std::string_view known);
// Returns the error for the key of `value`, with a hint if one of `known` is similar.
Error unknown_key(const Value& value, const std::vector<std::string>& known);

}  // namespace es::client::compose
