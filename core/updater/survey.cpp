#include "core/updater/survey.h"

#include <algorithm>

namespace es::updater {

namespace {

// The installation checks the sequence of a file, because an old one may still repair a program.
Status check_offer(const Situation& now, const Source& source) {
  ES_CHECK(source.bundle);
  if (source.kind == SourceKind::kFile) return {};
  const Facts& facts = now.facts;
  const BundleId& id = source.bundle->id;
  if (source.bundle->is_delta)
    return invalid(source.title +
                   " is a delta bundle, which a channel does not take; create it without --base, "
                   "or give the file to `edgeswarm bundle apply`");
  if (now.takes_turns()) {
    ES_CHECK(check_sequence(facts.name, id, now.row.last, source.title, "the cluster"));
    if (id == now.row.last && !facts.reapplies) return {};
  }
  return check_sequence(facts.name, id, facts.node_record, source.title, "this node");
}

bool has_due_bundle(const Situation& now, const Source& source) {
  return check_offer(now, source).ok() && is_due(now, *source.bundle);
}

bool is_last_resort(const Situation& now, const Source& source) {
  return now.row.settings.is_last_resort(source.url, now.facts.card_urls);
}

// A stick may stay plugged in, so it counts only until its bundle is applied.
bool replaces_former_urls(const Situation& now, const Source& source) {
  if (is_last_resort(now, source) || !now.has_answered(source) || !check_offer(now, source).ok())
    return false;
  return source.kind == SourceKind::kServer || source.bundle->id != now.row.last;
}

// The server of a thief could hold up the owner's bundle until the run is ended.
bool is_replaced(const Situation& now, const Source& source) {
  return is_last_resort(now, source) &&
         std::ranges::any_of(now.facts.sources,
                             [&](const Source& one) { return replaces_former_urls(now, one); });
}

bool should_ask(const Situation& now, const Source& source) {
  if (now.run.answers.contains(source.id)) return false;
  if (source.kind != SourceKind::kServer) return true;
  if (is_replaced(now, source)) return false;
  if (now.is_poll_due(source)) return true;
  if (now.is_in_use(source) && now.is_channel_window_open().value_or(false)) return true;
  // An earlier poll has found a bundle, and its own window may have opened since.
  return has_due_bundle(now, source) && now.is_window_open(source).value_or(true);
}

// A visitor must learn what is wrong with a stick. A second server is there to hide the faults of the
// first, unless that has a newer bundle, even one with the wrong key or for the wrong site.
bool is_lost_update(const Situation& now, const Source& source) {
  if (source.kind == SourceKind::kServer)
    return !is_last_resort(now, source) && source.unverified &&
           source.unverified->is_newer_than(now.row.last);
  // A stick that has stayed in is only out of date, by its sequence or by its key list.
  if (source.bundle.ok()) return source.bundle->is_delta;
  return !source.unverified || source.unverified->key_list >= now.facts.key_list;
}

void sort_offers(const Situation& now, std::vector<const Source*>& offers) {
  // A slow server can hold each run until it is killed, so another one with the same bundle goes first.
  std::ranges::stable_sort(offers, {}, [&](const Source* one) {
    const auto known = now.notes.sources.find(one->id);
    return known == now.notes.sources.end() ? 0 : known->second.killed_runs;
  });
  std::ranges::stable_sort(offers, [](const Source* a, const Source* b) {
    return a->bundle->id.is_newer_than(b->bundle->id);
  });
}

}  // namespace

bool is_due(const Situation& now, const Bundle& bundle) {
  if (now.facts.reapplies || now.has_source(SourceKind::kFile)) return true;
  return now.takes_turns() ? now.row.needs_manager_for(bundle.id)
                           : bundle.id != now.facts.node_record;
}

const Source* next_source_to_ask(const Situation& now) {
  const auto& sources = now.facts.sources;
  const auto found =
      std::ranges::find_if(sources, [&](const Source& one) { return should_ask(now, one); });
  return found == sources.end() ? nullptr : &*found;
}

Survey survey(const Situation& now) {
  Survey found;
  bool has_server = false;
  for (const Source& source : now.facts.sources) {
    // A URL of the cards that is no longer in use may be gone, or be somebody else's by now.
    if (!now.is_in_use(source) && !has_due_bundle(now, source)) continue;
    const bool has_answered = now.has_answered(source);
    if (source.kind == SourceKind::kServer) {
      has_server = has_server || (has_answered && now.is_in_use(source));
      found.has_all_servers = found.has_all_servers && has_answered && source.unverified;
    }
    const auto answer = now.run.answers.find(source.id);
    if (answer == now.run.answers.end() || now.run.abandoned.contains(source.id)) continue;
    if (!has_answered && found.outage.ok() && now.is_in_use(source)) found.outage = answer->second;
    const Status offer = check_offer(now, source);
    // A bundle that this manager has downloaded and tried needs no server for the next attempt.
    const bool is_retry = offer.ok() && now.has_claim() && source.bundle->id == now.row.last;
    if (!has_answered && !is_retry) continue;
    if (offer.ok()) {
      found.offers.push_back(&source);
      continue;
    }
    if (found.refusal.ok()) found.refusal = offer;
    if (found.lost_update.ok() && is_lost_update(now, source)) found.lost_update = offer;
  }
  if (has_server) found.outage = {};
  sort_offers(now, found.offers);
  return found;
}

}  // namespace es::updater
