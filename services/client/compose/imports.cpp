#include "services/client/compose/imports.h"

#include <algorithm>
#include <map>
#include <span>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "services/client/compose/build_arguments.h"
#include "services/client/compose/extension.h"
#include "services/client/compose/keys.h"

namespace es::client::compose {

namespace {

// Bounds the recursion, and so ends a cycle. The error message names this limit.
constexpr int kMaxImportDepth = 16;
// Bounds time and memory if files and services are imported many times over: 32 times
// kMaxFileBytes.
constexpr size_t kMaxImportedBytes = 32 << 20;
// Bounds the time, because each included project has its own variables. The error message names this limit.
constexpr int kMaxIncludes = 256;

std::span<const Value> one_or_many(const Value& value) {
  return value.kind == Value::Kind::kScalar ? std::span(&value, 1) : value.children;
}

size_t tree_bytes(const Value& value) {
  size_t bytes = sizeof value + value.path.size() + value.key.size() + value.text.size();
  for (const Value& child : value.children) bytes += tree_bytes(child);
  return bytes;
}

// Returns the way from one directory to another, such as "./../lib/". Both are absolute and clean.
std::string way_between(const std::string& from, const std::string& to) {
  const auto up = split_nonempty(from, '/');
  const auto down = split_nonempty(to, '/');
  size_t common = 0;
  while (common < std::min(up.size(), down.size()) && up[common] == down[common]) ++common;
  std::string way = "./";
  for (size_t i = common; i < up.size(); ++i) way += "../";
  for (size_t i = common; i < down.size(); ++i) way.append(down[i]).append("/");
  return way;
}

void rebase_path(Value* path, const std::string& way) {
  if (path != nullptr && *path && path->text.find_first_of("/~") != 0) path->text.insert(0, way);
}

void rebase_service(Value& service, const std::string& way) {
  if (Value* const build = service.find("build"); build != nullptr && *build) {
    Value* context = build->kind == Value::Kind::kScalar ? build : build->find("context");
    if (context == nullptr) {
      context = &build->children.emplace_back();
      context->kind = Value::Kind::kScalar;
      context->key = "context";
    }
    if (!is_remote_context(context->text)) rebase_path(context, way);
  }
  for (Value& list : service.children) {
    for (Value& one : list.children) {
      const bool is_short = one.kind == Value::Kind::kScalar;
      const bool is_bind = is_short
                               ? one.text.starts_with('.')
                               : one["type"].text == "bind" || one["source"].text.starts_with('.');
      if (list.key == "env_file" || list.key == "label_file")
        rebase_path(is_short ? &one : one.find("path"), way);
      if (list.key == "volumes" && is_bind) rebase_path(is_short ? &one : one.find("source"), way);
    }
  }
}

class Importer {
 public:
  Result<Value> read(Project& project, std::string_view text, const std::string& file, int depth) {
    ES_TRY(Value own, project.parse(text, file));
    Documents parsed;
    for (Value& section : own.children) {
      if (section.key != "services" && section.key != "jobs") continue;
      for (Value& service : section.children) {
        if (!service["extends"]) continue;
        ES_TRY(service, extended(project, parsed, project.directory, own, service, depth));
      }
    }
    if (!own["include"]) return own;
    Value whole;
    for (const Value& entry : one_or_many(own["include"])) {
      ES_TRY(Value more, included(project, entry, depth + 1));
      // One line in an included file must not change the meaning of all other services.
      if (asks_for_swarm(more) && !asks_for_swarm(own))
        return entry.make_error(
            "this file asks for Swarm's defaults, which apply to the whole stack; add "
            "`x-edgeswarm: {defaults: swarm}` here, too, or remove it there");
      merge_into(whole, std::move(more));
    }
    own.erase("include");
    merge_into(whole, std::move(own));
    return whole;
  }

 private:
  using Documents = std::map<std::string, Value>;  // by absolute path

  Status charge(const Value& imported, const Value& user, int depth) {
    if (depth > kMaxImportDepth)
      return user.make_error("this is a cycle, or is nested more than 16 levels deep");
    bytes_ += tree_bytes(imported);
    return bytes_ <= kMaxImportedBytes ? Status() : user.make_error("too much is imported");
  }

