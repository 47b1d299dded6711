#include "services/daemon/api/lookup.h"

#include <vector>

#include "core/base/utf8.h"

namespace es::daemon::api {

namespace {

template <class T>
Result<state::Ref<T>> only(const std::string& kind, const std::string& text,
                           std::vector<state::Ref<T>> found) {
  if (found.empty()) return not_found(kind + " " + shortened(text) + " not found");
  if (found.size() > 1)
    return invalid(kind + " " + text + " is ambiguous (" + std::to_string(found.size()) +
                   " matches found)");
  return std::move(found.front());
}

// All IDs have the same length, so they have the same order as texts and as numbers.
template <class T>
std::vector<state::Ref<T>> with_prefix(const state::Rows<T>& rows, const std::string& prefix) {
  std::vector<state::Ref<T>> found;
  if (prefix.empty() || prefix.size() > kIdLength) return found;
  const auto first = decltype(T::id)::parse(prefix + std::string(kIdLength - prefix.size(), '0'));
  if (!first) return found;
  for (auto row = rows.lower_bound(*first); row != rows.end(); ++row) {
    if (!row->first.to_string().starts_with(prefix)) break;
    found.push_back(row->second);
  }
  return found;
}

template <class T>
state::Ref<T> with_id(const state::Rows<T>& rows, const std::string& text) {
  const auto id = decltype(T::id)::parse(text);
  return id ? state::find_row<T>(rows, *id) : nullptr;
}

}  // namespace

Result<state::Ref<Node>> find_node(const state::Tables& tables, const std::string& text) {
  if (auto node = with_id<Node>(tables.rows<Node>(), text)) return node;
  auto named = tables.nodes_named(text);
  if (!named.empty()) return only("node", text, std::move(named));
  return only("node", text, with_prefix<Node>(tables.rows<Node>(), text));
}

Result<state::Ref<Service>> find_service(const state::Tables& tables, const std::string& text) {
  if (auto service = with_id<Service>(tables.rows<Service>(), text)) return service;
  if (auto service = tables.service_by_name(text)) return service;
  return only("service", text, with_prefix<Service>(tables.rows<Service>(), text));
}

Result<state::Ref<Network>> find_network(const state::Tables& tables, const std::string& text) {
  if (auto network = with_id<Network>(tables.rows<Network>(), text)) return network;
  if (auto network = tables.network_by_name(text)) return network;
  return only("network", text, with_prefix<Network>(tables.rows<Network>(), text));
}

Result<state::Ref<StoredFile>> find_file(const state::Tables& tables, FileKind kind,
                                         const std::string& text) {
  auto found = with_prefix<StoredFile>(tables.rows<StoredFile>(), text);
  std::erase_if(found, [&](const auto& file) { return file->spec.kind != kind; });
  const bool is_whole_id = text.size() == kIdLength && !found.empty();
  if (auto named = is_whole_id ? nullptr : file_named(state::Draft(tables), kind, text))
    return named;
  return only(std::string(to_string(kind)), text, std::move(found));
}

state::Ref<StoredFile> file_named(const state::Draft& draft, FileKind kind,
                                  const std::string& name) {
  for (const state::Ref<StoredFile>& file : draft.all<StoredFile>()) {
    if (file->spec.kind == kind && file->spec.name == name) return file;
  }
  return nullptr;
}

Result<state::Ref<Task>> find_task(const state::Tables& tables, const std::string& text) {
  if (auto task = with_id<Task>(tables.rows<Task>(), text)) return task;
  return only("task", text, with_prefix<Task>(tables.rows<Task>(), text));
}

Result<ports::Image> find_image(const ports::Images& images, const std::string& text) {
  if (auto image = images.find(text)) return std::move(*image);
  return not_found("No such image: " + shortened(text));
}

std::string task_name(const Task& task) {
  const std::string part = task.slot != 0 ? std::to_string(task.slot) : task.node_id.to_string();
  return task.service_name + "." + part;
}

std::string full_task_name(const Task& task) { return task_name(task) + "." + task.id.to_string(); }

}  // namespace es::daemon::api
