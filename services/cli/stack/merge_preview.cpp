#include "services/cli/stack/merge_preview.h"

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "platform/linux/layers/file_list.h"
#include "services/cli/client/document.h"
#include "services/cli/stack/bind_sources.h"
#include "services/json/response.h"
#include "services/schema/stack.h"

namespace es::cli {

namespace {

// Above these, a change looks more like an old copy of a database than like an edit.
constexpr int64_t kMaxChangedFiles = 100;
constexpr int64_t kMaxChangedBytes = 10'000'000;
constexpr int kPreviewTimeoutMs = 600'000;  // the node may have to read every file

std::string files_text(int64_t count) {
  return std::to_string(count) + (count == 1 ? " file" : " files");
}

Result<schema::MergePreview> ask_node(EngineClient& engine, const schema::VolumeOverview& copy,
                                      const std::string& list, bool asks_written) {
  http::ClientRequest request;
  request.method = "PUT";
  request.target =
      "/edgeswarm/v1/volumes/" + path_escape(copy.name) + "/merge-preview" +
      query({{"node", copy.node_id.to_string()}, {"written", asks_written ? "1" : ""}});
  request.body = list + '\0';
  request.timeout_ms = kPreviewTimeoutMs;
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  return read_as<schema::MergePreview>(json::parse_response(response.body));
}

bool could_change_much(const std::string& list) {
  const layers::FileList files = layers::parse_file_list(list).value_or({});
  uint64_t bytes = 0;
  for (const auto& [path, file] : files) bytes += file.size_bytes;
  return std::ssize(files) > kMaxChangedFiles || bytes > kMaxChangedBytes;
}

void print_preview(const Console& console, const std::string& name, const std::string& node,
                   const schema::MergePreview& preview, bool removes) {
  const auto print = [&](const std::string& text) { console.out("  " + one_line(text) + "\n"); };
  if (preview.changed_files > 0)
    print("updates " + files_text(preview.changed_files) + " on " + node);
  if (preview.obsolete_files > 0 && removes)
    print("removes " + files_text(preview.obsolete_files) + " on " + node);
  if (preview.replaced_files > 0 || (preview.obsolete_files > 0 && removes))
    print("sets the old ones aside in " + preview.replaced_directory);
  if (preview.obsolete_files > 0 && !removes)
    print("keeps " + files_text(preview.obsolete_files) + " that " + name + " no longer has; " +
          kReplaceFilesFlag + " removes them");
  for (const std::string& path : preview.conflicts) {
    console.err(one_line("WARNING: " + name + (path == layers::kSingleFilePath ? "" : path) +
                         " is not deployed, because a container on " + node +
                         " has changed it, too; to replace that version, use `edgeswarm cp`") +
                "\n");
  }
  if (const int64_t more = preview.conflict_count - std::ssize(preview.conflicts); more > 0)
    console.err("WARNING: the same holds for " + files_text(more) + " more\n");
}

}  // namespace

Result<std::vector<schema::VolumeOverview>> copies_with_data(EngineClient& engine,
                                                             const std::string& prefix) {
  ES_TRY(auto copies, read_as<std::vector<schema::VolumeOverview>>(engine.get(
                          "/edgeswarm/v1/volumes/" + path_escape(prefix) + "/copies?prefix=1")));
  std::erase_if(copies, [](const schema::VolumeOverview& one) {
    return !one.exists || one.state == CopyState::kReleased ||
           (one.state == CopyState::kExempt && one.name.ends_with("-file"));
  });
  return copies;
}

Result<bool> preview_merge(const Console& console, EngineClient& engine,
                           const compose::StackObject& source,
                           const std::vector<schema::VolumeOverview>& copies) {
  const std::string list = from_base64(text_at(source.spec, "/Files")).value_or("");
  const bool is_allowed = flag_at(source.spec, "/Replaces");
  const std::string remedy = std::string("; if that is right, add ") + kReplaceFilesFlag;
  bool removes = false;
  for (const schema::VolumeOverview& copy : copies) {
    Result<schema::MergePreview> preview = ask_node(engine, copy, list, false);
    const bool is_much = preview.ok() && (preview->changed_files > kMaxChangedFiles ||
                                          preview->changed_bytes > kMaxChangedBytes);
    if (is_much && !is_allowed) preview = ask_node(engine, copy, list, true);
    if (!preview.ok()) {
      const std::string fault = source.location + "cannot compare " + source.name +
                                " with its volume (" + preview.error().message + ")";
      if (!is_allowed && could_change_much(list))
        return precondition(fault + ", so much may change there" + remedy);
      console.err("WARNING: " + one_line(fault) + "; what a container has changed stays\n");
      removes = is_allowed;
      continue;
    }
    if (preview->is_written) {
      return precondition(source.location + source.name + " would change " +
                          files_text(preview->changed_files) + " with " +
                          human_size(static_cast<uint64_t>(preview->changed_bytes)) + " on " +
                          copy.node + ", in a directory that a container has written to" + remedy);
    }
    print_preview(console, source.name, copy.node, *preview, is_allowed);
    removes = removes || (is_allowed && preview->obsolete_files > 0);
  }
  return removes;
}

}  // namespace es::cli
