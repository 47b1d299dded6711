#include "platform/linux/dataplane/legacy_iptables.h"

#include <netinet/in.h>

#include <algorithm>
#include <vector>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/model/ipv4.h"

namespace es::dataplane {

namespace {

constexpr int kMaxListedDepth = 16;
constexpr int kMaxListedRules = 20'000;  // that one packet passes

bool is_listed_device(std::string_view pattern, std::string_view device) {
  if (!pattern.ends_with('+')) return device == pattern;
  return device.starts_with(pattern.substr(0, pattern.size() - 1));
}

// `list`: such as "22,2000:3000"
bool is_listed_port(std::string_view list, uint16_t port) {
  return std::ranges::any_of(split_nonempty(list, ','), [&](std::string_view range) {
    const auto [first, last] = cut_at(range, ':');
    return parse_count(first).value_or(UINT64_MAX) <= port &&
           port <= parse_count(last.empty() ? first : last).value_or(0);
  });
}

bool option_matches(std::string_view option, std::string_view value, const Packet& packet) {
  if (option == "-i") return is_listed_device(value, packet.input_device);
  if (option == "-o") return is_listed_device(value, packet.output_device);
  if (option == "-m") return true;  // its options follow
  if (option == "--comment") return true;
  if (packet.port == 0) return false;
  if (option == "-p") return value == (packet.protocol == IPPROTO_TCP ? "tcp" : "udp");
  if (option == "--dport" || option == "--dports") return is_listed_port(value, packet.port);
  if (option == "--dst-type") return value == "LOCAL";
  const auto subnet = parse_subnet(value);
  return option == "-s" && subnet && subnet->contains(packet.source);
}

// `rule`: what follows the name of its chain. Returns nothing if it does not match.
std::string_view target_for(std::string_view rule, const Packet& packet) {
  const std::vector<std::string_view> words = split_nonempty(rule, ' ');
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    if (words[i] == "-j") return words[i + 1];
    if (!option_matches(words[i], words[i + 1], packet)) break;
  }
  return {};
}

// Returns nothing if no rule decides. A target such as LOG counts as a chain without rules.
std::string_view listed_verdict(const std::vector<std::string_view>& lines, std::string_view chain,
                                const Packet& packet, int depth, int& budget) {
  for (const std::string_view line : lines) {
    if (!line.starts_with("-A ")) continue;
    const auto [name, rule] = cut_at(line.substr(3), ' ');
    if (name != chain) continue;
    std::string_view target = target_for(rule, packet);
    if (target == "RETURN" || depth > kMaxListedDepth || --budget < 0) break;
    if (!target.empty() && target != "ACCEPT" && target != "DROP" && target != "REJECT")
      target = listed_verdict(lines, target, packet, depth + 1, budget);
    if (!target.empty()) return target;
  }
  return {};
}

}  // namespace

bool listed_rules_accept(std::string_view listing, std::string_view chain, const Packet& packet) {
  const std::vector<std::string_view> lines = split_nonempty(listing, '\n');
  int budget = kMaxListedRules;
  const std::string_view verdict = listed_verdict(lines, chain, packet, 0, budget);
  if (!verdict.empty()) return verdict == "ACCEPT";
  return std::ranges::count(lines, "-P " + std::string(chain) + " DROP") == 0;
}

}  // namespace es::dataplane
