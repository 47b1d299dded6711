#include "core/node/membership/holder_rank.h"

#include <algorithm>
#include <tuple>

#include "core/base/hash.h"

namespace es::node {

namespace {

// The rank is in the target hardware address, which receivers of a request ignore (RFC 5227
// §2.1.1). From the highest bit on, that has 16 bits that identify the cluster, two flags, 4 bits of
// seniority, 2 bits of priority, and the last 24 bits of the node's address. A probe has a third flag
// in the place of the seniority.
constexpr int kRankTagShift = 32;
constexpr uint64_t kProbeAcceptingFlag = uint64_t{1} << 31;
constexpr uint64_t kProbeWirelessFlag = uint64_t{1} << 30;
constexpr uint64_t kProbeTaskFlag = uint64_t{1} << 29;
constexpr uint64_t kAnnouncementGatewayFlag = uint64_t{1} << 31;
constexpr uint64_t kAnnouncementTaskFlag = uint64_t{1} << 30;
constexpr int kRankSeniorityShift = 26;
constexpr uint8_t kMaxSeniority = 0xf;
constexpr int kRankPriorityShift = 24;
constexpr uint8_t kRankPriorityMask = 0x3;
constexpr uint32_t kRankHostMask = 0xff'ffff;

// The tag reads as a locally administered unicast address, so it is neither all zeros nor all ones.
uint64_t rank_tag_of(ClusterId cluster) {
  Hash64 hash;
  hash.add(cluster.to_string());
  return (hash.value() & 0xfcff) | 0x0200;
}

uint64_t common_rank_bits(ClusterId cluster, const HolderRank& rank) {
  return rank_tag_of(cluster) << kRankTagShift |
         static_cast<uint64_t>(rank.standing.priority) << kRankPriorityShift |
         (rank.ip & kRankHostMask);
}

}  // namespace

// After a split, the holder on the side of the gateway has most likely had the clients, even if it
// has lost all other nodes.
bool HolderRank::beats(const HolderRank& other) const {
  const auto merits = [](const HolderRank& one) {
    return std::tuple(one.standing.priority != HolderPriority::kLeaving, one.hears_gateway,
                      one.standing, one.seniority, !one.is_wireless, ~one.ip);
  };
  return merits(*this) > merits(other);
}

uint8_t seniority_after(Duration held) {
  uint8_t seniority = 0;
  while (seniority < kMaxSeniority && held >= seconds(1 << seniority)) ++seniority;
  return seniority;
}

ArpPacket ranked_probe(ClusterId cluster, uint32_t floating_ip, const HolderRank& rank) {
  uint64_t bits = common_rank_bits(cluster, rank);
  if (rank.is_accepting) bits |= kProbeAcceptingFlag;
  if (rank.standing.has_task) bits |= kProbeTaskFlag;
  if (rank.is_wireless) bits |= kProbeWirelessFlag;
  return {.target_mac = bits, .target_ip = floating_ip};
}

ArpPacket ranked_announcement(ClusterId cluster, uint32_t floating_ip, const HolderRank& rank) {
  uint64_t bits = common_rank_bits(cluster, rank) | uint64_t{rank.seniority} << kRankSeniorityShift;
  if (rank.standing.has_task) bits |= kAnnouncementTaskFlag;
  if (rank.hears_gateway) bits |= kAnnouncementGatewayFlag;
  return {.sender_ip = floating_ip, .target_mac = bits, .target_ip = floating_ip};
}

std::optional<HolderRank> rank_in(const ArpPacket& packet, ClusterId cluster,
                                  uint32_t floating_ip) {
  const uint64_t bits = packet.target_mac;
  if (!packet.is_request || packet.target_ip != floating_ip) return std::nullopt;
  if (bits >> kRankTagShift != rank_tag_of(cluster)) return std::nullopt;
  const auto priority =
      static_cast<HolderPriority>((bits >> kRankPriorityShift) & kRankPriorityMask);
  HolderRank rank;
  rank.standing = {std::min(priority, HolderPriority::kHealthy),
                   (bits & (packet.sender_ip == 0 ? kProbeTaskFlag : kAnnouncementTaskFlag)) != 0};
  rank.ip = (floating_ip & ~kRankHostMask) | (static_cast<uint32_t>(bits) & kRankHostMask);
  if (packet.sender_ip == 0) {
    rank.is_accepting = (bits & kProbeAcceptingFlag) != 0;
    rank.is_wireless = (bits & kProbeWirelessFlag) != 0;
  } else {
    rank.hears_gateway = (bits & kAnnouncementGatewayFlag) != 0;
    rank.seniority = static_cast<uint8_t>((bits >> kRankSeniorityShift) & kMaxSeniority);
  }
  return rank;
}

}  // namespace es::node
