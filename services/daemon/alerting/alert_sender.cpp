#include "services/daemon/alerting/alert_sender.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/redaction.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/wall_clock.h"
#include "services/shared/registry/web_client.h"
#include "services/shared/status/alert_receiver.h"

namespace es::daemon {

namespace {

// A quarter of it is for the lookup of the name, which must succeed on a slow mobile link.
constexpr Duration kAlertTimeout = seconds(20);

// With these, a short message stays below the 4,096 bytes of ntfy and the 2,000 characters of Discord.
constexpr size_t kMaxShortEntries = 6;
constexpr size_t kMaxShortCauseBytes = 100;

// The receiver is somebody else's server, so it gets no more than a site's report has.
std::vector<schema::HistoryEntry> entries_of(const std::vector<wire::ProblemRecord>& records) {
  std::vector<schema::HistoryEntry> entries;
  for (wire::ProblemRecord record : records) {
    for (std::string* text : {&record.cause, &record.command})
      *text = without_url_secrets(redacted(*text));
    entries.push_back(schema::history_entry(record));
  }
  return entries;
}

// A redirect is not followed, because its target would get the headers. The body of a refusal is
// not shown, because it may quote the URL. Errors: kLimit if another message might be taken.
Status deliver(const registry::Settings& settings, const status::AlertPost& post,
               const os::Cancellation& cancellation) {
  ES_TRY(const registry::Url url, registry::Url::parse(post.url));
  registry::WebClient client(settings, cancellation);
  ES_TRY(
      const auto response,
      client.send_once({url, post.headers,
                        url.user_info.empty() ? "" : "Basic " + base64(url.user_info), post.body}));
  // Healthchecks responds like this to a ping that it ignores.
  const std::string_view body = response->is_ok() ? response->next().value_or("") : "";
  if (body.starts_with("OK (not found)"))
    return not_found("it knows no such check; correct the URL");
  if (body.starts_with("OK (rate limited)"))
    return unavailable("it ignores the request, because it gets too many");
  if (response->is_ok()) return {};
  const int code = response->status();
  return Error{code >= 400 && code <= 500 && code != 401 && code != 404 && code != 429
                   ? Errc::kLimit
                   : Errc::kUnavailable,
               "it responds with status " + std::to_string(code) +
                   (code / 100 == 3   ? ", a redirect; use the URL to which it leads"
                    : code / 100 == 4 ? "; check the URL, the headers and the template"
                                      : "")};
}

// Returns the records, the first few with short texts, and one with only its kind. That one changes
// with `turn`, so that a record which is refused in every form holds up no other.
std::vector<std::vector<wire::ProblemRecord>> shorter_forms(
    const std::vector<wire::ProblemRecord>& records, size_t turn) {
  if (records.empty()) return {records};
  std::vector<std::vector<wire::ProblemRecord>> forms{
      records, records, {records[turn % records.size()]}};
  forms[1].resize(std::min(records.size(), kMaxShortEntries));
  for (wire::ProblemRecord& one : forms[1]) {
    one.cause = shortened(one.cause, kMaxShortCauseBytes);
    one.command.clear();
  }
  forms[2][0].cause = forms[2][0].kind;
  forms[2][0].command.clear();
  return forms;
}

}  // namespace

Instant AlertSender::send_due(const AlertSettings& settings, const std::string& versions) {
  const Instant now = node_.loop.now();
  is_silenced_ = settings.silence_left(os::wall_now()) > Duration{};
  std::erase_if(channels_, [&](const auto& one) {
    return std::ranges::count(settings.receivers, one.first, &AlertReceiver::id) == 0;
  });
  Instant next = kNever;
  for (const AlertReceiver& receiver : settings.receivers) {
    Channel& channel = channels_[receiver.id];
    if (has_error(receiver)) channel.next_at = earlier(channel.next_at, now + kMaxRetryInterval);
    if (!channel.is_busy && now >= channel.next_at && receiver.is_heartbeat()) {
      channel.is_busy = true;
      channel.next_at = now + receiver.heartbeat_interval;
      post(receiver, heartbeat(receiver, versions), [this, id = receiver.id](const auto& sent) {
        Channel& ended = channels_[id];
        ended.is_busy = false;
        if (sent.ok()) return ended.backoff.reset();
        ended.next_at = earlier(ended.next_at, node_.loop.now() + ended.backoff.next());
      });
    } else if (!channel.is_busy && now >= channel.next_at) {
      // A test that has failed is repeated, so that the error lasts as long as its cause.
      if (const auto records = replica_.tracker().pending(receiver);
          !records.empty() || (has_error(receiver) && !replica_.tracker().is_changing()))
        send_alert(receiver, records);
    }
    if (channel.next_at > now) next = earlier(next, channel.next_at);
  }
  return next;
}

AlertSender::Forms AlertSender::heartbeat(const AlertReceiver& receiver,
                                          const std::string& versions) const {
  status::AlertPost post = status::heartbeat_post(
      receiver, entries_of(replica_.tracker().lasting(receiver)), versions, is_silenced_);
  Forms forms{post};
  post.body = shortened(post.body, kMaxShortEntries * kMaxShortCauseBytes);
  if (post.body != forms[0]->body) forms.emplace_back(std::move(post));
  return forms;
}

bool AlertSender::has_error(const AlertReceiver& receiver) const {
  return std::ranges::any_of(replica_.tracker().history().receivers, [&](const auto& one) {
    return one.receiver == receiver.id && !one.error.empty();
  });
}

void AlertSender::send_alert(const AlertReceiver& receiver,
                             const std::vector<wire::ProblemRecord>& records) {
  channels_[receiver.id].is_busy = true;
  const auto told = shorter_forms(records, channels_[receiver.id].failure_count);
  Forms forms;
  for (const auto& some : told)
    forms.push_back(some.empty()
                        ? status::test_post(receiver)
                        : status::alert_post(receiver, entries_of(some), has_error(receiver)));
  post(receiver, std::move(forms), [this, id = receiver.id, told](const Result<size_t>& sent) {
    Channel& channel = channels_[id];
    channel.is_busy = false;
    if (!sent.ok()) {
      ++channel.failure_count;
      channel.next_at = node_.loop.now() + channel.backoff.next();
      return;
    }
    channel.backoff.reset();
    replica_.tracker().confirm(id, told[*sent]);
  });
}

void AlertSender::test(const AlertReceiver& receiver, const std::string& versions,
                       Done<void> done) {
  post(receiver,
       receiver.is_heartbeat() ? heartbeat(receiver, versions) : Forms{status::test_post(receiver)},
       [done = std::move(done), name = receiver.name](const auto& sent) {
         done(sent.ok() ? Status()
                        : unavailable("the receiver of alert " + name +
                                      " has got nothing: " + sent.error().message));
       });
}

void AlertSender::post(const AlertReceiver& receiver, Forms forms, Done<size_t> done) {
  registry::Settings settings = node_.settings.registries;
  settings.timeout = kAlertTimeout;
  // The alert may be about a card that hangs. ReceiverLookup loads and saves the addresses.
  settings.resolver.data_dir.clear();
  jobs_.start<size_t>(
      [settings = std::move(settings),
       forms = std::move(forms)](const loop::Job& job) -> Result<size_t> {
        for (size_t i = 0;; ++i) {
          const Status sent = forms[i].ok()
                                  ? deliver(settings, *forms[i], job.cancellation())
                                  : over_limit("its template fails: " + forms[i].error().message);
          if (sent.ok()) return i;
          if (sent.error().code != Errc::kLimit || i + 1 == forms.size()) return sent.error();
        }
      },
      [this, id = receiver.id, name = receiver.name, is_heartbeat = receiver.is_heartbeat(),
       done = std::move(done)](const Result<size_t>& sent) {
        if (!sent.ok())
          node_.log.warn("cannot send an alert", {{"alert", name}, {"error", sent.error()}});
        else if (!is_heartbeat)
          node_.log.info("alert sent", {{"alert", name}});
        replica_.tracker().set_error(id, sent.ok() ? "" : sent.error().message);
        done(sent);
        replica_.publish();
      });
}

}  // namespace es::daemon
