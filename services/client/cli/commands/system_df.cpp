// `system df`: what the images, containers and volumes of each node take.

#include <algorithm>

#include "core/base/printable.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/container_name.h"
#include "services/client/cli/remote/node_query.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"

namespace es::client::cli {

namespace {

// A node visits all files of its volumes before it answers.
constexpr Duration kDiskUsageTimeout = seconds(30);

// One list of the response. All but the two titles are JSON pointers.
struct UsageKind {
  const char* title;
  const char* singular;
  const char* list;
  const char* name;
  const char* size;
  const char* use;              // the number of an object's users, or its state
  const char* total = nullptr;  // set if the objects share their data

  bool is_active(const Json& one) const {
    return number_at(one, use) > 0 || text_at(one, use) == "running";
  }
};

constexpr UsageKind kUsageKinds[] = {
    {"Images", "image", "/Images", "/RepoTags/0", "/Size", "/Containers", "/LayersSize"},
    {"Containers", "container", "/Containers", "/Names/0", "/SizeRw", "/State"},
    {"Local Volumes", "volume", "/Volumes", "/Name", "/UsageData/Size", "/UsageData/RefCount"}};

std::vector<std::string> total_usage_row(const UsageKind& kind, const Json& usage) {
  const Json& objects = value_at(usage, kind.list);
  size_t active = 0;
  uint64_t all_bytes = 0;
  uint64_t unused_bytes = 0;
  for (const Json& one : objects) {
    const auto bytes = [&](const char* pointer) {
      return static_cast<uint64_t>(std::max<int64_t>(number_at(one, pointer), 0));
    };
    all_bytes += bytes(kind.size);
    if (kind.is_active(one))
      ++active;
    else
      unused_bytes += bytes(kind.size) - std::min(bytes(kind.size), bytes("/SharedSize"));
  }
  return {kind.title, std::to_string(objects.size()), std::to_string(active),
          kind.total != nullptr ? size_at(usage, kind.total) : human_size(all_bytes),
          human_size(unused_bytes)};
}

std::vector<std::string> object_usage_row(const UsageKind& kind, const Json& one, bool is_brief) {
  const std::string id = text_at(one, "/Id");
  std::string name = text_at(one, kind.name);
  if (name.starts_with('/')) name.erase(0, 1);
  if (name.empty()) name = short_id(id);
  return {kind.singular, one_line(is_brief && !id.empty() ? brief_container_name(name, id) : name),
          kind.is_active(one) ? "yes" : "no",
          number_at(one, kind.size) < 0 ? "N/A" : size_at(one, kind.size)};
}

}  // namespace

Result<int> system_df(Call& call) {
  std::string format;
  bool is_verbose = false;
  Syntax syntax(call, {"system df", "system df -v"});
  declare_format(syntax, format);
  syntax.flag(is_verbose, "v,verbose", "Show the size of each volume, image and container");
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const auto nodes, find_nodes(call));
  const NodeAnswers answers = ask_nodes(nodes, [](const QueriedNode& node) {
    return NodeReader(node, kDiskUsageTimeout).get("/system/df");
  });
  ES_CHECK(answers.check());
  Listing listing;
  if (is_verbose)
    listing.columns = {{"Type", "TYPE"},
                       {"Name", "NAME", true, 20, false, true},
                       {"Active", "ACTIVE"},
                       {"Size", "SIZE"}};
  else
    listing.columns = {{"Type", "TYPE"},
                       {"TotalCount", "TOTAL"},
                       {"Active", "ACTIVE"},
                       {"Size", "SIZE"},
                       {"Reclaimable", "RECLAIMABLE"}};
  if (call.context) listing.columns.push_back({"Node", "NODE", true, 12});
  const bool is_brief = call.console.is_terminal && format.empty();
  for (const auto& [node, usage] : answers.documents) {
    for (const UsageKind& kind : kUsageKinds) {
      if (!is_verbose) {
        listing.rows.emplace_back(total_usage_row(kind, usage)).push_back(node);
        continue;
      }
      for (const Json& one : value_at(usage, kind.list))
        listing.rows.emplace_back(object_usage_row(kind, one, is_brief)).push_back(node);
    }
  }
  ES_CHECK(listing.print(call.console, format));
  return answers.report(call.console);
}

}  // namespace es::client::cli
