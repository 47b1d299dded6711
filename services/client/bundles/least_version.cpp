#include "services/client/bundles/least_version.h"

#include <algorithm>

#include "core/base/version_order.h"
#include "services/client/bundles/bundle_settings.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/shared/version/version.h"

namespace es::client::bundles {

namespace {

constexpr const char* kNewerProgramRemedy = "; add a newer edgeswarm to the bundle with --program";

Status check_least_version(const es::bundle::Manifest& manifest, const std::string& owner,
                           const std::string& found) {
  if (manifest.min_version.empty() || !is_older_version(found, manifest.min_version)) return {};
  return unsupported("the bundle needs edgeswarm " + manifest.min_version + ", but " + owner +
                     " has version " + found + kNewerProgramRemedy + ", or lower --min-version");
}

}  // namespace

Status set_least_version(es::bundle::Manifest& manifest, const std::vector<Content>& contents) {
  const auto is_stack = [](const Content& one) {
    return one.part.kind == es::bundle::PartKind::kStack;
  };
  if (manifest.min_version.empty()) {
    if (std::ranges::none_of(contents, is_stack)) return {};
    const std::string own = es::version::kVersion;
    manifest.min_version = own.substr(0, own.find('.', own.find('.') + 1));
    return {};
  }
  if (is_version(manifest.min_version)) return {};
  return invalid("--min-version must be a version such as 1.2");
}

void warn_of_old_program(const Console& console, const es::bundle::Manifest& manifest) {
  for (const es::bundle::Part& part : manifest.parts) {
    if (part.kind != es::bundle::PartKind::kProgram || part.version.empty()) continue;
    const Status fits = check_least_version(manifest, "its program", part.version);
    if (!fits.ok()) return console.warn("WARNING: " + fits.error().message + "\n");
  }
}

Status check_own_version(const es::bundle::Header& header) {
  ES_CHECK(check_least_version(header.manifest, "this node", es::version::kVersion));
  // A later version may know more time zones, for example.
  const Status settings = check_settings(header.manifest);
  const std::string unknown = settings.ok() ? header.unknown : settings.error().message;
  if (unknown.empty()) return {};
  return unsupported("this version does not understand the bundle (" + unknown + ")" +
                     kNewerProgramRemedy);
}

Status check_manager_versions(EngineClient& engine, const es::bundle::Manifest& manifest) {
  ES_TRY(const auto state, fetch_upgrade(engine));
  for (const schema::UpgradeNode& node : state.nodes) {
    if (node.is_manager && !node.is_down)
      ES_CHECK(check_least_version(manifest, "manager " + node.name, node.version));
  }
  return {};
}

}  // namespace es::client::bundles
