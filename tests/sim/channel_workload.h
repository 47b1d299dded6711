#pragma once
// ChannelWorkload: an owner publishes good and bad bundles, with a drawn stack, a VPN, programs, URLs and
// windows. Meanwhile, servers fail or go stale, uplinks break, visitors bring sticks, a thief gets the
// key, and runs of the updater are killed. Afterwards, only the server of the cards is repaired. The site
// must then run the owner's newest bundle, or say why that is bad, and must take the next good one.

#include "tests/sim/drawn_stack.h"
#include "tests/sim/scripted_updater.h"

namespace es::sim {

// The timer's pause in a seed. The leader's timeouts keep their real lengths.
constexpr Duration kSimulatedTimerInterval = seconds(10);

class ChannelWorkload {
 public:
  // Pre: the cluster has all its boards. This object must stay for as long as the cluster runs.
  ChannelWorkload(Cluster& cluster, uint64_t seed);

  // Call this once a second during the faults.
  void step();
  // Call this when the faults of the boards have ended. Returns what is wrong; empty: nothing.
  std::string finish();

 private:
  BundleId next_id();
  StackRelease draw_stack(bool may_be_bad);
  Program draw_program(bool may_be_bad);
  std::string draw_window();
  BundleRef draw_bundle(bool may_be_bad);
  void publish();
  void steal_key();
  void break_something();
  void note(const std::string& text);

  bool cuts_uplink(const PublishedBundle& bundle) const;
  bool is_bad(const PublishedBundle& bundle) const;
  bool is_beyond_repair();
  Channel row();
  // These return what is wrong.
  std::string check_row();
  std::string check_newest();
  std::string settle();
  std::string check_idle();

  Cluster& cluster_;
  Prng prng_;
  DrawnStack stack_;
  Updaters updaters_;
  UpdaterWorld& world_ = updaters_.world();
  std::map<std::string, BundleRef> bundles_;  // all that were made, by their digests
  BundleRef newest_;                          // of the owner
  uint64_t key_list_ = 0;                     // the owner's newest
  bool is_key_stolen_ = false;
  std::string vpn_image_;  // empty: the stack has no VPN
  Program program_;        // the owner's newest
  // These three are as the last check has seen them.
  Channel last_row_;
  Version last_version_;
  uint64_t last_key_list_ = 0;
  std::string history_;  // for the message of a failure
};

}  // namespace es::sim
