#include "core/orchestrator/commands/size.h"

#include "core/base/overloaded.h"
#include "core/base/utf8.h"
#include "core/state/bounds.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

// A smaller object cannot contain a list that decoding would refuse, because each element has at
// least two bytes.
constexpr size_t kAlwaysDecodableBytes = wire::kMaxElements * 2;

// "service web would have 3000123 bytes; the limit is 1400000"
template <class T>
Result<size_t> check_encoded_size(const T& value, const std::string& name) {
  const std::string bytes = wire::encode(value);
  if (bytes.size() > state::kMaxObjectBytes)
    return invalid(name + " would have " + std::to_string(bytes.size()) + " bytes; the limit is " +
                   std::to_string(state::kMaxObjectBytes));
  // Every manager must be able to read it again.
  if (bytes.size() <= kAlwaysDecodableBytes || wire::decode<T>(bytes).ok()) return bytes.size();
  return invalid(name + " has a list with more than " + std::to_string(wire::kMaxElements) +
                 " elements");
}

std::string name_of(const Node& node) {
  if (!node.spec.name.empty()) return "node " + node.spec.name;
  return "node " +
         (node.description.hostname.empty() ? node.id.to_string() : node.description.hostname);
}

std::string name_of(const Command& command) {
  return std::visit(
      Overloaded{
          [](const CreateService& create) { return "service " + create.spec.name; },
          [](const UpdateService& update) {
            return "service " +
                   (update.spec.name.empty() ? update.id.to_string() : update.spec.name);
          },
          [](const RemoveService& remove) { return "service " + remove.id.to_string(); },
          [](const UpdateNode& update) { return "node " + update.id.to_string(); },
          [](const RemoveNode& remove) { return "node " + remove.id.to_string(); },
          [](const SubmitRelease&) { return std::string("the release"); },
          [](const auto&) { return std::string("the cluster"); },
      },
      command);
}

constexpr size_t kMaxNameBytes = 80;  // in a message; the name itself may be too large

}  // namespace

Result<size_t> checked_size(const Command& command) {
  return check_encoded_size(command, shortened(name_of(command), kMaxNameBytes));
}

Result<size_t> checked_size(const Service& service) {
  const std::string name = shortened("service " + service.spec.name, kMaxNameBytes);
  return check_encoded_size(
      service, service.previous_spec ? name + " with its previous specification" : name);
}

Result<size_t> checked_size(const Node& node) {
  return check_encoded_size(node, shortened(name_of(node), kMaxNameBytes));
}

Result<size_t> checked_size(const Cluster& cluster) {
  return check_encoded_size(cluster, "the cluster");
}

Status reserve_state_bytes(const CommandContext& context, int64_t growth_bytes,
                           size_t bound_bytes) {
  if (growth_bytes <= 0) return {};
  const size_t grown = context.state_bytes + static_cast<size_t>(growth_bytes);
  if (grown > bound_bytes) {
    return over_limit("the cluster's state would have " + std::to_string(grown) +
                      " bytes; the limit is " + std::to_string(bound_bytes) +
                      ": remove services that you do not need");
  }
  context.state_bytes = grown;
  return {};
}

}  // namespace es::orchestrator
