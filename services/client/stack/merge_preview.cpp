#include "services/client/stack/merge_preview.h"

#include <algorithm>
#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/layers/file_list.h"
#include "services/client/console/document.h"
#include "services/client/stack/bind_sources.h"
#include "services/shared/json/response.h"
#include "services/shared/schema/stack.h"

namespace es::client {

namespace {

constexpr int kPreviewTimeoutMs = 600'000;  // the node may have to read every file

std::string files_text(int64_t count) {
  return std::to_string(count) + (count == 1 ? " file" : " files");
}

Result<schema::MergePreview> ask_node(EngineClient& engine, const schema::VolumeOverview& copy,
                                      const Json& source) {
  if (source.contains("Image") && !source.contains("Files"))
    return not_found("the bundle does not list its files");
  http::ClientRequest request;
  request.method = "PUT";
  request.target = "/edgeswarm/v1/volumes/" + path_escape(copy.name) + "/merge-preview" +
                   query({{"node", copy.node_id.to_string()}});
  request.body = from_base64(text_at(source, "/Files")).value_or("") + '\0';
  request.timeout_ms = kPreviewTimeoutMs;
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  return read_as<schema::MergePreview>(json::parse_response(response.body));
}

void print_counts(const Console& console, const std::string& name, const std::string& node,
                  const schema::MergePreview& preview) {
  const auto print = [&](const std::string& text) { console.out("  " + one_line(text) + "\n"); };
  if (preview.changed_files > 0)
    print("updates " + files_text(preview.changed_files) + " on " + node);
  if (preview.dropped_files > 0)
    print("removes " + files_text(preview.dropped_files) + " that " + name + " no longer has");
  if (preview.replaced_files + preview.dropped_files > 0)
    print("sets the old ones aside in " + preview.replaced_directory);
  if (preview.obsolete_files > 0)
    print("keeps " + files_text(preview.obsolete_files) + " that " + name +
          " no longer has; `stack rollback` or `stack run` can remove them");
}

}  // namespace

Result<std::vector<schema::VolumeOverview>> copies_with_data(EngineClient& engine,
                                                             const std::string& prefix) {
  ES_TRY(auto copies, read_as<std::vector<schema::VolumeOverview>>(engine.get(
                          "/edgeswarm/v1/volumes/" + path_escape(prefix) + "/copies?prefix=1")));
  std::erase_if(copies, [](const schema::VolumeOverview& one) {
    return !one.exists || one.state == CopyState::kAbandoned ||
           (one.state == CopyState::kExempt && one.name.ends_with("-file"));
  });
  return copies;
}

bool may_be_written(EngineClient& engine, const schema::VolumeOverview& copy) {
  const auto preview = ask_node(engine, copy, Json::object());
  return preview.ok() ? !preview->is_unwritten : copy.state != CopyState::kExempt;
}

Status describe_merge(const Console& console, EngineClient& engine, Merge& merge) {
  const std::string& name = merge.source.name;
  const auto warn = [&](const std::string& text) {
    if (merge.warnings.insert(text).second) console.warn("WARNING: " + one_line(text) + "\n");
  };
  for (const schema::VolumeOverview& copy : merge.copies) {
    const auto preview = ask_node(engine, copy, merge.source.spec);
    if (!preview.ok()) {
      warn(merge.source.location + "cannot compare " + name + " with its volume (" +
           preview.error().message + "); what a container has changed stays");
      continue;
    }
    const auto conflicts = static_cast<size_t>(
        std::clamp<int64_t>(preview->conflict_count, 0, std::ssize(preview->left_out)));
    const std::string choice = text_at(merge.source.spec, "/OnConflict");
    std::vector<std::string> paths;
    paths.reserve(preview->left_out.size());
    for (const std::string& path : preview->left_out)
      paths.push_back(name + (path == layers::kSingleFilePath ? "" : path));
    const int64_t unnamed = preview->conflict_count - static_cast<int64_t>(conflicts);
    const std::string conflicting =
        joined_with({paths.begin(), paths.begin() + static_cast<ptrdiff_t>(conflicts)}, ", ") +
        (unnamed > 0 ? " and " + files_text(unnamed) + " more" : "");
    if (conflicts > 0 && choice.empty())
      return conflict(
          merge.source.location + "both the project and a container on " + copy.node +
          " have changed " + conflicting +
          "; `--on-conflict project` sets the container's version aside, and `--on-conflict "
          "board` keeps it; `edgeswarm cp` fetches it");
    if (!merge.is_described) print_counts(console, name, copy.node, *preview);
    if (!merge.is_described && conflicts > 0)
      console.out("  " +
                  one_line(choice == "board" ? "keeps the container's version of " + conflicting
                                             : "sets the container's version of " + conflicting +
                                                   " aside in " + preview->replaced_directory) +
                  "\n");
    for (size_t i = conflicts; i < paths.size(); ++i)
      warn(paths[i] + " is not deployed, because a container on " + copy.node +
           " has changed it, or data beside it");
    if (const int64_t more = preview->left_out_count - std::ssize(paths) - unnamed; more > 0)
      warn("the same holds for " + files_text(more) + " more");
    if (preview->left_out_count > preview->conflict_count)
      warn(
          "`edgeswarm cp` replaces one file; --replace-files would set the data of all relative "
          "paths aside");
  }
  merge.is_described = true;
  return {};
}

}  // namespace es::client
