#include "platform/linux/dns/resolver.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>

#include "core/base/ascii.h"
#include "core/dns/last_answers.h"
#include "core/dns/resolver_config.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/dns/address_lookup.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::dns {

namespace {

constexpr const char* kLastAnswersFile = "/host-addresses";
constexpr size_t kMaxHostsFileBytes = 1 << 20;
// Each family keeps some addresses, because one of the two may not work here.
constexpr size_t kMaxAddressesPerFamily = 4;

Addresses first_of_each_family(const Addresses& all) {
  Addresses ipv4;
  Addresses ipv6;
  for (const std::string& one : all) {
    Addresses& family = one.find(':') == one.npos ? ipv4 : ipv6;
    if (family.size() < kMaxAddressesPerFamily && is_numeric_ip(one)) family.push_back(one);
  }
  ipv4.insert(ipv4.end(), ipv6.begin(), ipv6.end());
  return ipv4;
}

// Returns nothing if no server has said whether the name exists.
Result<std::optional<Addresses>> ask_servers(const std::string& name, Duration timeout,
                                             const os::Cancellation& cancellation) {
  std::string config = os::read_small_file("/etc/resolv.conf").value_or("");
  if (name_servers_in(config).empty()) config += "\nnameserver 127.0.0.1";  // as in resolv.conf(5)
  ES_TRY(const std::unique_ptr<loop::Loop> loop, loop::Loop::create());
  const Instant deadline = loop->now() + timeout;
  // A unicast server does not know whether a host of multicast DNS exists.
  bool is_denied = !is_multicast_name(name);
  for (const std::string& full_name : search_names(config, name)) {
    const auto answer = look_up_addresses(*loop, config, full_name, deadline, cancellation);
    ES_CHECK(cancellation.check());
    if (answer && !answer->empty()) return answer;
    if (!answer) is_denied = false;
  }
  return is_denied ? std::optional(Addresses()) : std::nullopt;
}

Result<LastAnswers> read_answers(const std::string& directory) {
  if (directory.empty()) return unavailable("this copy of the last answers is not used");
  ES_TRY(const std::string bytes, os::read_small_file(directory + kLastAnswersFile));
  return wire::decode<LastAnswers>(bytes);
}

// The name in the URL of an alert or a channel may be a secret.
std::string answer_key(const std::string& name) {
  return std::string(crypto::view(crypto::sha256(name)));
}

Addresses last_answer(const Resolver& resolver, const std::string& name) {
  Result<LastAnswers> answers = read_answers(resolver.run_dir);
  if (!answers.ok()) answers = read_answers(resolver.data_dir);
  return answers.ok() ? answers->addresses_of(answer_key(name)) : Addresses();
}

// A card that hangs holds the lock for ever, and the alert about that card must still leave.
Result<os::FileHandle> lock_answers(const std::string& directory,
                                    const os::Cancellation& cancellation) {
  constexpr int kAttempts = 50;
  os::FileHandle lock(
      open((directory + kLastAnswersFile + ".lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  for (int i = 0; lock && i < kAttempts; ++i) {
    if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
    ES_CHECK(cancellation.sleep(milliseconds(20)));
  }
  return unavailable("cannot lock the last answers in " + directory);
}

// Adds the hosts that only the card has to the run directory, where the sender of alerts reads them.
Status load_answers(const Resolver& resolver, const os::Cancellation& cancellation) {
  ES_TRY(const LastAnswers saved, read_answers(resolver.data_dir));
  ES_TRY(const os::FileHandle lock, lock_answers(resolver.run_dir, cancellation));
  LastAnswers answers = read_answers(resolver.run_dir).value_or(LastAnswers());
  const size_t old_count = answers.hosts.size();
  for (const LastAnswer& one : saved.hosts) {
    const bool is_known = std::ranges::count(answers.hosts, one.key, &LastAnswer::key) > 0;
    if (!is_known && answers.hosts.size() < kMaxLastAnswers) answers.hosts.push_back(one);
  }
  if (answers.hosts.size() == old_count) return {};
  return os::write_file_atomically(resolver.run_dir + kLastAnswersFile, wire::encode(answers),
                                   0600);
}

Status keep_answer(const Resolver& resolver, const std::string& name, const Addresses& addresses,
                   const os::Cancellation& cancellation) {
  if (resolver.run_dir.empty()) return {};
  ES_TRY(const os::FileHandle lock, lock_answers(resolver.run_dir, cancellation));
  // Without the card, the answer counts as saved, so that it does not use up the rewrite of the day.
  const bool has_card = !resolver.data_dir.empty();
  LastAnswers saved{{LastAnswer{answer_key(name), addresses}}};
  if (has_card) saved = read_answers(resolver.data_dir).value_or(LastAnswers());
  LastAnswers answers = read_answers(resolver.run_dir).value_or(has_card ? saved : LastAnswers());
  const std::string old_bytes = wire::encode(answers);
  const bool must_save = answers.record(os::steady_now(), answer_key(name), addresses, saved);
  if (const std::string bytes = wire::encode(answers); bytes != old_bytes)
    ES_CHECK(os::write_file_atomically(resolver.run_dir + kLastAnswersFile, bytes, 0600));
  if (!must_save || !has_card) return {};
  LastAnswers card = answers.for_card();
  for (LastAnswer& one : card.hosts) {
    if (one.addresses.empty())
      one.addresses = saved.addresses_of(one.key);  // a denial is not saved
  }
  return os::write_file_atomically(resolver.data_dir + kLastAnswersFile, wire::encode(card), 0600);
}

}  // namespace

Result<Addresses> Resolver::resolve(const std::string& host, Duration timeout,
                                    const os::Cancellation& cancellation) const {
  if (is_numeric_ip(host)) return Addresses{host};
  const std::string name = lowered(host);
  if (name == "localhost" || name.ends_with(".localhost"))
    return Addresses{"127.0.0.1", "::1"};  // RFC 6761 §6.3
  const Addresses listed =
      addresses_in_hosts(os::read_small_file("/etc/hosts", kMaxHostsFileBytes).value_or(""), name);
  if (!listed.empty()) return first_of_each_family(listed);

  static_cast<void>(load_answers(*this, cancellation).ok());
  ES_TRY(const std::optional<Addresses> answer, ask_servers(name, timeout, cancellation));
  const Addresses addresses = first_of_each_family(answer ? *answer : last_answer(*this, name));
  // The lookup must also work on a full or read-only card. The card may lack a last answer, if only
  // the sender of alerts got it.
  if (answer || !addresses.empty())
    static_cast<void>(keep_answer(*this, name, addresses, cancellation).ok());
  if (!addresses.empty()) return addresses;
  return unavailable("cannot find the address of " + host + "; check the name, and " +
                     (is_multicast_name(name) ? "that the host is on this LAN"
                                              : "the name servers in /etc/resolv.conf"));
}

}  // namespace es::dns
