#include "services/client/bundles/private_values.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "platform/linux/layers/file_list.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/bundles/literal_secrets.h"
#include "services/client/compose/dotenv.h"

namespace es::client::bundles {

namespace {

using compose::Value;

// The keys of a service that only choose an image, a port or a path, or that stay on this machine.
constexpr std::string_view kPublicServiceKeys =
    "image platform pull_policy profiles ports expose volumes tmpfs devices working_dir env_file "
    "label_file secrets configs";
constexpr std::string_view kPublicBuildKeys =
    "context dockerfile additional_contexts platforms tags target cache_from cache_to secrets ssh";

bool is_listed(std::string_view words, const std::string& key) {
  return key.starts_with("x-") ? key != "x-edgeswarm"
                               : std::ranges::count(split_nonempty(words, ' '), key) > 0;
}

// Returns the first value in the tree that has a variable; null if there is none.
const Value* find_variable(const Value& value) {
  if (value.has_variable) return &value;
  for (const Value& child : value.children) {
    if (const Value* const found = find_variable(child)) return found;
  }
  return nullptr;
}

std::string remedy() {
  return std::string(
             ", but anybody can read a bundle that is not sealed; add --site SITE.pub, or ") +
         kPublicValuesFlag + " if these values are no secrets";
}

}  // namespace

PrivateValues::PrivateValues(const compose::Project& project)
    : project_(project), document_(project.document) {
  for (const std::string& path : project.env_files)
    contents_.push_back(os::read_file(path, compose::kMaxFileBytes).value_or(""));
  contents_.push_back(os::read_file(project.absolute(".env"), compose::kMaxFileBytes).value_or(""));
  for (const char* section : {"services", "jobs"}) {
    for (const Value& service : document_[section].children) {
      for (const Value& entry : service["env_file"].children)
        contents_.push_back(read_listed_file(entry));
    }
  }
  std::erase(contents_, "");
}

std::string PrivateValues::read_listed_file(const Value& entry) const {
  const std::string& path = entry["path"] ? entry["path"].text : entry.text;
  return os::read_file(project_.absolute(path), compose::kMaxFileBytes).value_or("");
}

// An entry without a value takes that of the variable with its name.
bool PrivateValues::is_passed_on(const Value& list, const Value& entry) const {
  const bool is_mapping = list.kind == Value::Kind::kMapping;
  const auto variable = project_.variables.find(is_mapping ? entry.key : entry.text);
  return !(is_mapping && entry) && variable != project_.variables.end() &&
         !variable->second.empty();
}

const Value* PrivateValues::find_in_service(const Value& service, bool builds) const {
  std::vector<const Value*> carried;
  for (const Value& key : service.children) {
    if (key.key != "build" && !is_listed(kPublicServiceKeys, key.key)) carried.push_back(&key);
  }
  // An image keeps the arguments of its build in its history.
  for (const Value& key : service["build"].children) {
    if (builds && !is_listed(kPublicBuildKeys, key.key)) carried.push_back(&key);
  }
  for (const Value* key : carried) {
    if (const Value* const found = find_variable(*key)) return found;
    for (const Value& entry : key->children) {
      if ((key->key == "environment" || key->key == "args") && is_passed_on(*key, entry))
        return &entry;
    }
  }
  for (const Value& entry : service["env_file"].children) {
    if (!trimmed(read_listed_file(entry)).empty()) return &entry;
  }
  for (const Value& entry : service["label_file"].children) {
    const auto parse = [text = os::plain_text(read_listed_file(entry), "").value_or("")](
                           const compose::Variables& outer) {
      compose::Variables parsed;
      std::vector<std::string> warnings;
      (void)compose::parse_dotenv(text, "", outer, parsed, warnings);
      return parsed;
    };
    if (parse(project_.variables) != parse({})) return &entry;
  }
  return nullptr;
}

const Value* PrivateValues::find_in_definitions(const Stack& stack) const {
  for (const Value& config : document_["configs"].children) {
    const auto packed = std::ranges::find_if(stack.files, [&](const StackFile& one) {
      return one.kind == FileKind::kConfig && one.name == project_.name_of(config);
    });
    if (packed == stack.files.end()) continue;
    const std::optional<FileSpec>& spec = packed->spec;
    if (spec && (config["environment"] || ("/" + config["file"].text).ends_with("/.env") ||
                 std::ranges::contains(contents_, spec->data)))
      return &config;
  }
  for (const char* section : {"configs", "networks", "volumes"}) {
    for (const Value& definition : document_[section].children) {
      for (const Value& key : definition.children) {
        if (is_listed("file", key.key)) continue;
        if (key.has_variable) return &key;
        for (const Value& entry : key.children) {
          const bool is_path = key.key == "driver_opts" && entry.key == "device";
          if (const Value* const found = is_path ? nullptr : find_variable(entry)) return found;
        }
      }
    }
  }
  return find_variable(document_["x-edgeswarm"]);
}

Status PrivateValues::check_public(const ProjectStack& planned, bool builds) const {
  const Value* found = nullptr;
  for (const char* section : {"services", "jobs"}) {
    for (const Value& service : document_[section].children) {
      const bool is_deployed = project_.document["services"].find(service.key) != nullptr;
      if (found == nullptr && is_deployed) found = find_in_service(service, builds);
    }
  }
  if (found == nullptr) found = find_in_definitions(planned.stack);
  if (found != nullptr)
    return found->make_error("this takes a value from a file of variables or from the environment" +
                             remedy());
  for (const BoundPath& one : planned.paths) {
    const std::string file = find_file(one);
    if (!file.empty()) return invalid(one.location + file + " has variables" + remedy());
  }
  const std::string literal = find_literal_secret(planned);
  return literal.empty() ? Status() : invalid(literal + remedy());
}

std::string PrivateValues::find_file(const BoundPath& source) const {
  std::set<std::string> digests;
  for (const std::string& content : contents_) {
    layers::StringSource bytes(content);
    digests.insert(layers::content_digest(bytes).value_or(""));
  }
  for (const auto& [path, file] : source.content.file_list()) {
    if (file.kind == layers::TarEntry::Kind::kFile && file.size_bytes > 0 &&
        (source.title_of(path).ends_with("/.env") || digests.contains(file.digest)))
      return source.title_of(path);
  }
  return {};
}

}  // namespace es::client::bundles
