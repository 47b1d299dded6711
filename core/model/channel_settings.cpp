#include "core/model/channel_settings.h"

#include <algorithm>
#include <utility>

namespace es {

std::vector<std::string> ChannelSettings::urls_to_ask(
    const std::vector<std::string>& card_urls) const {
  std::vector<std::string> all = urls.empty() ? card_urls : urls;
  for (const std::string& url : next_urls) {
    if (std::ranges::count(all, url) == 0) all.push_back(url);
  }
  for (const std::string& url : former_urls) {
    if (is_last_resort(url, card_urls)) all.push_back(url);
  }
  return all;
}

bool ChannelSettings::is_last_resort(const std::string& url,
                                     const std::vector<std::string>& card_urls) const {
  return std::ranges::count(former_urls, url) > 0 && std::ranges::count(next_urls, url) == 0 &&
         std::ranges::count(urls.empty() ? card_urls : urls, url) == 0;
}

void ChannelSettings::confirm(const std::string& url, const std::vector<std::string>& card_urls) {
  const auto is_wanted = [&](const auto& one) { return std::ranges::count(next_urls, one) > 0; };
  const auto is_in_use = [&](const auto& one) { return std::ranges::count(urls, one) > 0; };
  if (is_wanted(url) || std::ranges::count(card_urls, url) > 0) former_urls.clear();
  if (!is_wanted(url)) return;
  if (urls.empty()) urls = card_urls;
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  if (!is_in_use(url)) {
    const auto old = std::ranges::find_if_not(urls, is_wanted);
    (old == urls.end() ? urls.emplace_back() : *old) = url;
  }
  if (std::ranges::all_of(next_urls, is_in_use)) urls = std::exchange(next_urls, {});
}

Status check_channel_settings(const ChannelSettings& settings) {
  const auto is_long = [](const std::string& text) {
    return text.size() > kMaxChannelSettingBytes;
  };
  for (const std::vector<std::string>* urls : {&settings.urls, &settings.next_urls}) {
    if (urls->size() > kMaxChannelUrls) return invalid("a channel can have at most two URLs");
    if (std::ranges::any_of(*urls, is_long)) return invalid("a URL can have at most 2048 bytes");
  }
  return is_long(settings.window) ? invalid("a window can have at most 2048 bytes") : Status();
}

}  // namespace es
