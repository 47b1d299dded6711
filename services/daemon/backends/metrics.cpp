// LocalHost: the metrics of a node.

#include <utility>

#include "core/model/limits.h"
#include "core/state/bounds.h"
#include "services/daemon/backends/backends.h"

namespace es::daemon {

namespace {

api::Metric counter(std::string name, std::string help, uint64_t value) {
  return {std::move(name), std::move(help), true, {}, static_cast<double>(value)};
}

api::Metric gauge(std::string name, std::string help, uint64_t value) {
  return {std::move(name), std::move(help), false, {}, static_cast<double>(value)};
}

// These count from the creation of the store, not from the start of the daemon.
void add_wear_metrics(const store::Wear& wear, std::vector<api::Metric>& all) {
  all.push_back(counter("edgeswarm_store_written_bytes_total", "Bytes written to the file system",
                        wear.written_bytes));
  all.push_back(counter("edgeswarm_store_blocks_4k_total", "Blocks of 4 KiB touched by writes",
                        wear.blocks_4k));
  all.push_back(counter("edgeswarm_store_pages_16k_total",
                        "Flash pages of 16 KiB touched by writes", wear.pages_16k));
  all.push_back(counter("edgeswarm_store_flushes_total", "Flushes to the disk", wear.flushes));
  all.push_back(counter("edgeswarm_store_checkpoints_total", "Checkpoints, each with a new key",
                        wear.checkpoints));
  all.push_back(counter("edgeswarm_store_repairs_total", "Times that damage was found and removed",
                        wear.repairs));
}

void add_network_metrics(const dns::NameServer& server, std::vector<api::Metric>& all) {
  all.push_back(gauge("edgeswarm_network_endpoints", "Tasks in the networks of this node",
                      server.names().task_count()));
  all.push_back(
      counter("edgeswarm_dns_queries_total", "DNS queries of tasks", server.counters().queries));
  all.push_back(counter("edgeswarm_dns_refused_total",
                        "DNS queries and connections refused because of a limit",
                        server.counters().refused));
  all.push_back(gauge("edgeswarm_dns_relayed", "DNS queries waiting for other name servers",
                      server.relayed()));
  all.push_back(
      gauge("edgeswarm_dns_cached", "Cached responses of other name servers", server.cached()));
}

void add_manager_metrics(const node::Replica& replica, std::vector<api::Metric>& all) {
  all.push_back(gauge("edgeswarm_raft_term", "Raft term", replica.raft().term()));
  all.push_back(gauge("edgeswarm_raft_commit_index", "Entries known to be committed",
                      replica.raft().commit_index()));
  all.push_back(gauge("edgeswarm_raft_log_bytes", "Size of the Raft log in memory, in bytes",
                      replica.raft().log().bytes()));
  all.push_back(gauge("edgeswarm_state_bytes",
                      "Size of the cluster's state; above " +
                          std::to_string(state::kMaxStateBytes) +
                          " bytes, changes that make it larger are refused",
                      replica.state_bytes()));
  all.push_back(
      gauge("edgeswarm_raft_leader", "1 if this node is the leader", replica.leads() ? 1 : 0));
  all.push_back(gauge("edgeswarm_raft_resting", "1 while Raft is idle and sends no heartbeats",
                      replica.raft().is_quiescent() ? 1 : 0));
  all.push_back(gauge("edgeswarm_networks",
                      "Networks of the cluster; at most " + std::to_string(kMaxNetworksPerCluster),
                      replica.tables().rows<Network>().size()));
  all.push_back(
      gauge("edgeswarm_published_ports",
            "Ports that all nodes publish; at most " + std::to_string(kMaxPortsPerCluster),
            replica.tables().published_ports().size()));
  all.push_back(
      gauge("edgeswarm_stored_files",
            "Secrets and configs of the cluster; at most " + std::to_string(kMaxFilesPerCluster),
            replica.tables().rows<StoredFile>().size()));
}

void add_board_metrics(const BoardReadings& readings, const BoardDescription& board,
                       std::vector<api::Metric>& all) {
  const auto add = [&all](const char* name, const char* help, double value) {
    all.push_back({std::string("edgeswarm_board_") + name, help, false, {}, value});
  };
  add("info", "The hardware of this node", 1);
  all.back().labels = {{"model", board.model},
                       {"serial", board.serial},
                       {"core", board.core},
                       {"card", board.card.name},
                       {"watchdog", std::string(to_string(board.watchdog))}};
  add("page_bytes", "Size of a page of memory", static_cast<double>(board.page_bytes));
  if (const auto temperature = readings.temperature_millicelsius)
    add("temperature_celsius", "Temperature of the processor",
        static_cast<double>(*temperature) / 1e3);
  if (readings.cpu_hz != 0)
    add("cpu_hertz", "Frequency of the processor", static_cast<double>(readings.cpu_hz));
  add("undervoltage", "1 if the voltage is too low", readings.has_undervoltage);
  add("undervoltage_since_boot", "1 if the voltage has been too low", board.had_undervoltage);
  add("throttled", "1 if the processor is slowed down", readings.is_throttled);
  add("throttled_since_boot", "1 if the processor has been slowed down", board.was_throttled);
  if (board.card.wear_percent != 0)
    add("card_wear_ratio", "Used part of the card's rated life", board.card.wear_percent / 100.0);
  if (!board.card.kind.empty())
    all.push_back(counter("edgeswarm_board_card_written_bytes_total",
                          "Bytes that all programs have written to the card since the boot",
                          static_cast<uint64_t>(readings.card_written_bytes)));
}

}  // namespace

std::vector<api::Metric> LocalHost::metrics() const {
  const store::StoreCounters store = node_.data.counters();
  std::vector<api::Metric> all{
      counter("edgeswarm_store_transactions_total", "Transactions made durable",
              store.transactions),
      counter("edgeswarm_store_rejected_total", "Batches rejected because the queue was full",
              store.rejected),
      gauge("edgeswarm_store_queued", "Batches waiting for the disk", store.queued),
      gauge("edgeswarm_image_jobs", "Pulls and other requests for images, running or waiting",
            node_.image_distribution.job_count()),
      counter("edgeswarm_image_sent_bytes_total", "Bytes of images sent to other nodes",
              node_.image_distribution.exchange().sent_bytes()),
      counter("edgeswarm_image_evictions_total", "Images removed to make room for others",
              node_.image_distribution.evictions()),
      gauge("edgeswarm_local_jobs", "Commands in containers, copies and archives in progress",
            client_jobs_.count())};
  const BoardReadings readings = read_board();
  add_board_metrics(readings, description().board, all);
  add_wear_metrics(store.wear, all);
  const Member* member = node_.member.get();
  if (member == nullptr) return all;
  all.push_back(gauge("edgeswarm_disk_trouble", "1 if the data disk is not writable",
                      member->node().disk_error() ? 1 : 0));
  const node::WriteQueue& writes = member->node().writes();
  all.push_back(
      gauge("edgeswarm_node_writes_waiting", "Writes waiting for the store", writes.waiting()));
  all.push_back(gauge("edgeswarm_node_write_bytes_waiting", "Bytes waiting for the store",
                      writes.waiting_bytes()));
  all.push_back(counter("edgeswarm_node_writes_retried_total",
                        "Writes retried because the store was full", writes.counters().retried));
  all.push_back(counter("edgeswarm_node_held_back_total",
                        "Messages dropped because too many writes were waiting",
                        writes.counters().held_back));
  const gossip::Counters& gossip = member->node().gossip().counters();
  all.push_back(counter("edgeswarm_gossip_probes_total", "Probes of other nodes", gossip.probes));
  all.push_back(counter("edgeswarm_gossip_probes_failed_total", "Probes that got no ack",
                        gossip.probes_failed));
  all.push_back(
      counter("edgeswarm_gossip_malformed_total", "Malformed datagrams", gossip.malformed));
  all.push_back(counter("edgeswarm_gossip_unreadable_total",
                        "Datagrams that could not be decrypted",
                        member->gossip_socket().counters().unreadable));
  const transport::TlsTransport::Counters& links = member->links().counters();
  all.push_back(counter("edgeswarm_links_refused_total", "Peers refused because of their identity",
                        links.refused));
  all.push_back(counter("edgeswarm_links_protocol_errors_total",
                        "Connections closed after a protocol error", links.protocol_errors));
  all.push_back(counter("edgeswarm_links_sends_refused_total",
                        "Messages dropped because the queue was full", links.sends_refused));
  all.push_back(gauge("edgeswarm_links", "Open connections", member->links().connection_count()));
  all.push_back(
      gauge("edgeswarm_tasks", "Tasks on this node", member->node().agent().tasks().size()));
  all.push_back(gauge("edgeswarm_sessions_waiting", "Sessions waiting to send more assignments",
                      member->node().waiting_sessions()));
  if (const auto* runtime = node_.containers.runtime())
    add_network_metrics(runtime->network().name_server(), all);
  if (const auto* replica = member->node().replica()) add_manager_metrics(*replica, all);
  return all;
}

}  // namespace es::daemon
