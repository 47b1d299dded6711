#include "services/daemon/alerting/history_replica.h"

#include "platform/linux/crypto/random.h"

namespace es::daemon {

namespace {

// The errors of tasks and the output of their health checks may quote secrets.
Result<crypto::Aead> history_key(const Resources& node) {
  ES_TRY(const crypto::Aead data_key, node.data.vault().data_key(false));
  return data_key.derive("edgeswarm", "problem history");
}

}  // namespace

HistoryReplica::HistoryReplica(const Resources& resources)
    : node_(resources), files_(node_.settings.data_dir), tracker_(crypto::OsRandom().next()) {
  // Without the files, the problems that last are posted once more.
  if (const Result<crypto::Aead> key = history_key(node_); key.ok()) {
    for (const wire::ProblemHistory& saved : files_.load(*key))
      tracker_.merge(saved, node_.loop.now(), false);
  }
  saved_hash_ = tracker_.hash();
  saved_alerts_hash_ = tracker_.hash(true);
}

void HistoryReplica::publish() {
  save();
  const state::Tables* const tables = node_.member.tables();
  if (tables == nullptr) return;
  wire::HistorySync sync{tracker_.hash()};
  if (std::exchange(published_hash_, sync.hash) != sync.hash) sync.history = tracker_.history();
  for (const NodeId other : node_.member.get()->other_live_nodes()) {
    if (tables->node(other)->manager) send(other, sync);
  }
}

void HistoryReplica::publish_news() {
  if (tracker_.hash() != published_hash_) publish();
}

void HistoryReplica::receive(NodeId from, const wire::HistorySync& sync) {
  if (sync.history)
    tracker_.merge(*sync.history, node_.loop.now(), node_.member.get()->node().leads());
  save();
  const uint64_t hash = tracker_.hash();
  if (hash == sync.hash) {
    if (!node_.member.get()->node().leads()) published_hash_ = hash;
    return;
  }
  if (sync.is_reply)
    published_hash_ = 0;
  else
    send(from, {hash, tracker_.history(), true});
}

// A message that is lost shows as a different hash in the next one.
void HistoryReplica::send(NodeId to, const wire::HistorySync& sync) const {
  static_cast<void>(node_.member.get()->driver().send_out_of_band(to, driver::Envelope{sync}).ok());
}

// What a receiver was told is saved at once, because a power cut would otherwise repeat the alert.
void HistoryReplica::save() {
  if (writer_.count() > 0 || tracker_.hash() == saved_hash_) return;
  const Instant now = node_.loop.now();
  if (tracker_.hash(true) == saved_alerts_hash_ && pace_.next_at(now) > now)
    return save_timer_.at(pace_.next_at(now));
  saved_hash_ = tracker_.hash();
  saved_alerts_hash_ = tracker_.hash(true);
  pace_.add_write(now);
  writer_.start(
      [this, history = tracker_.history()](const loop::Job&) -> Status {
        ES_TRY(const crypto::Aead key, history_key(node_));
        return files_.save(key, history);
      },
      [this](const Status& written) {
        if (!written.ok())
          node_.log.warn("cannot save the history of problems", {{"error", written.error()}});
        save();
      });
}

}  // namespace es::daemon
