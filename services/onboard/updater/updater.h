#pragma once
// Updater: the host of core/updater on a board, for one run and one channel. It looks, runs the step
// that the core has chosen, and decides nothing. All functions block.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/updater/memory.h"
#include "services/onboard/updater/installer.h"

namespace es::client::channel {

class Updater {
 public:
  // Makes a source that verifies with `trust`, which outlives it.
  using MakeSource = std::function<std::unique_ptr<BundleSource>(const bundle::Trust& trust)>;

  // `card_urls` are the channel's in edgeswarm.conf. `notes_path` is the file in which runs remember
  // things; empty: none.
  Updater(UpdaterContext context, std::string name, std::vector<std::string> card_urls,
          std::string notes_path);

  // Adds a stick or a file. With a file, the run asks no server.
  void add_source(const MakeSource& make);
  bool has_files() const { return !files_.empty(); }
  // Returns the end of the run, or nothing if it needs the lock; call it again with that.
  std::optional<Status> run();

  // Returns true if the run has begun to work on a bundle.
  bool has_begun() const { return installer_ != nullptr; }
  // Returns the hosts of the cards' URLs whose last request has failed.
  std::vector<std::string> failing_card_hosts() const;

 private:
  struct Place {
    std::unique_ptr<BundleSource> source;
    updater::Source facts;
    bool is_known = false;  // `facts` has its present file
  };

  updater::Facts look();
  Result<std::vector<Channel>> read_channels();
  Place* server(const std::string& url);
  Place& place(const std::string& id);
  const updater::Source& facts_of(Place& place);
  Result<updater::Bundle> verified_bundle(const BundleSource& source) const;
  BundleId id_of(const bundle::Header& header) const;
  updater::Outcome run_step(const updater::Step& step);
  Status ask(Place& place);
  updater::Outcome install(const updater::Install& step);
  Status save_notes();

  const UpdaterContext context_;
  const std::string name_;
  const std::vector<std::string> card_urls_;
  const std::string notes_path_;
  std::string saved_notes_;  // the content of that file
  updater::Memory memory_;
  std::map<std::string, UrlCache> caches_;  // by Source::id
  bundle::Trust trust_;
  std::vector<Place> files_;
  std::map<std::string, Place> servers_;  // by URL
  Status leader_error_;                   // of the last look
  Instant leader_error_at_;
  std::unique_ptr<Installer> installer_;
};

}  // namespace es::client::channel
