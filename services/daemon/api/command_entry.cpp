#include "services/daemon/api/command_entry.h"

#include <string>
#include <utility>
#include <vector>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es::daemon::api {

namespace {

namespace commands = orchestrator;

class CommandDescriber {
 public:
  using Entry = std::optional<wire::ProblemRecord>;

  CommandDescriber(const state::Tables& tables, std::string author)
      : draft_(tables), author_(std::move(author)) {}

  template <class Other>
  Entry operator()(const Other&) const {
    return std::nullopt;
  }
  Entry operator()(const commands::CreateService& one) const {
    return entry("service", one.spec.name, "created");
  }
  Entry operator()(const commands::UpdateService& one) const {
    return of_service(one.id, one.rollback ? "rolled back" : "updated");
  }
  Entry operator()(const commands::RemoveService& one) const {
    return of_service(one.id, "removed");
  }
  Entry operator()(const commands::RebalanceService& one) const {
    return one.id.empty() ? entry("cluster", "", "all services were rebalanced")
                          : of_service(one.id, "rebalanced");
  }
  Entry operator()(const commands::RunJob& one) const { return of_service(one.id, "run"); }
  Entry operator()(const commands::RunOneOff& one) const { return of_service(one.id, "run once"); }
  Entry operator()(const commands::UpdateNode& one) const {
    const auto node = draft_.node(one.id);
    if (node && node->spec.availability != one.spec.availability)
      return of_node(one.id, "set to " + std::string(to_string(one.spec.availability)));
    if (node && node->spec.role != one.spec.role)
      return of_node(one.id, one.spec.role == NodeRole::kManager ? "promoted" : "demoted");
    return of_node(one.id, "updated");
  }
  Entry operator()(const commands::RemoveNode& one) const { return of_node(one.id, "removed"); }
  Entry operator()(const commands::RebootNodes&) const {
    return entry("cluster", "", "a reboot of boards was ordered");
  }
  Entry operator()(const commands::UpdateCluster&) const {
    return entry("cluster", "", "the settings of the cluster were changed");
  }
  Entry operator()(const commands::UpdateAlerts&) const {
    return entry("cluster", "", "the alerts were set");
  }
  Entry operator()(const commands::SetBackupSchedule&) const {
    return entry("cluster", "", "the schedule of the backups was set");
  }
  Entry operator()(const commands::StartUpgrade& one) const {
    return entry("cluster", "", one.is_rollback ? "an upgrade was undone" : "an upgrade was begun");
  }
  Entry operator()(const commands::CreateNetwork& one) const {
    return entry("network", one.spec.name, "created");
  }
  Entry operator()(const commands::RemoveNetwork& one) const {
    const auto network = draft_.find<Network>(one.id);
    return network ? entry("network", network->spec.name, "removed") : std::nullopt;
  }
  Entry operator()(const commands::CreateFile& one) const { return of_file(one.spec, "created"); }
  Entry operator()(const commands::RemoveFile& one) const {
    const auto file = draft_.find<StoredFile>(one.id);
    return file ? of_file(file->spec, "removed") : std::nullopt;
  }
  Entry operator()(const commands::AbandonVolume& one) const {
    return entry("volume", one.name, "abandoned");
  }
  Entry operator()(const commands::MoveVolume& one) const {
    return entry("volume", one.name, "sent to " + one.to);
  }
  Entry operator()(const commands::PromoteVolume& one) const {
    return entry("volume", one.name, "its mirror was promoted");
  }
  Entry operator()(const commands::RestoreVolume& one) const {
    return entry("volume", one.name, "restored");
  }
  Entry operator()(const commands::UpdateVolume& one) const {
    return entry("volume", one.name, one.discards ? "removed" : "updated");
  }
  Entry operator()(const commands::SubmitRelease& one) const {
    if (one.releases.empty()) return std::nullopt;
    std::vector<std::string> stacks;
    stacks.reserve(one.releases.size());
    for (const StackRelease& release : one.releases) stacks.push_back(release.stack);
    return entry("stack", joined_with(stacks, ", "), "deployed",
                 author_of(one.releases.front().origin));
  }
  Entry operator()(const commands::RollBackStack& one) const {
    return entry("stack", one.stack, "rolled back", author_of(one.origin));
  }
  Entry operator()(const commands::StopStack& one) const {
    return entry("stack", one.stack, one.starts ? "started" : "stopped");
  }

 private:
  Entry entry(const char* object, std::string name, std::string what,
              std::string author = {}) const {
    if (author.empty()) author = author_;
    if (!author.empty()) what += " by " + author;
    return wire::ProblemRecord{0,      wire::RecordLevel::kEvent, wire::kCommandKind,
                               object, std::move(name),           std::move(what),
                               ""};
  }
  static std::string author_of(const ReleaseOrigin& origin) {
    if (origin.bundle)
      return "bundle " + origin.bundle->series + " " + std::to_string(origin.bundle->sequence);
    return origin.user;
  }
  Entry of_file(const FileSpec& spec, const char* what) const {
    return entry(spec.kind == FileKind::kSecret ? "secret" : "config", spec.name, what);
  }
  Entry of_service(ServiceId id, const char* what) const {
    const auto service = draft_.service(id);
    if (!service || is_one_off(*service->spec.task)) return std::nullopt;
    return entry("service", service->spec.name, what);
  }
  Entry of_node(NodeId id, std::string what) const {
    const auto node = draft_.node(id);
    return node ? entry("node", node->description.hostname, std::move(what)) : std::nullopt;
  }

  const state::Draft draft_;
  const std::string author_;
};

}  // namespace

// Whoever may use the socket is root on every board, so the header needs no proof.
std::string author_of_request(const http::Request& request, const http::Responder& responder) {
  constexpr size_t kMaxAuthorBytes = 64;
  if (const auto named = http::find_header(request.headers, http::kAuthorHeader))
    return one_line(shortened(http::percent_decode(*named, false).value_or(""), kMaxAuthorBytes));
  const std::optional<uint32_t> uid = responder.peer_uid();
  if (!uid) return {};
  return *uid == 0 ? "root" : "user " + std::to_string(*uid);
}

std::optional<wire::ProblemRecord> command_entry(const orchestrator::Command& command,
                                                 const state::Tables& tables,
                                                 const std::string& author) {
  return std::visit(CommandDescriber(tables, author), command);
}

}  // namespace es::daemon::api
