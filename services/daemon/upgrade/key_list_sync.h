#pragma once
// KeyListSync: gives this board and its cluster the newer one of their key lists. It believes nobody:
// a list counts only if the root key in this board's settings has signed it.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/loop/jobs.h"
#include "services/daemon/member/current_member.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// Reads edgeswarm.conf again, so that a key is added or withdrawn without a restart. If that fails,
// the result has no keys.
config::Settings reread_settings(const config::Settings& settings);

class KeyListSync {
 public:
  // The references outlive this object.
  KeyListSync(loop::Loop& loop, loop::Post post, const config::Settings& settings,
              CurrentMember& member, Logger log);

  // See api::HostBackend::offer_key_list().
  void offer(std::string text, Done<void> done);

 private:
  const SignedKeyList* list_of_cluster() const;
  std::vector<std::string> lists_after(uint64_t version) const;
  KeyListReport report() const;
  bool has_work() const;
  void check();
  void publish(Done<void> done);

  const config::Settings& settings_;
  CurrentMember& member_;
  const Logger log_;
  SignedKeyList own_;      // the newest that this board has verified
  bool is_stored_ = true;  // false while the disk refuses it
  loop::Timer timer_;
  loop::Jobs jobs_;
  std::unique_ptr<api::Subscription> watch_;
};

}  // namespace es::daemon
