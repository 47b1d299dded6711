#pragma once
// Facts: all that the updater knows about one channel when it decides on its next step. The host
// looks again after each step, so a rule sees a window that has closed, or a key that was revoked.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/channel.h"
#include "core/model/update_window.h"

namespace es::updater {

// Who has started the run.
enum class Trigger : uint8_t {
  kTimer,
  kPerson,
  kFirstBoot,  // `site apply`, for the bundle on the cards of a new site
  kDryRun,     // only fetches and verifies the headers
};

// What the board was when the run began.
enum class Standing : uint8_t {
  kManager,
  kWorker,
  kLocked,  // a manager that waits for its unlock key
  kAlone,   // in no cluster
  kNoDaemon,
};

enum class SourceKind : uint8_t {
  kServer,
  kStick,
  kFile,  // one that a person has named, or that of the cards
};

// What the rules need of a verified header.
struct Bundle {
  BundleId id;
  // The settings that it changes; see ChannelSettings.
  std::vector<std::string> urls = {};
  std::string window = {};
  bool removes_nodes = false;
  bool has_program = false;
  bool has_system = false;
  bool has_images = false;
  bool has_stacks = false;
  bool has_alerts = false;
  bool has_backup_schedule = false;
  bool has_repairs = false;
  bool is_delta = false;
  // It has a program or a system, and nothing else, not even something that this program cannot read.
  bool has_only_upgrade = false;
  std::string upgrade_contents = {};  // as in ChannelUpgrade
  Status understood = {};             // why this program cannot apply more than the upgrade

  bool has_upgrade() const { return has_program || has_system; }
  bool has_settings() const { return !urls.empty() || !window.empty() || removes_nodes; }
};

// One place where the channel may have its bundle.
struct Source {
  std::string id;  // It is the same in each run, and is no secret.
  SourceKind kind = SourceKind::kServer;
  std::string url = {};     // of a server; it may have a password
  std::string origin = {};  // of a server: "https://example.com"
  std::string title = {};   // for messages: "the file at https://example.com"
  // The last file that it has sent, perhaps in an earlier run, or why that is not a bundle of this
  // series for this site, from a key that the board trusts now.
  Result<Bundle> bundle = not_found("it has sent no file");
  // What that file says of itself, whoever has signed it; nothing if it has no header.
  std::optional<BundleId> unverified = {};
};

// For Trigger::kFirstBoot.
struct NewSite {
  size_t board_count = 0;
  std::vector<std::string> missing_boards = {};  // the names of those that are not ready
  bool has_waited = false;                       // for as long as the cards say
  Status floating_address = {};                  // why it cannot work in the site's network
};

struct Facts {
  std::string name;  // of the series
  Trigger trigger = Trigger::kTimer;
  bool reapplies = false;     // --again
  bool is_local = false;      // --local
  bool is_url_given = false;  // The only source is a URL that a person has named.

  Standing standing = Standing::kManager;
  Status daemon = {};        // why it does not answer
  bool is_on_trial = false;  // A supervisor tries a new program, and restarts the daemon by itself.
  NodeId self = {};
  WallTime now = {};

  // These two are from edgeswarm.conf. No window means any hour, and an error a line that cannot be
  // read, which may have been meant to close the window.
  std::vector<std::string> card_urls = {};
  Result<std::optional<UpdateWindow>> card_window = std::optional<UpdateWindow>();

  // All rows of the cluster, or why a manager cannot read them. Without a manager, they have only
  // the URLs that this board has stored.
  Result<std::vector<Channel>> channels = std::vector<Channel>();
  BundleId node_record = {};  // the last bundle of the series that this node has applied
  uint64_t key_list = 0;      // the version of this node's list
  // The files and the sticks come first, and then the servers in the order of all_urls().
  std::vector<Source> sources = {};
  NewSite site = {};
};

// Returns the URLs that the channel uses, and then the others of the cards.
std::vector<std::string> all_urls(const ChannelSettings& settings,
                                  const std::vector<std::string>& card_urls);

}  // namespace es::updater
