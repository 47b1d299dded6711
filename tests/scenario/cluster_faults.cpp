// The faults of a cluster scenario: power, network, disks, and copied cards.

#include "tests/scenario/cluster_scenario.h"
#include "tests/scenario/cluster_values.h"

namespace es::scenario {

namespace {

// How many of the pending writes are on the disk after a power cut.
Result<uint64_t> take_kept(Line& line) {
  ES_TRY(const auto kept, line.option("keep"));
  return parse_number(kept.value_or("0"));
}

}  // namespace

Status ClusterScenario::down(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const uint64_t kept, take_kept(line));
  ES_CHECK(line.finish());
  world_.power_off(*board, kept);
  return {};
}

Status ClusterScenario::up(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  if (!board->is_up()) world_.power_on(*board);
  return {};
}

Status ClusterScenario::reboot(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const uint64_t kept, take_kept(line));
  ES_CHECK(line.finish());
  world_.power_off(*board, kept);
  world_.power_on(*board);
  return {};
}

Status ClusterScenario::shutdown(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  if (!board->is_up()) return invalid("no daemon runs on '" + name + "'");
  board->shut_down();
  return {};
}

Status ClusterScenario::unplug(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  world_.cut(*board);
  board->set_link(false);
  return {};
}

// Cuts one board from all others, or groups of boards from each other, as in raft scenarios:
// manager/1,n1|manager/2.
Status ClusterScenario::cut(Line& line) {
  ES_TRY(const std::string word, line.word("a node, or groups as n1,n2|n3"));
  ES_CHECK(line.finish());
  std::vector<std::vector<sim::Board*>> groups;
  for (const std::string& names : split(word, '|')) {
    groups.emplace_back();
    for (const std::string& name : split(names, ',')) {
      ES_TRY(groups.back().emplace_back(), world_.board(name));
    }
  }
  if (groups.size() == 1 && groups.front().size() == 1)
    world_.cut(*groups.front().front());
  else if (groups.size() == 1)
    return invalid("'" + word + "' is only one group; a cut needs two");
  for (auto group = groups.begin(); group != groups.end(); ++group) {
    for (auto other = groups.begin(); other != group; ++other) {
      for (const sim::Board* a : *group) {
        for (const sim::Board* b : *other) world_.cut(*a, *b);
      }
    }
  }
  return {};
}

// Limits the bandwidth to and from each other board, until `heal`.
Status ClusterScenario::slow(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto rate, line.option("rate"));
  if (!rate) return invalid("'slow' needs rate=, in bytes a second");
  ES_CHECK(line.finish());
  ES_TRY(const int64_t bytes_per_second, parse_size(*rate));
  if (bytes_per_second == 0) return invalid("'rate=0' would be a cut");
  world_.slow(*board, static_cast<uint64_t>(bytes_per_second));
  return {};
}

// Fills the queue of the board's router in one direction, until `heal`.
Status ClusterScenario::queue(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto out, line.option("out"));
  ES_TRY(const auto in, line.option("in"));
  if (out.has_value() == in.has_value()) return invalid("'queue' needs either out= or in=");
  ES_TRY(const Duration length, parse_duration(out ? *out : *in));
  world_.fill_queue(*board, out.has_value(), length);
  return line.finish();
}

// Checks every 100 ms that the leader has this state for the node.
Status ClusterScenario::watch(Line& line) {
  ES_CHECK(line.word("node"));
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto state, line.option("state"));
  ES_TRY(const auto length, line.option("for"));
  if (!state || !length) return invalid("'watch' needs state= and for=");
  ES_TRY(const Duration duration, parse_duration(*length));
  for (Duration passed; passed < duration; passed = passed + milliseconds(100)) {
    world_.run(milliseconds(100));
    const sim::Board* const leader = world_.cluster().leader();
    if (leader == nullptr || to_string(leader->node()->liveness(board->id())) != *state)
      return invalid(name + " is not " + *state + " after " + std::to_string(passed.ms()) + " ms");
  }
  return line.finish();
}

// Drops large packets to and from each other board, until `heal`.
Status ClusterScenario::black_hole(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto above, line.option("above"));
  if (!above) return invalid("'black-hole' needs above=, in bytes");
  ES_CHECK(line.finish());
  ES_TRY(const uint64_t max_bytes, parse_number(*above));
  if (max_bytes == 0) return invalid("'above=0' would be a cut");
  world_.limit_packets(*board, static_cast<size_t>(max_bytes));
  return {};
}

Status ClusterScenario::heal(Line& line) {
  ES_CHECK(line.finish());
  world_.heal();
  return {};
}

// Sets the board's time of day. Timers do not depend on it.
Status ClusterScenario::clock(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto ahead, line.option("ahead"));
  ES_TRY(const auto behind, line.option("behind"));
  if (ahead.has_value() == behind.has_value()) return invalid("'clock' needs ahead= or behind=");
  ES_CHECK(line.finish());
  ES_TRY(const Duration error, parse_duration(ahead ? *ahead : *behind));
  board->set_wall_error(ahead ? error : Duration{} - error);
  return {};
}

