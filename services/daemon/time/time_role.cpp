#include "services/daemon/time/time_role.h"

#include <algorithm>

#include "core/base/text.h"

namespace es::daemon {

namespace {

// A poll every 16 to 64 s. With few samples, chronyd soon forgets those from before a step.
constexpr const char* kSourceOptions = " iburst minpoll 4 maxpoll 6 minsamples 4 maxsamples 8";

bool has_address(const std::vector<std::string>& addresses, const std::string& address) {
  return std::ranges::find(addresses, address) != addresses.end();
}

// Returns true if chronyd should forget its measurements, and begin again.
bool is_misled(const ChronyState& state, const TimeRole& applied, const TimeRole& next) {
  bool follows = false;
  for (const ChronyState::Source& source : state.sources) {
    if (source.has_jumped && has_address(next.sources, source.address)) return true;
    follows = follows || source.is_selected;
  }
  // For days, chronyd would name a lost source as its reference. That board would take this for a
  // loop when it returns, and would keep its saved time.
  return next.local_stratum != 0 && state.is_synchronized &&
         (!follows || next.local_stratum != applied.local_stratum);
}

}  // namespace

// Only those that offer their own clock compare several managers. All others follow one, so that
// two clocks that disagree cannot leave them without a majority.
TimeRole time_role(const TimePeers& peers, bool has_clock_chip) {
  TimeRole role;
  if (peers.is_manager) {
    role.clients = peers.nodes;
    role.local_stratum = has_clock_chip ? kClockChipStratum : peers.leads ? kLeaderStratum : 0;
  }
  const bool asks_all = role.local_stratum != 0 || !has_address(peers.managers, peers.leader);
  role.sources = asks_all ? peers.managers : std::vector{peers.leader};
  return role;
}

// The columns are those of the reports in chronyc(1).
ChronyState ChronyState::parse(std::string_view text) {
  ChronyState state;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    std::vector<std::string_view> columns;
    for (std::string_view rest = line; !rest.empty(); rest = cut_at(rest, ',').second)
      columns.push_back(cut_at(rest, ',').first);
    if (columns.size() < 6) continue;
    if (columns[0].size() > 1) {
      state.is_synchronized = columns[0] != "00000000" && columns[0] != "7F7F0101";  // none, local
      state.stratum = whole_number<uint32_t>(columns[2]).value_or(0);
      continue;
    }
    const bool answers = columns[5] != "0";
    const std::string_view mark = columns[1];
    state.sources.push_back({std::string(columns[2]), columns[0] == "#",
                             answers && mark != "?" && mark != "~", answers && mark == "*",
                             answers && mark == "~"});
  }
  return state;
}

wire::TimeSource ChronyState::source(const TimeRole& applied) const {
  using enum wire::TimeSource;
  wire::TimeSource best = kNone;
  for (const Source& one : sources) {
    if (!one.is_usable) continue;
    if (!has_address(applied.sources, one.address))
      best = std::max(best, one.is_reference_clock ? kGps : kServer);
    else if (one.is_selected)
      best = std::max(best, kManager);
  }
  return best;
}

ChronyChange change_role(const ChronyState& state, const TimeRole& applied,
                         const TimeRole& wanted) {
  ChronyChange change{{}, {{}, wanted.clients, wanted.local_stratum}};
  std::vector<std::string>& commands = change.commands;
  // This goes first, so that a manager with a clock chip never follows one without.
  if (wanted.local_stratum != applied.local_stratum)
    commands.push_back(wanted.local_stratum == 0
                           ? "local off"
                           : "local stratum " + std::to_string(wanted.local_stratum) + " orphan");

  // Beside a server, managers could outvote it.
  const bool has_own_source = wire::is_external(state.source(applied));
  std::vector<std::string> missing = has_own_source ? std::vector<std::string>() : wanted.sources;
  for (const ChronyState::Source& source : state.sources) {
    const bool is_wanted = std::erase(missing, source.address) > 0;
    if (!has_address(applied.sources, source.address)) continue;
    if (is_wanted)
      change.applied.sources.push_back(source.address);
    else
      commands.push_back("delete " + source.address);
  }
  if (!has_own_source && is_misled(state, applied, change.applied)) {
    commands.emplace_back("reset sources");
    for (const std::string& address : change.applied.sources)
      commands.push_back("burst 4/8 " + address);
  }
  // By default, chronyd steps only after its start, and would need half a day to slew by one hour.
  if (!missing.empty()) commands.emplace_back("makestep 1 -1");
  for (const std::string& address : missing) {
    commands.push_back("add server " + address + kSourceOptions);
    change.applied.sources.push_back(address);
  }

  for (const std::string& address : applied.clients) {
    if (!has_address(wanted.clients, address)) commands.push_back("deny " + address);
  }
  for (const std::string& address : wanted.clients) {
    if (!has_address(applied.clients, address)) commands.push_back("allow " + address);
  }
  return change;
}

}  // namespace es::daemon
