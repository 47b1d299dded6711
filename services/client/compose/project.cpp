#include "services/client/compose/project.h"

#include <unistd.h>

#include <algorithm>
#include <climits>

#include "core/base/ascii.h"
#include "core/base/closest_match.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/text_file.h"
#include "services/client/compose/dotenv.h"
#include "services/client/compose/extension.h"
#include "services/client/compose/imports.h"
#include "services/client/compose/keys.h"
#include "services/client/spec/values.h"

extern char** environ;

namespace es::client::compose {

namespace {

using enum Value::Kind;

// Converts lists of KEY=VALUE to mappings, and single values to lists, where Compose allows both,
// so that they can be merged.
void lists_to_mappings(Value& value, int depth) {
  for (Value& child : value.children) lists_to_mappings(child, depth + 1);
  const std::string& key = value.key;
  if (depth == 3 && value.kind == kScalar &&
      (key == "dns" || key == "dns_search" || key == "tmpfs" || key.ends_with("_file"))) {
    Value only = value;
    only.key.clear();
    value.kind = kSequence;
    value.text.clear();
    value.children.push_back(std::move(only));
  }
  const bool has_pairs =
      key == "environment" || key == "labels" || key == "sysctls" || key == "networks";
  const auto is_scalar = [](const Value& one) { return one.kind == kScalar; };
  if (depth < 3 || !has_pairs || value.kind != kSequence ||
      !std::ranges::all_of(value.children, is_scalar))
    return;
  value.kind = kMapping;
  for (Value& one : std::exchange(value.children, {})) {
    KeyValue pair = split_key_value(one.text);
    std::erase_if(value.children, [&](const Value& earlier) { return earlier.key == pair.key; });
    one.kind = pair.has_value ? kScalar : kNull;
    one.is_quoted = true;
    one.key = std::move(pair.key);
    one.text = std::move(pair.value);
    value.children.push_back(std::move(one));
  }
}

// Converts the short syntax of depends_on to the long one.
void names_to_conditions(Value& list) {
  if (list.kind != kSequence) return;
  list.kind = kMapping;
  for (Value& one : list.children) {
    Value condition = one;
    condition.key = "condition";
    condition.text = "service_started";
    one.kind = kMapping;
    one.key = std::exchange(one.text, {});
    one.children.assign(1, condition);
  }
}

// Returns "8080" or "53/udp"; empty if the cluster assigns the port.
std::string published_port(const Value& port) {
  const auto [numbers, protocol] = cut_at(port.text, '/');
  const auto parts = split_nonempty(numbers, ':');
  const std::string number(parts.size() > 1 ? parts[parts.size() - 2] : port["published"].text);
  return !number.empty() && lowered(protocol.empty() ? port["protocol"].text : protocol) == "udp"
             ? number + "/udp"
             : number;
}

// Returns the key by which a list entry overrides one of an earlier file; empty: it is appended.
// Volumes with the same target override each other later, in the specification.
std::string override_key(const Value& list, const Value& entry) {
  if (list.key == "ports") return published_port(entry);
  if (list.key == "devices") {
    if (entry.kind == kMapping) return entry[entry["target"] ? "target" : "source"].text;
    const size_t colon = entry.text.find(":/");
    return colon == entry.text.npos ? entry.text
                                    : std::string(cut_at(entry.text.substr(colon + 1), ':').first);
  }
  return entry.kind == kMapping && (list.key == "secrets" || list.key == "configs")
             ? entry["source"].text
             : entry.text;
}

// Compose keeps only these characters of the name of a directory.
std::string normalized_project_name(std::string_view text) {
  std::string plain;
  for (const char c : lowered(text)) {
    if (is_alphanumeric(c) || (!plain.empty() && (c == '-' || c == '_'))) plain += c;
  }
  return plain;
}

// Returns the files with the usual names in the working directory, or in the nearest parent that has one.
std::vector<std::string> find_usual_files(const std::string& here) {
  std::string directory;
  for (size_t levels = split_nonempty(here, '/').size() + 1; levels > 0; --levels) {
    // The orders are those of Compose 5.5, where any override file goes with any main file.
    const auto first_of = [&](std::initializer_list<const char*> names) {
      for (const char* name : names) {
        if (os::exists(directory + name)) return directory + name;
      }
      return std::string();
    };
    std::vector<std::string> files{
        first_of({"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}),
        first_of({"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml",
                  "docker-compose.override.yaml"})};
    if (files[1].empty()) files.pop_back();
    if (!files[0].empty()) return files;
    directory += "../";
  }
  return {};
}

// Returns the absolute paths that a variable lists; relative ones begin at the directory of `project`.
std::vector<std::string> listed_paths(const Project& project, const char* name, char separator) {
  const auto variable = project.variables.find(name);
  if (variable == project.variables.end()) return {};
  std::vector<std::string> paths;
  for (const std::string_view path : split_nonempty(variable->second, separator))
    paths.push_back(project.absolute(std::string(path)));
  return paths;
}

std::vector<std::string> listed_compose_files(const Project& project) {
  const auto own = project.variables.find("COMPOSE_PATH_SEPARATOR");
  const bool has_own = own != project.variables.end() && !own->second.empty();
  return listed_paths(project, "COMPOSE_FILE", has_own ? own->second[0] : ':');
}

constexpr const char* kEnvFilesVariable = "COMPOSE_ENV_FILES";

// Makes `directory` that of the project. Unless the user has named `env_files`, it adds the variables
// of `.env` there, and of the files that this names, which override it.
Status enter_directory(Project& project, std::string directory,
                       const std::vector<std::string>& env_files) {
  project.directory = std::move(directory);
  if (!env_files.empty() || !listed_paths(project, kEnvFilesVariable, ',').empty()) return {};
  Variables before = project.variables;
  ES_CHECK(project.add_variables({}));
  const std::vector<std::string> named = listed_paths(project, kEnvFilesVariable, ',');
  if (named.empty()) return {};
  Variables of_dotenv = std::exchange(project.variables, std::move(before));
  ES_CHECK(project.add_variables(named));
  project.variables.merge(of_dotenv);
  return {};
}

// Sets the directory and the variables of `project`, and returns `paths` or the default ones. Each
// file of variables is read only once, because it may be a pipe from a password manager.
Result<std::vector<std::string>> find_project(std::vector<std::string> paths,
                                              std::vector<std::string> env_files,
                                              Project& project) {
  char here[PATH_MAX];
  if (getcwd(here, sizeof here) == nullptr)
    return os::os_error("cannot find the working directory");
  project.directory = here;
  for (char** one = environ; *one != nullptr; ++one)
    project.variables[std::string(cut_at(*one, '=').first)] = cut_at(*one, '=').second;
  if (env_files.empty()) env_files = listed_paths(project, kEnvFilesVariable, ',');
  if (!env_files.empty()) ES_CHECK(project.add_variables(env_files));
  const auto directory_of = [&](const std::string& path) { return project.absolute(path + "/.."); };
  if (!paths.empty()) {
    ES_CHECK(enter_directory(project, directory_of(paths.front()), env_files));
  } else {
    const Project without_dotenv = project;
    ES_CHECK(enter_directory(project, here, env_files));
    paths = listed_compose_files(project);
    if (paths.empty()) paths = find_usual_files(here);
    if (paths.empty()) return paths;
    // The `.env` of a subdirectory counts only if it names the files.
    if (paths.front().starts_with("../")) {
      project = without_dotenv;
      ES_CHECK(enter_directory(project, directory_of(paths.front()), env_files));
      if (auto listed = listed_compose_files(project); !listed.empty()) paths = std::move(listed);
    }
    if (paths.front().starts_with('/') && directory_of(paths.front()) != project.directory)
      ES_CHECK(enter_directory(project, directory_of(paths.front()), env_files));
  }
  project.variables.emplace("PWD", here);  // sudo removes it
  return paths;
}

struct ProjectFile {
  std::string text;
  std::string name;  // for messages
};

// Sets the directory, the variables and the name of `project`, and returns its files unparsed.
Result<std::vector<ProjectFile>> open_project(const std::vector<std::string>& given_paths,
                                              const std::vector<std::string>& env_files,
                                              Project& project) {
  ES_TRY(const std::vector<std::string> paths, find_project(given_paths, env_files, project));
  if (paths.empty()) return std::vector<ProjectFile>();
  project.is_from_standard_input = paths.front() == "-";
  constexpr const char* kNameVariable = "COMPOSE_PROJECT_NAME";
  if (project.name.empty() && project.variables.contains(kNameVariable))
    project.name = project.variables.at(kNameVariable);
  const bool takes_key = project.name.empty();
  std::vector<ProjectFile> files;
  for (const std::string& path : paths) {
    ES_TRY(const std::string text, read_input(path, kMaxFileBytes + 1));
    files.push_back({text, path == "-" ? "standard input" : path});
    if (!takes_key) continue;
    // The files may use the variable, so the name must be known before they are read as a whole.
    std::vector<std::string> unused;
    ES_TRY(const Value document, read_yaml(text, files.back().name, &unused));
    Value key = document["name"];
    ES_CHECK(interpolate(key, project.variables, unused));
    if (key) project.name = key.text;
  }
  project.is_named_by_directory = project.name.empty();
  if (project.is_named_by_directory)
    project.name =
        normalized_project_name(project.directory.substr(project.directory.rfind('/') + 1));
  project.variables.emplace(kNameVariable, project.name);
  return files;
}

}  // namespace

void merge_into(Value& base, Value later) {
  const bool is_command = base.kind == kSequence &&
                          (base.key == "command" || base.key == "entrypoint" || base.key == "test");
  const bool is_other_log =
      base.key == "logging" && later["driver"] && later["driver"].text != base["driver"].text;
  if (!later && base.kind > kScalar && !later.overrides) return;
  if (base.key == "depends_on" && later.kind != base.kind) {
    names_to_conditions(base);
    names_to_conditions(later);
  }
  if (later.kind != base.kind || later.kind <= kScalar || is_command || is_other_log ||
      later.overrides) {
    base = std::move(later);
    return;
  }
  for (Value& child : later.children) {
    const std::string identity = base.kind == kMapping ? child.key : override_key(base, child);
    const auto same = std::ranges::find_if(base.children, [&](const Value& one) {
      return identity == (base.kind == kMapping ? one.key : override_key(base, one));
    });
    if (!child && child.overrides)  // !reset
      base.erase(child.key);
    else if (same == base.children.end() || identity.empty())
      base.children.push_back(std::move(child));
    else if (base.kind == kMapping)
      merge_into(*same, std::move(child));
    else
      *same = std::move(child);
  }
}

Result<Value> Project::parse(std::string_view text, const std::string& file) {
  std::vector<std::string> repeated;
  ES_TRY(Value added, read_yaml(text, file, &repeated));
  // Compose 1 and balena, whose files have a version, take the last of repeated keys.
  for (const std::string& message : repeated) {
    if (!added["version"] || asks_for_swarm(added)) return invalid(message);
    warnings.push_back(message + "; as in Compose 1, the last one counts");
  }
  if (!added) added.kind = kMapping;  // An override or an included file may have only comments.
  if (added.kind != kMapping)
    return added.make_error("a compose file must be a mapping with the key services");
  std::erase_if(added.children, [](const Value& one) { return is_foreign_extension(one.key); });
  ES_CHECK(interpolate(added, variables, warnings));
  ES_CHECK(check_extensions(added));
  ES_CHECK(check_section(added, "", warnings));
  for (const Value& section : added.children) {
    if (section.key.ends_with('s') && section && section.kind != kMapping)
      return section.make_error("must be a mapping");
  }
  lists_to_mappings(added, 0);
  return added;
}

Status Project::add_file(std::string_view text, const std::string& file) {
  ES_TRY(Value added, read_with_imports(*this, text, file));
  merge_into(document, std::move(added));
  return {};
}

Status Project::add_variables(std::vector<std::string> paths) {
  if (const std::string dotenv = directory + "/.env";
      paths.empty() && os::exists(dotenv) && !os::exists(dotenv + "/."))
    paths.push_back(dotenv);
  Variables parsed;
  for (const std::string& path : paths) {
    ES_TRY(const std::string text, os::read_text_file(path, kMaxFileBytes));
    ES_CHECK(parse_dotenv(text, path, variables, parsed, warnings));
    env_files.push_back(path);
  }
  variables.merge(parsed);
  return {};
}

bool Project::follows_swarm() const { return asks_for_swarm(document); }

std::vector<std::string> Project::compose_names() const {
  const auto variable = variables.find("COMPOSE_PROJECT_NAME");
  std::vector<std::string> names;
  for (const std::string& text :
       {name, variable == variables.end() ? "" : variable->second, document["name"].text,
        directory.substr(directory.rfind('/') + 1)}) {
    const std::string plain = normalized_project_name(text);
    if (!plain.empty() && std::ranges::count(names, plain) == 0) names.push_back(plain);
  }
  return names;
}

std::string Project::absolute(const std::string& path) const {
  const auto home = variables.find("HOME");
  const bool is_home = cut_at(path, '/').first == "~" && home != variables.end();
  const std::string whole = is_home                 ? home->second + path.substr(1)
                            : path.starts_with('/') ? path
                                                    : directory + "/" + path;
  std::string clean;
  for (const std::string_view part : split_nonempty(whole, '/')) {
    if (part == "..") clean.resize(std::min(clean.rfind('/'), clean.size()));
    if (part != ".." && part != ".") clean.append("/").append(part);
  }
  return clean.empty() ? "/" : clean;
}

std::string Project::name_of(const Value& definition) const {
  for (const char* key : {"name", "external.name"}) {
    if (!definition[key].text.empty()) return definition[key].text;
  }
  return is_external(definition) ? definition.key : name + "_" + definition.key;
}

Result<const Value*> Project::find(const char* section, const std::string& key,
                                   const Value& user) const {
  if (const Value* definition = document[section].find(key)) return definition;
  return user.make_error("\"" + shortened(key) +
                         "\" is not defined; add it below the top-level key " + section);
}

Result<Project> load_project(const std::vector<std::string>& paths, std::string name,
                             const std::vector<std::string>& env_files) {
  Project project;
  project.name = std::move(name);
  ES_TRY(const std::vector<ProjectFile> files, open_project(paths, env_files, project));
  for (const ProjectFile& file : files) ES_CHECK(project.add_file(file.text, file.name));
  return project;
}

Result<std::string> find_project_name() {
  Project project;
  ES_CHECK(open_project({}, {}, project));
  return project.name;
}

Result<bool> bool_of(const Value& value) {
  const std::string word = lowered(value.text);
  if (word == "true" || word == "yes" || word == "y" || word == "on") return true;
  if (!value || word == "false" || word == "no" || word == "n" || word == "off") return false;
  return value.make_error("must be true or false");
}

bool is_external(const Value& definition) { return bool_of(definition["external"]).value_or(true); }

Status check_keys(const Value& map, std::string_view known) {
  if (map && map.kind != kMapping) return map.make_error("must be a mapping");
  const std::vector<std::string_view> words = split_nonempty(known, ' ');
  for (const Value& child : map.children) {
    if (child.key.starts_with("x-") || std::ranges::count(words, child.key + "*") > 0) continue;
    if (std::ranges::count(words, child.key) == 0) {
      std::vector<std::string> names;
      for (const std::string_view word : words) names.emplace_back(cut_at(word, '*').first);
      return unknown_key(child, names);
    }
    if (child.kind > kScalar) return child.make_error("must be a single value");
  }
  return {};
}

Error unknown_key(const Value& value, const std::vector<std::string>& known) {
  const auto suggestion = closest_match(value.key, known);
  return value.make_error("stacks do not have this key" +
                          (suggestion ? "; did you mean " + *suggestion + "?" : ""));
}

}  // namespace es::client::compose
