#include "core/state/lookup.h"

#include <vector>

#include "core/base/utf8.h"

namespace es::state {

namespace {

template <class T>
Result<Ref<T>> the_only(const std::string& kind, const std::string& text,
                        std::vector<Ref<T>> found) {
  if (found.empty()) return not_found(kind + " " + shortened(text) + " not found");
  if (found.size() > 1)
    return invalid(kind + " " + text + " is ambiguous (" + std::to_string(found.size()) +
                   " matches found)");
  return std::move(found.front());
}

// All IDs have the same length, so they have the same order as texts and as numbers.
template <class T>
std::vector<Ref<T>> with_prefix(const Rows<T>& rows, const std::string& prefix) {
  std::vector<Ref<T>> found;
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
Ref<T> with_id(const Rows<T>& rows, const std::string& text) {
  const auto id = decltype(T::id)::parse(text);
  return id ? find_row<T>(rows, *id) : nullptr;
}

}  // namespace

Result<Ref<Node>> find_node(const Tables& tables, const std::string& text) {
  if (auto node = with_id<Node>(tables.rows<Node>(), text)) return node;
  auto named = tables.nodes_named(text);
  if (!named.empty()) return the_only("node", text, std::move(named));
  return the_only("node", text, with_prefix<Node>(tables.rows<Node>(), text));
}

Result<Ref<Service>> find_service(const Tables& tables, const std::string& text) {
  if (auto service = with_id<Service>(tables.rows<Service>(), text)) return service;
  if (auto service = tables.service_by_name(text)) return service;
  return the_only("service", text, with_prefix<Service>(tables.rows<Service>(), text));
}

Result<Ref<Network>> find_network(const Tables& tables, const std::string& text) {
  if (auto network = with_id<Network>(tables.rows<Network>(), text)) return network;
  if (auto network = tables.network_by_name(text)) return network;
  return the_only("network", text, with_prefix<Network>(tables.rows<Network>(), text));
}

Result<Ref<StoredFile>> find_file(const Tables& tables, FileKind kind, const std::string& text) {
  auto found = with_prefix<StoredFile>(tables.rows<StoredFile>(), text);
  std::erase_if(found, [&](const auto& file) { return file->spec.kind != kind; });
  const bool is_whole_id = text.size() == kIdLength && !found.empty();
  if (auto named = is_whole_id ? nullptr : file_named(Draft(tables), kind, text)) return named;
  return the_only(std::string(to_string(kind)), text, std::move(found));
}

Ref<StoredFile> file_named(const Draft& draft, FileKind kind, const std::string& name) {
  for (const Ref<StoredFile>& file : draft.all<StoredFile>()) {
    if (file->spec.kind == kind && file->spec.name == name) return file;
  }
  return nullptr;
}

Result<Ref<Task>> find_task(const Tables& tables, const std::string& text) {
  if (auto task = with_id<Task>(tables.rows<Task>(), text)) return task;
  return the_only("task", text, with_prefix<Task>(tables.rows<Task>(), text));
}

}  // namespace es::state
