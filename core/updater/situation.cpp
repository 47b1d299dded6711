#include "core/updater/situation.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/utf8.h"

namespace es::updater {

namespace {

constexpr size_t kMaxProblemBytes = 400;  // each manager may have one in each channel

// Returns nothing if the text names no window that this version knows.
std::optional<Result<bool>> is_open_at(const std::string& window, WallTime now) {
  if (window == kAnyHour) return true;
  const Result<UpdateWindow> parsed = UpdateWindow::parse(window);
  return parsed.ok() ? std::optional(parsed->contains(now)) : std::nullopt;
}

}  // namespace

std::vector<std::string> all_urls(const ChannelSettings& settings,
                                  const std::vector<std::string>& card_urls) {
  std::vector<std::string> urls;
  for (const auto& list : {settings.urls_to_ask(card_urls), card_urls}) {
    for (const std::string& url : list) {
      if (std::ranges::count(urls, url) == 0) urls.push_back(url);
    }
  }
  return urls;
}

bool Situation::takes_turns() const { return is_for_cluster() && !has_source(SourceKind::kFile); }

bool Situation::has_source(SourceKind kind) const {
  return std::ranges::count(facts.sources, kind, &Source::kind) > 0;
}

const Source* Situation::source(const std::string& id) const {
  const auto found = std::ranges::find(facts.sources, id, &Source::id);
  return found == facts.sources.end() ? nullptr : &*found;
}

bool Situation::has_answered(const Source& source) const {
  const auto answer = run.answers.find(source.id);
  return answer != run.answers.end() && answer->second.ok();
}

// Without the row, nobody can say whether the stored URLs are still in use.
bool Situation::is_in_use(const Source& source) const {
  if (source.kind != SourceKind::kServer || facts.is_url_given || !takes_turns()) return true;
  return std::ranges::count(row.settings.urls_to_ask(facts.card_urls), source.url) > 0;
}

// A wrong clock can only cause more requests. The day is for a timer that runs less often than the
// shipped one.
bool Situation::is_poll_due(const Source& source) const {
  const auto known = notes.sources.find(source.id);
  return !is_timer() || known == notes.sources.end() || known->second.runs_until_poll == 0 ||
         known->second.answer_day != day_of(facts.now);
}

// A board whose daemon is dead is broken already, so its repair does not wait.
Result<bool> Situation::is_channel_window_open() const {
  if (!is_timer() || !takes_turns() || !has_source(SourceKind::kServer)) return true;
  if (const auto is_open = is_open_at(row.settings.window, facts.now)) return *is_open;
  ES_TRY(const auto window, facts.card_window);
  return window ? window->contains(facts.now) : true;
}

// A stick ignores the window, because a visitor has chosen the hour.
Result<bool> Situation::is_window_open(const Source& source) const {
  if (!is_timer() || !takes_turns() || source.kind != SourceKind::kServer) return true;
  if (const auto is_open = is_open_at(source.bundle->window, facts.now)) return *is_open;
  return is_channel_window_open();
}

// The errors of an outage vary, and each change would be a write.
std::optional<ChangeChannel> Situation::problem_report(BundleFault fault,
                                                       const std::string& cause) const {
  const std::string text = shortened(one_line(cause), kMaxProblemBytes);
  const auto known = std::ranges::find_if(row.problems, [&](const ChannelProblem& one) {
    return one.is_replaced_by(facts.self, fault);
  });
  if (known == row.problems.end()) {
    if (text.empty()) return std::nullopt;
  } else if (!text.empty() && known->fault == fault) {
    if (fault == BundleFault::kUnreachable || known->cause == text) return std::nullopt;
  }
  return ChangeChannel{{facts.name, ChannelAction::kReport, {}, text, fault}};
}

std::optional<ChangeChannel> Situation::confirmation(const Source& source,
                                                     ChannelSettings& settings) const {
  const BundleId& id = source.bundle->id;
  if (source.kind != SourceKind::kServer || !has_answered(source) || facts.is_url_given ||
      row.configured.is_newer_than(id))
    return std::nullopt;
  const ChannelSettings before = settings;
  settings.confirm(source.url, facts.card_urls);
  if (settings == before) return std::nullopt;
  return ChangeChannel{{.name = facts.name,
                        .action = ChannelAction::kConfirm,
                        .bundle = id,
                        .reapplies = true,
                        .urls = facts.card_urls,
                        .url = source.url}};
}

std::string Situation::title_of(const BundleId& bundle) const {
  return facts.name + " (sequence " + std::to_string(bundle.sequence) + ")";
}

}  // namespace es::updater
