#include "services/daemon/alerting/alert_sender.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/os/wall_clock.h"
#include "services/registry/web_client.h"

namespace es::daemon {

namespace {

// A quarter of it is for the lookup of the name, which must succeed on a slow mobile link.
constexpr Duration kAlertTimeout = seconds(20);

std::vector<schema::HistoryEntry> entries_of(const std::vector<wire::ProblemRecord>& records) {
  std::vector<schema::HistoryEntry> entries;
  for (const wire::ProblemRecord& record : records)
    entries.push_back(schema::history_entry(record));
  return entries;
}

Result<status::AlertPost> test_post(const AlertReceiver& receiver) {
  const WallTime now = os::wall_now();
  return status::alert_post(receiver,
                            {{wire::RecordLevel::kEvent, "test", "cluster", "",
                              "this is a test of alert " + receiver.name, "", now, now}},
                            false);
}

// A redirect is not followed, because its target would get the headers. The body of a refusal is
// not shown, because it may quote the URL.
Status deliver(const registry::Settings& settings, const status::AlertPost& post,
               const os::Cancellation& cancellation) {
  ES_TRY(const registry::Url url, registry::Url::parse(post.url));
  registry::WebClient client(settings, cancellation);
  ES_TRY(
      const auto response,
      client.send_once({url, post.headers,
                        url.user_info.empty() ? "" : "Basic " + base64(url.user_info), post.body}));
  if (response->is_ok()) return {};
  const int code = response->status();
  return unavailable("it responds with status " + std::to_string(code) +
                     (code / 100 == 3   ? ", a redirect; use the URL to which it leads"
                      : code / 100 == 4 ? "; check the URL, the headers and the template"
                                        : ""));
}

bool is_header_line(std::string_view line) {
  const auto [name, value] = cut_at(line, ':');
  const auto is_of_name = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_of_name) && !trimmed(value).empty() &&
         std::ranges::none_of(value, [](unsigned char c) { return c < ' '; });
}

}  // namespace

Status check_alert_receiver(const AlertReceiver& receiver) {
  ES_CHECK(registry::Url::parse(receiver.url));
  if (!std::ranges::all_of(receiver.headers, is_header_line))
    return invalid("a header must be one line of the form \"Name: value\"");
  const auto post = test_post(receiver);
  return post.ok() ? Status() : invalid("the template is wrong: " + post.error().message);
}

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
      post(receiver, heartbeat(receiver, versions), [this, id = receiver.id](const Status& sent) {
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

status::AlertPost AlertSender::heartbeat(const AlertReceiver& receiver,
                                         const std::string& versions) const {
  return status::heartbeat_post(receiver, entries_of(replica_.tracker().lasting(receiver)),
                                versions, is_silenced_);
}

bool AlertSender::has_error(const AlertReceiver& receiver) const {
  return std::ranges::any_of(replica_.tracker().history().receivers, [&](const auto& one) {
    return one.receiver == receiver.id && !one.error.empty();
  });
}

void AlertSender::send_alert(const AlertReceiver& receiver,
                             const std::vector<wire::ProblemRecord>& records) {
  channels_[receiver.id].is_busy = true;
  post(receiver,
       records.empty() ? test_post(receiver)
                       : status::alert_post(receiver, entries_of(records), has_error(receiver)),
       [this, id = receiver.id, records](const Status& sent) {
         Channel& channel = channels_[id];
         channel.is_busy = false;
         if (!sent.ok()) {
           channel.next_at = node_.loop.now() + channel.backoff.next();
           return;
         }
         channel.backoff.reset();
         replica_.tracker().confirm(id, records);
       });
}

void AlertSender::test(const AlertReceiver& receiver, const std::string& versions,
                       Done<void> done) {
  post(receiver, receiver.is_heartbeat() ? heartbeat(receiver, versions) : test_post(receiver),
       [done = std::move(done), name = receiver.name](const Status& sent) {
         done(sent.ok() ? sent
                        : unavailable("the receiver of alert " + name +
                                      " has got nothing: " + sent.error().message));
       });
}

void AlertSender::post(const AlertReceiver& receiver, Result<status::AlertPost> request,
                       Done<void> done) {
  registry::Settings settings = node_.settings.registries;
  settings.timeout = kAlertTimeout;
  jobs_.start(
      [settings = std::move(settings), request = std::move(request)](const loop::Job& job) {
        if (!request.ok()) return Status(invalid("its template fails: " + request.error().message));
        return deliver(settings, *request, job.cancellation());
      },
      [this, id = receiver.id, name = receiver.name, is_heartbeat = receiver.is_heartbeat(),
       done = std::move(done)](const Status& sent) {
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
