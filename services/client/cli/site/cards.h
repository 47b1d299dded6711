#pragma once
// The file edgeswarm.conf for each card of a site.

#include <string>
#include <vector>

#include "services/shared/config/site_secret.h"

namespace es::client::cli::site {

struct PlannedBoard {
  std::string name;
  std::string address;  // "192.168.1.11/24"; empty: DHCP

  // Parses "NAME" or "NAME=ADDRESS". Errors: kInvalid.
  static Result<PlannedBoard> parse(const std::string& text);
  // The endpoint for a context.
  std::string url() const;
};

struct SitePlan {
  std::vector<PlannedBoard> boards;  // the first board, the other managers, the workers
  size_t manager_count = 1;
  std::string floating_address;  // empty: none
  std::string shared_settings;   // lines of edgeswarm.conf for all cards
  std::vector<std::string> ssh_keys;
  std::string bundle_key;   // its digest
  std::string bundle_file;  // the name of the file; empty: the site has no bundle
  std::string site_name = {};
  std::string root_key = {};  // its digest; may be empty
};

// Returns the text for each of plan.boards, which must not be empty. Errors: kInvalid if the boards
// could not form a cluster with them, or nobody could log in. A line number is one of
// plan.shared_settings.
Result<std::vector<std::string>> card_settings(const SitePlan& plan,
                                               const config::SiteSecret& secret);

// Returns the text for a board that joins, without its token. Errors: as above.
Result<std::string> joining_settings(const SitePlan& plan, const PlannedBoard& board);

// Returns the text of a spare: that of a card, with this token in the place of all that enrolls the card.
std::string spare_settings(const std::string& card, const identity::JoinToken& token);

// Fills in plan.shared_settings and plan.ssh_keys. `settings_file` may be empty. Without `ssh_key_files`,
// the user's own keys count. Errors: kInvalid, kNotFound, kIo.
Status read_shared_files(const std::string& settings_file,
                         const std::vector<std::string>& ssh_key_files, SitePlan& plan);

}  // namespace es::client::cli::site
