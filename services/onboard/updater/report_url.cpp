#include "services/onboard/updater/report_url.h"

#include <algorithm>
#include <optional>

#include "core/base/text.h"

namespace es::client::channel {

namespace {

using registry::Url;

// The result has no slash at its end, so the root is empty.
std::string_view directory_above(std::string_view path) {
  return path.substr(0, std::min(path.rfind('/'), path.size()));
}

Url moved_with_channel(const Url& report, const Url& card, Url channel) {
  const auto [path, query] = cut_at(report.target, '?');
  const auto [card_path, card_query] = cut_at(card.target, '?');
  const auto [channel_path, channel_query] = cut_at(channel.target, '?');
  std::string_view from = directory_above(card_path);
  std::string_view to = directory_above(channel_path);
  for (; !path.starts_with(std::string(from) + "/"); to = directory_above(to))
    from = directory_above(from);
  // A query that both have may be a token for the whole directory.
  const std::string new_query(query == card_query ? channel_query : query);
  channel.target = std::string(to) + std::string(path.substr(from.size())) +
                   (new_query.empty() ? "" : "?" + new_query);
  if (channel.origin() == card.origin() && channel.user_info == card.user_info)
    channel.user_info = report.user_info;
  return channel;
}

}  // namespace

Result<Url> current_report_url(const config::Settings& settings, const StoredChannels& channels) {
  ES_TRY(const Url report, Url::parse(settings.report_url));
  std::optional<Url> moved;
  for (const auto& [name, card_urls] : settings.bundle_urls) {
    const auto stored = channels.find(name);
    const bool has_moved = stored != channels.end() && !stored->second.urls.empty();
    const std::vector<std::string>& urls = has_moved ? stored->second.urls : card_urls;
    for (size_t i = 0; i < card_urls.size(); ++i) {
      const Result<Url> card = Url::parse(card_urls[i]);
      if (!card.ok() || card->origin() != report.origin()) continue;
      if (std::ranges::count(urls, card_urls[i]) > 0) return report;
      ES_TRY(Url channel, Url::parse(urls[std::min(i, urls.size() - 1)]));
      if (!moved) moved = moved_with_channel(report, *card, std::move(channel));
    }
  }
  return moved.value_or(report);
}

}  // namespace es::client::channel
