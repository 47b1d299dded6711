#include "core/dns/last_answers.h"

#include <algorithm>

namespace es::dns {

std::vector<std::string> LastAnswers::addresses_of(const std::string& key) const {
  const auto found = std::ranges::find(hosts, key, &LastAnswer::key);
  return found == hosts.end() ? std::vector<std::string>() : found->addresses;
}

bool LastAnswers::record(Instant now, const std::string& key,
                         const std::vector<std::string>& addresses, const LastAnswers& saved) {
  LastAnswer answer{key, addresses};
  const auto old = std::ranges::find(hosts, key, &LastAnswer::key);
  const bool is_new = old == hosts.end();
  if (is_new && addresses.empty()) return false;
  if (!is_new) {
    answer.next_rewrite_ns = old->next_rewrite_ns;
    hosts.erase(old);
  }
  hosts.insert(hosts.begin(), std::move(answer));
  if (hosts.size() > kMaxLastAnswers) hosts.resize(kMaxLastAnswers);
  if (is_new) return true;
  // While the site's name server is off, a public secondary denies all names of the LAN.
  if (addresses.empty()) return false;

  const std::vector<std::string> on_card = saved.addresses_of(key);
  const bool is_still_good = std::ranges::find_first_of(on_card, addresses) != on_card.end();
  if (is_still_good || now.ns < hosts.front().next_rewrite_ns) return false;
  hosts.front().next_rewrite_ns = (now + kMinAnswerRewriteInterval).ns;
  return true;
}

LastAnswers LastAnswers::for_card() const {
  LastAnswers copy = *this;
  for (LastAnswer& one : copy.hosts) one.next_rewrite_ns = 0;
  return copy;
}

}  // namespace es::dns