// Restarts a running board with its new lease. A board that is off uses it when it comes back.
Status ClusterScenario::readdress(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const std::optional<std::string> ip, line.option("ip"));
  if (!ip) return invalid("readdress needs 'ip='");
  ES_CHECK(line.finish());
  const bool is_on = board->is_up();
  if (is_on) world_.power_off(*board);
  board->move(*ip);
  if (is_on) world_.power_on(*board);
  return {};
}

Status ClusterScenario::gossip_blocked(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  world_.block_gossip(*board);
  return {};
}

// No node is told: the fault may be in a switch.
Status ClusterScenario::data_path(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const std::string word, line.word("works, drops-large-packets or dead"));
  const auto names = enum_names(PathState());
  const auto state = std::ranges::find_if(names, [&](const auto& one) { return word == one.name; });
  if (state == names.end()) return invalid("a data path cannot be '" + word + "'");
  while (const auto other = line.optional_word()) {
    sim::Board* to = nullptr;
    if (*other != "lan") {
      ES_TRY(to, world_.board(*other));
    }
    world_.set_data_path(*board, to, state->value);
  }
  return line.finish();
}

Status ClusterScenario::host_changed(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  board->handle(node::HostNetworkChanged{});
  return line.finish();
}

Status ClusterScenario::foreign_host(Line& line) {
  ES_TRY(const std::string ip, line.word("an address, or none"));
  if (ip != "none" && !parse_ipv4(ip)) return invalid("'" + ip + "' is not an address");
  world_.segment().foreign_ip = parse_ipv4(ip).value_or(0);
  return line.finish();
}

Status ClusterScenario::lan_link(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const sim::Board* board, world_.board(name));
  sim::LanPort& port = *world_.segment().ports.at(board->lan().board());
  for (const std::string& text : line.options("wireless")) {
    ES_TRY(const bool is_wireless, parse_switch(text, "yes", "no"));
    port.set_wireless(is_wireless);
  }
  for (const std::string& text : line.options("gateway")) {
    ES_TRY(const bool reaches, parse_switch(text, "yes", "no"));
    port.set_reaches_gateway(reaches);
  }
  for (const std::string& text : line.options("stall")) {
    ES_TRY(const Duration length, parse_duration(text));
    port.stall(length);
  }
  return line.finish();
}

Status ClusterScenario::check_paths(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  board->handle(node::PathCheckRequested{});
  return line.finish();
}

// Kills the daemon and starts it again at once; containers keep running.
Status ClusterScenario::restart(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  if (!board->is_up()) return invalid("no daemon runs on '" + name + "'");
  world_.kill_daemon(*board);
  if (line.command() == "restart") world_.power_on(*board);
  return {};
}

Status ClusterScenario::disk(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  sim::Disk& disk = board->disk();
  const auto word = line.optional_word();
  if (word && *word != "full" && *word != "free" && *word != "busy")
    return invalid("'" + *word + "' is none of full, free and busy");
  if (word == "busy")
    disk.set_busy();
  else if (word)
    disk.set_refusing(*word == "full");
  ES_TRY(const auto hangs, line.option("hangs"));
  if (hangs) {
    ES_TRY(const Duration time, parse_duration(*hangs));
    disk.stall(time);
  }
  ES_TRY(const auto sync, line.option("sync"));
  if (sync) {
    ES_TRY(const Duration time, parse_duration(*sync));
    disk.set_sync_time(time);
  }
  ES_TRY(const auto queue, line.option("queue"));
  if (queue) {
    ES_TRY(const uint64_t writes, parse_number(*queue));
    disk.set_max_queue(writes);
  }
  return line.finish();
}

// `save` keeps a copy of the card's content; the others need a board without power.
Status ClusterScenario::card(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const std::string word, line.word("save, restore, rot or flash"));
  ES_CHECK(line.finish());
  if (word == "save") {
    cards_[name] = board->disk().content();
    return {};
  }
  if (board->is_up()) return invalid("'" + name + "' is up: its card cannot be changed");
  if (word == "restore") {
    const auto saved = cards_.find(name);
    if (saved == cards_.end()) return invalid("nothing was saved of '" + name + "'");
    board->disk().insert(saved->second);
    return {};
  }
  if (word == "flash") {
    board->wipe();
    return {};
  }
  if (word != "rot") return invalid("'" + word + "' is none of save, restore, rot and flash");
  return board->disk().corrupt_log(0) ? Status()
                                      : invalid("'" + name + "' has no entry to corrupt");
}

Status ClusterScenario::copy(Line& line) {
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_TRY(const auto as, line.option("as"));
  if (!as || world_.board(*as).ok()) return invalid("'copy' needs as= with a new name");
  ES_TRY(const auto ip, line.option("ip"));
  ES_CHECK(line.finish());
  world_.power_on(world_.copy(*board, *as, ip.value_or("")));
  return {};
}

// Does what an operator does on this manager: restarts the daemon, which then leads alone.
Status ClusterScenario::force_new_cluster(Line& line) {
  ES_TRY(const std::string name, line.word("a manager"));
  ES_TRY(sim::Board * board, world_.board(name));
  ES_CHECK(line.finish());
  if (board->is_up()) world_.kill_daemon(*board);
  board->force_new_cluster();
  world_.power_on(*board);
  return {};
}

}  // namespace es::scenario
