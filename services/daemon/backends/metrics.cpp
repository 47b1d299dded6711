// LocalHost: the metrics of the daemon's components and of the board
// (docs/guide/reference/metrics.md).

#include "core/state/bounds.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/process_usage.h"
#include "services/daemon/api/documents/metric_list.h"
#include "services/daemon/backends/backends.h"
#include "services/shared/version/version.h"

namespace es::daemon {

namespace {

// These count from the creation of the store, not from the start of the daemon.
void add_wear_metrics(const store::Wear& wear, api::MetricList& all) {
  all.counter("edgeswarm_store_written_bytes_total", "Bytes written to the file system",
              wear.written_bytes);
  all.counter("edgeswarm_store_blocks_4k_total", "Blocks of 4 KiB touched by writes",
              wear.blocks_4k);
  all.counter("edgeswarm_store_pages_16k_total", "Flash pages of 16 KiB touched by writes",
              wear.pages_16k);
  all.counter("edgeswarm_store_flushes_total", "Flushes to the disk", wear.flushes);
  all.counter("edgeswarm_store_checkpoints_total", "Checkpoints, each with a new key",
              wear.checkpoints);
  all.counter("edgeswarm_store_repairs_total", "Times that damage was found and removed",
              wear.repairs);
}

void add_network_metrics(const dns::NameServer& server, api::MetricList& all) {
  all.gauge("edgeswarm_network_endpoints", "Tasks in the networks of this node",
            server.names().task_count());
  all.counter("edgeswarm_dns_queries_total", "DNS queries of tasks", server.counters().queries);
  all.counter("edgeswarm_dns_refused_total",
              "DNS queries and connections refused because of a limit", server.counters().refused);
  all.gauge("edgeswarm_dns_relayed", "DNS queries waiting for other name servers",
            server.relayed());
  all.gauge("edgeswarm_dns_cached", "Cached responses of other name servers", server.cached());
}

void add_manager_metrics(const node::Replica& replica, api::MetricList& all) {
  all.gauge("edgeswarm_raft_term", "Raft term", replica.raft().term());
  all.gauge("edgeswarm_raft_commit_index", "Entries known to be committed",
            replica.raft().commit_index());
  all.gauge("edgeswarm_raft_log_bytes", "Size of the Raft log in memory, in bytes",
            replica.raft().log().bytes());
  all.gauge("edgeswarm_state_bytes",
            "Size of the cluster's state; above " + std::to_string(state::kMaxStateBytes) +
                " bytes, changes that make it larger are refused",
            replica.state_bytes());
  all.gauge("edgeswarm_raft_leader", "1 if this node is the leader", replica.leads());
  all.gauge("edgeswarm_raft_resting", "1 while Raft is idle and sends no heartbeats",
            replica.raft().is_quiescent());
}

// The names are those of Prometheus's client libraries.
void add_process_metrics(api::MetricList& all) {
  all.gauge("edgeswarm_build_info", "The version of this daemon", 1,
            {{"version", version::kVersion}, {"revision", version::kGitCommit}});
  const os::ProcessUsage used = os::process_usage();
  all.counter("process_cpu_seconds_total", "Processor time of the daemon",
              api::in_seconds(used.cpu_ns));
  all.gauge("process_resident_memory_bytes", "Resident memory of the daemon", used.resident_bytes);
  all.gauge("process_virtual_memory_bytes", "Virtual memory of the daemon", used.virtual_bytes);
  all.gauge("process_threads", "Threads of the daemon", used.threads);
  all.gauge("process_open_fds", "Open file descriptors", used.open_descriptors);
  all.gauge("process_max_fds", "Limit for open file descriptors", os::descriptor_limit());
  all.gauge("process_start_time_seconds", "Start of the daemon, in seconds since 1970",
            api::in_seconds(used.start_time_ns));
}

// The board's structs have 0 for an unknown number.
std::optional<double> unless_zero(int64_t number, double unit = 1) {
  return number == 0 ? std::nullopt : std::optional(static_cast<double>(number) / unit);
}

void add_board_metrics(HostMonitor& host, api::MetricList& all) {
  const BoardReadings readings = host.read_board();  // first, because it updates the description
  const BoardDescription& board = host.description().board;
  all.gauge("edgeswarm_board_info", "The hardware of this node", 1,
            {{"model", board.model},
             {"serial", board.serial},
             {"core", board.core},
             {"card", board.card.name},
             {"watchdog", std::string(to_string(board.watchdog))}});
  if (const std::string& system = host.description().system.version; !system.empty())
    all.gauge("edgeswarm_system_info", "The system of the card image that this node runs", 1,
              {{"version", system}});
  all.gauge("edgeswarm_board_page_bytes", "Size of a page of memory",
            unless_zero(board.page_bytes));
  if (const auto temperature = readings.temperature_millicelsius)
    all.gauge("edgeswarm_board_temperature_celsius", "Temperature of the processor",
              static_cast<double>(*temperature) / 1e3);
  all.gauge("edgeswarm_board_cpu_hertz", "Frequency of the processor",
            unless_zero(readings.cpu_hz));
  if (host.info().has_voltage_sensor) {
    all.gauge("edgeswarm_board_undervoltage", "1 if the voltage is too low",
              readings.has_undervoltage);
    all.gauge("edgeswarm_board_undervoltage_since_boot", "1 if the voltage has been too low",
              board.had_undervoltage);
  }
  if (host.info().detects_throttling) {
    all.gauge("edgeswarm_board_throttled", "1 if the processor is slowed down",
              readings.is_throttled);
    all.gauge("edgeswarm_board_throttled_since_boot", "1 if the processor has been slowed down",
              board.was_throttled);
  }
  all.gauge("edgeswarm_board_card_wear_ratio", "Used part of the card's rated life",
            unless_zero(board.card.wear_percent, 100));
  all.counter("edgeswarm_board_card_written_bytes_total",
              "Bytes that all programs have written to the card since the boot",
              unless_zero(readings.card_written_bytes));
}

void add_store_metrics(const store::StoreCounters& store, api::MetricList& all) {
  all.counter("edgeswarm_store_transactions_total", "Transactions made durable",
              store.transactions);
  all.counter("edgeswarm_store_rejected_total", "Batches rejected because the queue was full",
              store.rejected);
  all.gauge("edgeswarm_store_queued", "Batches waiting for the disk", store.queued);
  all.histogram("edgeswarm_store_flush_duration_seconds", "Time of a flush to the disk",
                store.flush_durations);
  add_wear_metrics(store.wear, all);
}

void add_certificate_metrics(const crypto::NodeIdentity& identity, api::MetricList& all) {
  for (const auto& [name, certificate] :
       {std::pair("node", &identity.certificate()), std::pair("ca", &identity.issuer())})
    all.gauge("edgeswarm_certificate_expiry_timestamp_seconds",
              "End of a certificate's validity, in seconds since 1970",
              api::in_seconds(certificate->validity().not_after.ns), {{"certificate", name}});
}

void add_failure_metrics(const Member& member, api::MetricList& all) {
  for (const auto& [service, failures] : member.statistics().failures(member.node())) {
    const Labels labels{{"service", service}};
    all.counter("edgeswarm_task_restarts_total",
                "Containers started here in place of one that had failed", failures.restarts,
                labels);
    all.counter("edgeswarm_task_oom_kills_total",
                "Containers that ended here because they were out of memory", failures.oom_kills,
                labels);
  }
}

void add_member_metrics(const Member& member, api::MetricList& all) {
  all.gauge("edgeswarm_disk_trouble", "1 if the data disk is not writable",
            member.node().disk_error().has_value());
  const node::WriteQueue& writes = member.node().writes();
  all.gauge("edgeswarm_node_writes_waiting", "Writes waiting for the store", writes.waiting());
  all.gauge("edgeswarm_node_write_bytes_waiting", "Bytes waiting for the store",
            writes.waiting_bytes());
  all.counter("edgeswarm_node_writes_retried_total", "Writes retried because the store was full",
              writes.counters().retried);
  all.counter("edgeswarm_node_held_back_total",
              "Messages dropped because too many writes were waiting", writes.counters().held_back);
  const gossip::Counters& gossip = member.node().gossip().counters();
  all.counter("edgeswarm_gossip_probes_total", "Probes of other nodes", gossip.probes);
  all.counter("edgeswarm_gossip_probes_failed_total", "Probes that got no ack",
              gossip.probes_failed);
  all.counter("edgeswarm_gossip_malformed_total", "Malformed datagrams", gossip.malformed);
  all.counter("edgeswarm_gossip_unreadable_total", "Datagrams that could not be decrypted",
              member.gossip_socket().counters().unreadable);
  const transport::TlsTransport::Counters& links = member.links().counters();
  all.counter("edgeswarm_links_refused_total", "Peers refused because of their identity",
              links.refused);
  all.counter("edgeswarm_links_protocol_errors_total", "Connections closed after a protocol error",
              links.protocol_errors);
  all.counter("edgeswarm_links_sends_refused_total", "Messages dropped because the queue was full",
              links.sends_refused);
  all.gauge("edgeswarm_links", "Open connections", member.links().connection_count());
  all.gauge("edgeswarm_tasks", "Tasks on this node", member.node().agent().tasks().size());
  all.gauge("edgeswarm_sessions_waiting", "Sessions waiting to send more assignments",
            member.node().waiting_sessions());
}

}  // namespace

void LocalHost::add_metrics(api::MetricList& all) const {
  add_process_metrics(all);
  add_board_metrics(node_.host, all);
  all.gauge("edgeswarm_image_jobs", "Pulls and other requests for images, running or waiting",
            node_.image_distribution.job_count());
  all.counter("edgeswarm_image_sent_bytes_total", "Bytes of images sent to other nodes",
              node_.image_distribution.exchange().sent_bytes());
  all.counter("edgeswarm_image_evictions_total", "Images removed to make room for others",
              node_.image_distribution.evictions());
  all.gauge("edgeswarm_local_jobs", "Commands in containers, copies and archives in progress",
            client_jobs_.count());
  if (node_.data.is_store_open()) add_store_metrics(node_.data.counters(), all);
  const Member* member = node_.member.get();
  if (member == nullptr) return;
  add_member_metrics(*member, all);
  add_certificate_metrics(member->identity(), all);
  add_failure_metrics(*member, all);
  if (const auto* runtime = node_.containers.runtime())
    add_network_metrics(runtime->network().name_server(), all);
  if (const auto* replica = member->node().replica()) {
    add_manager_metrics(*replica, all);
    all.histogram("edgeswarm_raft_commit_duration_seconds",
                  "Time from the proposal of an entry to its commit, while this node led",
                  member->statistics().commit_durations());
  }
}

}  // namespace es::daemon
