// The objects that a client of the workload reads.

#include <utility>

#include "core/wire/codec.h"
#include "tests/sim/fast_hash.h"
#include "tests/sim/workload.h"

namespace es::sim {

uint64_t digest_of(const ServiceSpec& spec) {
  FastHash hash;
  hash.add(wire::encode(spec));
  return hash.value();
}

uint64_t digest_of(const NodeSpec& spec) {
  FastHash hash;
  hash.add(wire::encode(spec));
  return hash.value();
}

uint64_t digest_of(const es::Cluster& cluster) {
  FastHash hash;
  hash.add(wire::encode(cluster.spec));
  hash.add(wire::encode(cluster.join_secrets));
  return hash.value();
}

linearizability::Token Workload::value_of(const Labels& labels, uint64_t digest) {
  const auto label = labels.find("w");
  if (label == labels.end()) return history_.token("first-" + std::to_string(digest));
  const auto sent = digests_.find(label->second);
  if (sent != digests_.end() && sent->second == digest) return history_.token(label->second);
  return history_.token(label->second + "-changed-" + std::to_string(digest));
}

void Workload::record(linearizability::Operation operation, int64_t since,
                      linearizability::Outcome outcome) {
  operation.invoked_at = since;
  history_.complete(history_.begin(operation), timestamp(), outcome);
}

void Workload::read(size_t client, Board& manager, bool everything,
                    std::function<void(bool)> done) {
  const int64_t since = timestamp();
  manager.read([this, client, &manager, everything, since,
                done = std::move(done)](const Status& status) {
    // The board may have become a worker since the response. Workers have no tables.
    const bool responded = status.ok() && manager.is_up() && manager.node()->tables() != nullptr;
    if (responded) {
      const state::Tables& tables = *manager.node()->tables();
      record_services(client, tables, everything, since);
      record_nodes(client, tables, everything, since);
      record_cluster(client, tables, since);
    }
    done(responded);
  });
}

void Workload::read_all(Board& manager, std::function<void(bool)> done) {
  read(options_.clients, manager, true, std::move(done));
}

// Records a random part of the services, because each read costs the checker as much as a write.
void Workload::record_services(size_t client, const state::Tables& tables, bool everything,
                               int64_t since) {
  for (const std::string& name : names_) {
    if (!everything && !prng_.chance(1, 2)) continue;
    const state::Ref<Service> service = tables.service_by_name(name);
    linearizability::Operation operation =
        this->operation(client, linearizability::Kind::kRead, "service/" + name);
    if (!service) {
      clients_[client].services.erase(name);
      record(operation, since, linearizability::Outcome::kAbsent);
      continue;
    }
    const auto label = service->spec.labels.find("made");
    operation.created_by =
        history_.token(label == service->spec.labels.end() ? "?" : label->second);
    operation.version = service->meta.version.index;
    operation.value = value_of(service->spec.labels, digest_of(service->spec));
    record(operation, since, linearizability::Outcome::kOk);
    clients_[client].services[name] = {
        {service->meta.version, operation.created_by}, service->id, service->spec};
    if (const auto& previous = service->previous_spec)
      clients_[client].services[name].previous = value_of(previous->labels, digest_of(*previous));
  }
}

void Workload::record_nodes(size_t client, const state::Tables& tables, bool everything,
                            int64_t since) {
  for (const auto& [id, first] : first_specs_) {
    if (!everything && !prng_.chance(1, 3)) continue;
    const state::Ref<es::Node> node = tables.node(id);
    linearizability::Operation operation =
        this->operation(client, linearizability::Kind::kRead, "node/" + id.to_string());
    if (!node) {
      clients_[client].nodes.erase(id);
      record(operation, since, linearizability::Outcome::kAbsent);
      continue;
    }
    operation.version = node->meta.version.index;
    operation.value = value_of(node->spec.labels, digest_of(node->spec));
    record(operation, since, linearizability::Outcome::kOk);
    clients_[client].nodes[id] = {{node->meta.version, 0}, node->spec};
  }
}

void Workload::record_cluster(size_t client, const state::Tables& tables, int64_t since) {
  const state::Ref<es::Cluster> cluster = tables.cluster();
  linearizability::Operation operation =
      this->operation(client, linearizability::Kind::kRead, "cluster");
  if (!cluster) return record(operation, since, linearizability::Outcome::kAbsent);
  operation.version = cluster->meta.version.index;
  operation.value = value_of(cluster->spec.labels, digest_of(*cluster));
  record(operation, since, linearizability::Outcome::kOk);
  clients_[client].cluster = {{cluster->meta.version, 0}, *cluster};
}

}  // namespace es::sim
