#pragma once
// LastAnswers: the last addresses of the hosts that a node has looked up for itself, for times when no
// name server responds. A node has one copy in memory, and one on its card
// (docs/internals/design/networks.md#name-lookups).

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es::dns {

constexpr size_t kMaxLastAnswers = 64;
// For each host. Large sites give other addresses in each answer, which must not wear the card.
constexpr Duration kMinAnswerRewriteInterval = hours(24);

struct LastAnswer {
  std::string key;                          // identifies the host
  std::vector<std::string> addresses = {};  // empty: the name no longer exists
  int64_t next_rewrite_ns = 0;              // an Instant of this boot; 0 on the card

  static constexpr auto kFields =
      field_list(field(1, "Key", &LastAnswer::key), field(2, "Addresses", &LastAnswer::addresses),
                 field(3, "NextRewriteNanoseconds", &LastAnswer::next_rewrite_ns));
};

struct LastAnswers {
  std::vector<LastAnswer> hosts;  // the most recent first

  static constexpr auto kFields = field_list(field(1, "Hosts", &LastAnswers::hosts));

  // Returns no addresses if the host is unknown.
  std::vector<std::string> addresses_of(const std::string& key) const;
  // Records the answer of a server. Returns true if for_card() must now replace `saved`, because that
  // lacks the host, or has none of these addresses.
  bool record(Instant now, const std::string& key, const std::vector<std::string>& addresses,
              const LastAnswers& saved);
  LastAnswers for_card() const;
};

}  // namespace es::dns
