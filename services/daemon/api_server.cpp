#include "services/daemon/api_server.h"

#include <utility>

#include "platform/linux/runtime/user_database.h"
#include "services/shared/config/config_file.h"

namespace es::daemon {

ApiServer::ApiServer(const Resources& resources, api::MembershipBackend& membership)
    : node_(resources),
      context_(node_.loop, node_.post, node_.images.store(),
               [this] { return node_.containers.runtime(); }),
      backends_{system_, host_, tasks_, node_.member, membership, storage_, monitor_},
      api_(backends_, &context_, node_.log.with_component("api")),
      metrics_server_(node_, backends_) {
  context_.expect_load = [this] { node_.images.expect_load(); };
  context_.mirrors = [this] {
    Member* const member = node_.member.get();
    return member != nullptr ? &member->local_mirrors() : nullptr;
  };
  node_.member.connect_stream = [this](NodeId from, const wire::StreamTarget& target,
                                       Done<StreamRelay::Accepted> done) {
    if (const auto* order = std::get_if<UpgradeOrder>(&target))
      return done(StreamRelay::reaching(node_.upgrader.accept(*order)));
    if (const auto* destination = std::get_if<wire::BackupDestination>(&target))
      return done(receivers_.backups.accept(*destination));
    if (std::holds_alternative<wire::StickOffer>(target))
      return done(receivers_.sticks.accept(from));
    remote_.connect(from, target, std::move(done));
  };
}

Status ApiServer::open() {
  http::ServerOptions options;
  options.path = config::socket_in(node_.settings.run_dir);
  const std::string& group = node_.settings.socket_group;
  options.group = runtime::find_host_group(group.empty() ? config::kDefaultSocketGroup : group);
  if (!options.group && !group.empty()) {
    // A line of the file must not stop a board that nobody can reach. Only root gets the socket then.
    config::Settings file;
    if (!config::apply_config_file(node_.settings.config_file, file).ok() ||
        file.socket_group != group)
      return invalid("the group " + group +
                     " is not in /etc/group; create it, or change socket-group");
  }
  options.common_headers = api::DockerApi::common_headers(host_);
  ES_TRY(server_, http::Server::open(node_.loop, options, api_));
  link_.emplace(options.path);
  node_.log.info("API listening", {{"path", options.path}});
  options.path.clear();
  task_server_ = std::move(http::Server::open(node_.loop, options, api_)).value();
  // A dashboard that leaks connections must not lock out the proxy.
  options.drops_idle_clients = true;
  read_only_server_ = std::move(http::Server::open(node_.loop, options, read_only_api_)).value();
  metrics_server_.open();
  return {};
}

void ApiServer::close(std::function<void()> done) {
  link_.reset();
  server_->close();
  task_server_->close();
  read_only_server_->close();
  remote_.close();
  metrics_server_.close();
  on_closed_ = std::move(done);
  close_timer_.after({});
}

void ApiServer::poll_close() {
  if (server_->is_closed() && task_server_->is_closed() && read_only_server_->is_closed() &&
      remote_.is_closed() && metrics_server_.is_closed())
    return on_closed_();
  close_timer_.after(milliseconds(5));
}

}  // namespace es::daemon
