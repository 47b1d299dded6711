#include "services/daemon/upgrade/key_list_sync.h"

#include "services/shared/config/config_file.h"
#include "services/shared/upgrade/board_trust.h"

namespace es::daemon {

namespace {

// This bounds the work that a false list causes, and the time until a corrected root-key counts.
constexpr Duration kKeyListRetryInterval = seconds(10);

SignedKeyList stored_key_list(const config::Settings& settings, const std::string& data_dir) {
  bundle::KeyList list = upgrade::read_trust(settings, data_dir).key_list;
  return {list.version, std::move(list.text)};
}

struct NewestKeyList {
  SignedKeyList list;
  Status written = {};
};

// A list that cannot be written must still reach the other boards: a thief can fill a disk.
NewestKeyList take_newest_key_list(const config::Settings& settings, const std::string& data_dir,
                                   const std::vector<std::string>& texts) {
  NewestKeyList newest{stored_key_list(settings, data_dir)};
  for (const std::string& text : texts) {
    if (settings.root_key.empty() || text == newest.list.text) continue;
    const auto list = bundle::parse_key_list(text, settings.root_key);
    if (list.ok() && list->version > newest.list.version)
      newest = {{list->version, text}, upgrade::store_key_list(settings, data_dir, text)};
  }
  return newest;
}

bool may_bring_key_list(const api::Notification& notification) {
  const auto* event = std::get_if<state::Event>(&notification);
  return event != nullptr ? std::holds_alternative<state::Altered<Node>>(*event)
                          : std::holds_alternative<api::NodeStatusChanged>(notification);
}

}  // namespace

config::Settings reread_settings(const config::Settings& settings) {
  config::Settings current;
  current.run_dir = settings.run_dir;
  const std::string path =
      settings.config_file.empty() ? config::kDefaultConfigFile : settings.config_file;
  return config::apply_config_file(path, current).ok() ? current : config::Settings();
}

KeyListSync::KeyListSync(loop::Loop& loop, loop::Post post, const config::Settings& settings,
                         CurrentMember& member, Logger log)
    : settings_(settings),
      member_(member),
      log_(std::move(log)),
      own_(stored_key_list(settings, settings.data_dir)),
      timer_(loop, [this] { check(); }),
      jobs_(std::move(post), 1),
      watch_(member.watch([this](const api::Notification& notification) {
        if (may_bring_key_list(notification) && !timer_.armed()) timer_.after({});
      })) {}

// Returns null outside a cluster, and until a leader has told this node.
const SignedKeyList* KeyListSync::list_of_cluster() const {
  const Member* const member = member_.get();
  if (member == nullptr || member->node().has_left() || !member->node().key_list()) return nullptr;
  return &*member->node().key_list();
}

// Returns all lists of others that claim to be newer, so that a false one cannot hide a true one.
std::vector<std::string> KeyListSync::lists_after(uint64_t version) const {
  std::vector<std::string> texts;
  if (const auto* list = list_of_cluster(); list != nullptr && list->version > version)
    texts.push_back(list->text);
  if (member_.tables() == nullptr) return texts;
  for (const auto& [id, node] : member_.tables()->rows<Node>()) {
    const SignedKeyList& list = node->description.key_list.newer;
    if (list.version > version) texts.push_back(list.text);
  }
  return texts;
}

// A manager reports no list, because it submits its own. Pre: list_of_cluster() is not null.
KeyListReport KeyListSync::report() const {
  const uint64_t version = list_of_cluster()->version;
  const bool reports_own = own_.version > version && member_.tables() == nullptr;
  return {reports_own ? own_ : SignedKeyList(), own_.version < version || !is_stored_};
}

bool KeyListSync::has_work() const {
  const SignedKeyList* const list = list_of_cluster();
  if (list == nullptr) return false;
  if (!is_stored_) return true;
  if (member_.tables() != nullptr && own_.version > list->version) return true;
  return report() != member_.get()->node().description().key_list ||
         !lists_after(own_.version).empty();
}

void KeyListSync::check() {
  if (!has_work()) return;
  timer_.after(kKeyListRetryInterval);
  if (jobs_.count() == 0) offer("", [](const Status&) {});
}

// The disk is read again, because a command may have written the file, or the card may have lost it.
void KeyListSync::offer(std::string text, Done<void> done) {
  std::vector<std::string> texts = lists_after(0);
  texts.push_back(std::move(text));
  texts.push_back(own_.text);
  jobs_.start<NewestKeyList>(
      [&settings = settings_, texts](const loop::Job&) -> Result<NewestKeyList> {
        return take_newest_key_list(reread_settings(settings), settings.data_dir, texts);
      },
      [this, done = std::move(done)](const Result<NewestKeyList>& newest) {
        if (!newest.ok()) return done(newest.error());
        if (newest->list.version > own_.version) {
          log_.info("new list of signing keys", {{"version", newest->list.version}});
          timer_.after({});  // After a success, the next list need not wait for the interval.
        }
        const Status written = newest->written;
        own_ = newest->list;
        is_stored_ = written.ok();
        publish([written, done](const Status& sent) { done(written.ok() ? sent : written); });
      });
}

void KeyListSync::publish(Done<void> done) {
  if (list_of_cluster() != nullptr)
    member_.get()->report([this](NodeDescription& self) { self.key_list = report(); });
  const auto cluster = member_.cluster_row();
  if (!cluster || own_.version <= cluster->key_list.version) return done(Status());
  member_.submit(orchestrator::AdoptKeyList{own_},
                 [done = std::move(done)](const Result<orchestrator::CommandResult>& result) {
                   done(result.ok() ? Status() : result.error());
                 });
}

}  // namespace es::daemon
