#include "services/onboard/updater/channel_sources.h"

#include <algorithm>

#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/shared/upgrade/board_trust.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {

Status ChannelSources::open(const std::string& path) {
  cache_path_ = path;
  reload_trust();
  for (const std::string& file : places_.files) sources_.push_back(source_on_stick(file, trust_));
  url_caches_.resize(places_.urls.size());
  for (size_t i = 0; i < url_caches_.size(); ++i) {
    url_caches_[i] = ChannelCache::load(path + "." + std::to_string(i), places_.urls[i]);
    if (!options_.is_scheduled) url_caches_[i].is_damaged = false;
    ES_TRY(sources_.emplace_back(),
           source_at_url(places_.urls[i], options_.settings.registries, trust_, url_caches_[i],
                         node_.data_dir + "/bundles/" + name_ + ".download"));
  }
  return {};
}

Status ChannelSources::save() const {
  for (size_t i = 0; i < url_caches_.size(); ++i)
    ES_CHECK(url_caches_[i].save(cache_path_ + "." + std::to_string(i)));
  return {};
}

void ChannelSources::reload_trust() {
  trust_ = upgrade::read_trust(options_.settings, node_.data_dir);
}

void ChannelSources::discard() const {
  for (const auto& source : sources_) source->discard();
}

uint64_t ChannelSources::killed_run_count(const BundleSource& source) const {
  for (size_t i = 0; i < url_caches_.size(); ++i) {
    if (places_.urls[i] == source.url()) return url_caches_[i].failure_count;
  }
  return 0;
}

void ChannelSources::set_killed_run_count(const BundleSource& source, uint64_t count) {
  for (size_t i = 0; i < url_caches_.size(); ++i) {
    if (places_.urls[i] == source.url()) url_caches_[i].failure_count = count;
  }
}

Result<bundle::Header> ChannelSources::accepted_header(const BundleSource& source) const {
  ES_TRY(bundle::Header header, source.header());
  const bundle::Manifest& manifest = header.manifest;
  if (manifest.name != name_) return bundles::other_series(source.title(), manifest, name_);
  ES_CHECK(bundles::check_own_site(engine_, options_.settings.site_name, manifest, source.title()));
  if (manifest.is_delta())
    return invalid(source.title() +
                   " is a delta bundle, which a channel does not take; create it without --base, "
                   "or give the file to `edgeswarm bundle apply`");
  ES_CHECK(upgrade::check_sequence(header, row_.last, source.title(), "the cluster"));
  if (upgrade::bundle_id(header) == row_.last && !options_.install.reapply) return header;
  ES_TRY(const BundleId own, upgrade::read_series_record(node_.data_dir, name_));
  ES_CHECK(upgrade::check_sequence(header, own, source.title(), "this node"));
  return header;
}

// A visitor must learn what is wrong with a stick. A second server is there to hide the faults of
// the first, unless that has a newer bundle, even one with the wrong key or for the wrong site.
bool ChannelSources::is_lost_update(const BundleSource& source, const std::string& start,
                                    const Error& refusal) const {
  if (source.url().empty()) {
    // A stick that has stayed in is only out of date, by its sequence or by its key list.
    if (refusal.code != Errc::kUnauthorized) return refusal.code != Errc::kPrecondition;
    const auto list = bundle::parse_key_list(bundle::key_list_text(start), "");
    return (list.ok() ? list->version : 0) >= trust_.key_list.version;
  }
  if (row_.settings.is_last_resort(source.url(), places_.card_urls)) return false;
  const auto header = bundle::parse_header(start);
  return header.ok() && upgrade::bundle_id(*header).is_newer_than(row_.last);
}

// A stick may stay plugged in, so it counts only until its bundle is applied.
bool ChannelSources::replaces_former_urls(const BundleSource& source) const {
  const ChannelSettings& settings = row_.settings;
  if (settings.former_urls.empty() || settings.is_last_resort(source.url(), places_.card_urls))
    return false;
  const auto header = accepted_header(source);
  return header.ok() && (!source.url().empty() || upgrade::bundle_id(*header) != row_.last);
}

// A newer key list counts, whatever else is wrong with its file, and also against the other files.
Result<Survey> ChannelSources::survey(bool asks_servers, bool has_claim) {
  Survey found;
  std::vector<Result<std::string>> starts;
  bool has_server = false;
  size_t served_count = 0;
  bool needs_last_resort = true;
  for (const auto& source : sources_) {
    if (!source->url().empty() && !asks_servers) break;
    // The server of a thief could hold up the owner's bundle until the run is ended.
    if (!needs_last_resort && row_.settings.is_last_resort(source->url(), places_.card_urls)) break;
    const Result<std::string>& start = starts.emplace_back(source->check());
    if (start.ok()) {
      ES_TRY(trust_, bundles::update_trust(engine_, options_.settings, *start));
      has_server = !source->url().empty();
      if (has_server && bundle::parse_header(*start).ok()) ++served_count;
      needs_last_resort = needs_last_resort && !replaces_former_urls(*source);
    } else if (found.outage.ok()) {
      found.outage = start.error();
    }
  }
  if (has_server) found.outage = {};
  found.has_all_servers = served_count == places_.urls.size();
  for (size_t i = 0; i < starts.size(); ++i) {
    const auto header = accepted_header(*sources_[i]);
    // A bundle that this manager has downloaded and tried needs no server for the next attempt.
    const bool is_retry = header.ok() && has_claim && row_.last == upgrade::bundle_id(*header);
    if (!starts[i].ok() && !is_retry) continue;
    if (header.ok()) {
      found.offers.push_back({sources_[i].get(), *header, starts[i].ok()});
      continue;
    }
    if (found.refusal.ok()) found.refusal = header.error();
    if (found.lost_update.ok() && is_lost_update(*sources_[i], *starts[i], header.error()))
      found.lost_update = header.error();
  }
  std::ranges::stable_sort(found.offers, {},
                           [this](const Offer& one) { return killed_run_count(*one.source); });
  std::ranges::stable_sort(found.offers, [](const Offer& a, const Offer& b) {
    return upgrade::bundle_id(a.header).is_newer_than(upgrade::bundle_id(b.header));
  });
  return found;
}

}  // namespace es::client::channel
