#include "services/client/stack/merge_preview.h"

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "services/client/console/document.h"
#include "services/client/stack/bind_mounts.h"
#include "services/client/stack/git_files.h"
#include "services/shared/json/response.h"
#include "services/shared/schema/stack.h"

namespace es::client {

namespace {

constexpr int kPreviewTimeoutMs = 600'000;  // the node may have to read every file

Result<schema::MergePreview> ask_node(EngineClient& engine, const schema::VolumeOverview& copy,
                                      const ProjectPath& source) {
  if (!source.image.empty() && source.files.empty())
    return not_found("the bundle does not list its files");
  http::ClientRequest request;
  request.method = "PUT";
  request.target = "/edgeswarm/v1/volumes/" + path_escape(copy.name) + "/merge-preview" +
                   query({{"node", copy.node_id.to_string()}});
  request.body = from_base64(source.files).value_or("") + '\0';
  request.timeout_ms = kPreviewTimeoutMs;
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  return read_as<schema::MergePreview>(json::parse_response(response.body));
}

// A bundle has come without its repository.
CopyFacts gather_facts(EngineClient& engine, const MergeQuestion& question,
                       const schema::VolumeOverview& copy) {
  const ProjectPath& source = question.source.content;
  CopyFacts facts{copy.node, ask_node(engine, copy, source)};
  if (!facts.preview.ok() || !question.can_ask || source.is_missing) return facts;
  std::vector<std::string> missing = facts.preview->dropped;
  missing.insert(missing.end(), facts.preview->obsolete.begin(), facts.preview->obsolete.end());
  if (!missing.empty()) facts.git = find_ignored_files(source, missing);
  return facts;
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
  const auto preview = ask_node(engine, copy, {});
  return preview.ok() ? !preview->is_unwritten : copy.state != CopyState::kExempt;
}

// The name only rules a volume out, because a user may give a named volume such a name.
bool has_project_data(EngineClient& engine, const std::string& stack,
                      const schema::VolumeOverview& copy) {
  if (!is_bind_volume_name(stack, copy.name)) return false;
  const auto preview = ask_node(engine, copy, {});
  return preview.ok() ? !preview->is_unwritten && !preview->is_plain
                      : copy.state != CopyState::kExempt;
}

std::vector<CopyFacts> preview_merge(EngineClient& engine, const Merge& merge) {
  std::vector<CopyFacts> facts;
  facts.reserve(merge.copies.size());
  for (const schema::VolumeOverview& copy : merge.copies)
    facts.push_back(gather_facts(engine, merge.question, copy));
  return facts;
}

Status recheck_merge(const Console& console, EngineClient& engine, const Merge& merge) {
  ES_TRY(const MergeDecision decision, decide_merge(merge.question, preview_merge(engine, merge)));
  for (const std::string& text : decision.warnings) {
    if (!merge.warnings.contains(text)) console.warn("WARNING: " + one_line(text) + "\n");
  }
  return {};
}

}  // namespace es::client