  Result<std::string> text_at_path(const std::string& path, const Value& user) {
    auto text = os::read_file(path, kMaxFileBytes);
    if (!text.ok()) return user.make_error(text.error().message);
    bytes_ += text->size();
    return text;
  }

  // Returns `service` of `document`, merged over the one that it extends. `document` is in
  // `directory`. A file is read only once, however many services extend it.
  Result<Value> extended(Project& project, Documents& parsed, const std::string& directory,
                         const Value& document, const Value& service, int depth) {
    const Value& extends = service["extends"];
    if (!extends) return service;
    const bool is_short = extends.kind == Value::Kind::kScalar;
    if (!is_short) ES_CHECK(check_section(extends, "services.extends", project.warnings));
    const Value& file = extends["file"];
    const std::string path = project.absolute(
        file.text.find_first_of("/~") == 0 ? file.text : directory + "/" + file.text);
    if (file && !parsed.contains(path)) {
      ES_TRY(const std::string text, text_at_path(path, file));
      ES_TRY(parsed[path], project.parse(text, path));
      ES_CHECK(charge(parsed[path], file, depth));
    }
    const Value& holder = file ? parsed[path] : document;
    const std::string other = file ? project.absolute(path + "/..") : directory;
    const std::string& name = is_short ? extends.text : extends["service"].text;
    const Value* base = holder["services"].find(name);
    if (base == nullptr) base = holder["jobs"].find(name);
    if (base == nullptr)
      return extends.make_error("there is no service \"" + shortened(name) + "\" to extend");
    ES_CHECK(charge(*base, extends, depth + 1));
    ES_TRY(Value merged, extended(project, parsed, other, holder, *base, depth + 1));
    if (file) rebase_service(merged, way_between(directory, other));
    merge_into(merged, service);
    merged.erase("extends");
    merged.key = service.key;
    merged.path = service.path;
    merged.file = service.file;
    merged.line = service.line;
    return merged;
  }

  // An included project has its own directory and `.env`. The variables of `project` win.
  Result<Value> included(Project& project, const Value& entry, int depth) {
    const bool is_short = entry.kind == Value::Kind::kScalar;
    if (!is_short) ES_CHECK(check_section(entry, "include", project.warnings));
    const auto paths = one_or_many(is_short ? entry : entry["path"]);
    if (paths.empty()) return entry.make_error("the key path is missing");
    ES_CHECK(charge(entry, entry, depth));
    if (++include_count_ > kMaxIncludes)
      return entry.make_error("more than 256 projects are included");
    const Value& directory = entry["project_directory"];
    Project other{project.name, {}, project.variables, {}, {}};
    other.directory = project.absolute(directory ? directory.text : paths.front().text + "/..");
    std::vector<std::string> env_files;
    for (const Value& path : one_or_many(entry["env_file"]))
      env_files.push_back(project.absolute(path.text));
    if (const Status added = other.add_variables(env_files); !added.ok())
      return entry.make_error(added.error().message);
    for (const Value& path : paths) {
      ES_TRY(const std::string text, text_at_path(project.absolute(path.text), path));
      ES_TRY(Value more, read(other, text, project.absolute(path.text), depth));
      ES_CHECK(charge(more, path, depth));
      merge_into(other.document, std::move(more));
    }
    for (std::string& warning : other.warnings) project.warnings.push_back(std::move(warning));
    const std::string way = way_between(project.directory, other.directory);
    other.document.erase("name");
    other.document.erase("version");
    for (Value& section : other.document.children) {
      for (Value& one : section.children) {
        if (section.key == "secrets" || section.key == "configs")
          rebase_path(one.find("file"), way);
        else
          rebase_service(one, way);
      }
    }
    return std::move(other.document);
  }

  size_t bytes_ = 0;
  int include_count_ = 0;
};

}  // namespace

Result<Value> read_with_imports(Project& project, std::string_view text, const std::string& file) {
  return Importer().read(project, text, file, 0);
}

}  // namespace es::client::compose
