// ClusterScenario: the commands about images, and how they travel.

#include <algorithm>
#include <array>

#include "tests/scenario/cluster_scenario.h"

namespace es::scenario {

Status ClusterScenario::image(Line& line) {
  ES_TRY(const std::string name, line.word("an image"));
  ES_TRY(const std::string place, line.word("a node, or 'registry'"));
  ES_TRY(const auto content, line.option("content"));
  ES_CHECK(line.finish());
  const std::string digest = sim::digest_of_content(content.value_or(name));
  world_.registry().modelled_names.insert(name);
  if (place == "registry") {
    world_.registry().digests[name] = digest;
    return {};
  }
  ES_TRY(sim::Board * board, world_.board(place));
  board->stored_images().load(name, digest);
  return {};
}

Status ClusterScenario::sender(Line& line) {
  // In the order of BoardImages::Sender.
  constexpr std::array<std::string_view, 4> kKinds{"honest", "corrupt", "slow", "stalling"};
  ES_TRY(const std::string name, line.word("a node"));
  ES_TRY(const std::string kind, line.word("honest, corrupt, slow or stalling"));
  ES_CHECK(line.finish());
  ES_TRY(sim::Board * board, world_.board(name));
  const auto index = std::ranges::find(kKinds, std::string_view(kind)) - kKinds.begin();
  if (index == std::ssize(kKinds))
    return invalid("'" + kind + "' is not honest, corrupt, slow or stalling");
  board->stored_images().sender = static_cast<sim::BoardImages::Sender>(index);
  return {};
}

Status ClusterScenario::expect_image(Line& line) {
  ES_TRY(const std::string name, line.word("an image"));
  ES_TRY(const auto pulls, line.option("pulls"));
  const std::string seen = std::to_string(world_.registry().pulls[sim::digest_of_content(name)]);
  if (pulls && *pulls != seen) return invalid("expected pulls=" + *pulls + ", saw pulls=" + seen);
  for (const auto& [node, content] : line.options_below("on.")) {
    ES_TRY(sim::Board * board, world_.board(node));
    const auto& tags = board->stored_images().tags;
    const std::string digest = tags.contains(name) ? tags.at(name).digest : "none";
    if (digest != (content == "none" ? content : sim::digest_of_content(content)))
      return invalid("expected on." + node + "=" + content + ", saw " + digest);
  }
  return line.finish();
}

}  // namespace es::scenario
