#pragma once
// ChannelSources: the URLs and USB sticks of one channel, and which of their bundles are acceptable.

#include <memory>
#include <string>
#include <vector>

#include "core/model/channel.h"
#include "services/onboard/updater/bundle_source.h"
#include "services/onboard/updater/channels.h"

namespace es::client::channel {

struct ThisNode {
  std::string id;  // empty unless it is a manager
  std::string data_dir;
};

// Where a channel may have its bundle.
struct ChannelPlaces {
  std::vector<std::string> card_urls;  // of edgeswarm.conf
  std::vector<std::string> urls;       // to ask
  std::vector<std::string> files;      // on USB sticks
};

struct Offer {
  BundleSource* source;
  bundle::Header header;
  bool has_answered;  // false if the header is from an earlier run
};

// What the sources have. Each error is the first of its kind.
struct Survey {
  std::vector<Offer> offers;  // the acceptable bundles, the newest first
  Status outage;              // set only if no server has answered
  Status refusal;
  Status lost_update;            // a refusal that another source with the last bundle must not hide
  bool has_all_servers = false;  // each was asked, and has sent the header of some bundle
};

class ChannelSources {
 public:
  // All references must outlive this object. The caller keeps `row` up to date.
  ChannelSources(EngineClient& engine, const ChannelOptions& options, const ThisNode& node,
                 const std::string& name, const ChannelPlaces& places, const Channel& row)
      : engine_(engine), options_(options), node_(node), name_(name), places_(places), row_(row) {}

  // Call this first, and once. The files of the caches start with `path`. Errors: kInvalid.
  Status open(const std::string& path);
  // Writes the caches. Errors: kIo.
  Status save() const;

  bool empty() const { return sources_.empty(); }
  // Reads the header of each source, and takes a newer key list from it. The offers point into this
  // object. Errors: those of the daemon.
  Result<Survey> survey(bool asks_servers, bool has_claim);
  // Makes the sources verify their headers with the keys that this node has now.
  void reload_trust();
  // Removes all downloads.
  void discard() const;

  // Returns how many runs in a row were killed while they used `source`; 0 for a stick. Among equal
  // offers, the lowest count comes first.
  uint64_t killed_run_count(const BundleSource& source) const;
  void set_killed_run_count(const BundleSource& source, uint64_t count);

 private:
  Result<bundle::Header> accepted_header(const BundleSource& source) const;
  bool is_lost_update(const BundleSource& source, const std::string& start,
                      const Error& refusal) const;
  bool replaces_former_urls(const BundleSource& source) const;

  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string& name_;
  const ChannelPlaces& places_;
  const Channel& row_;
  std::string cache_path_;
  bundle::Trust trust_;
  std::vector<ChannelCache> url_caches_;
  std::vector<std::unique_ptr<BundleSource>> sources_;  // the sticks first, which cost no bytes
};

}  // namespace es::client::channel
