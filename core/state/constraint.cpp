#include "core/state/constraint.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"

namespace es::state {

namespace {

constexpr std::string_view kNodeLabels = "node.labels.";
constexpr std::string_view kEngineLabels = "engine.labels.";

bool is_letter(char c) { return lower(c) >= 'a' && lower(c) <= 'z'; }

bool has_prefix_ignoring_case(std::string_view text, std::string_view prefix) {
  return text.size() > prefix.size() && equal_ignoring_case(text.substr(0, prefix.size()), prefix);
}

// Swarm's [a-z_][a-z0-9\-_.]+, in either case.
bool is_key(std::string_view text) {
  if (text.size() < 2 || !(is_letter(text[0]) || text[0] == '_')) return false;
  return std::all_of(text.begin() + 1, text.end(),
                     [](char c) { return is_alphanumeric(c) || c == '-' || c == '_' || c == '.'; });
}

// Swarm's [a-z0-9:\-_\s\.\*\(\)\?\+\[\]\\\^\$\|\/]+, in either case.
bool is_value(std::string_view text) {
  constexpr std::string_view kAllowed = ":-_ \t\r\n\f\v.*()?+[]\\^$|/";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return is_alphanumeric(c) || kAllowed.find(c) != std::string_view::npos;
  });
}

// IPv4 as IPv4-mapped IPv6 (RFC 4291 §2.5.5.2), so that both compare as 16 bytes.
std::optional<std::string> parse_ip(std::string_view text) {
  const auto ipv4 = parse_ipv4(text);
  if (!ipv4) return parse_ipv6(text);
  std::string bytes = ipv6_bytes(0, *ipv4);
  bytes[10] = bytes[11] = '\xff';
  return bytes;
}

bool same_prefix(std::string_view a, std::string_view b, int bits) {
  for (int i = 0; i < bits; ++i) {
    const auto mask = static_cast<uint8_t>(0x80 >> (i % 8));
    if ((a[static_cast<size_t>(i / 8)] ^ b[static_cast<size_t>(i / 8)]) & mask) return false;
  }
  return true;
}

struct Cidr {
  std::string address;  // from parse_ip()
  int bits = 128;
};

std::optional<Cidr> parse_ip_or_cidr(std::string_view text) {
  const size_t slash = text.find('/');
  const auto address = parse_ip(text.substr(0, slash));
  if (!address) return std::nullopt;
  if (slash == std::string_view::npos) return Cidr{*address, 128};
  const std::string_view length = text.substr(slash + 1);
  const int width = text.find(':') == std::string_view::npos ? 32 : 128;
  const int bits = whole_number<int>(length).value_or(-1);
  if (bits < 0 || bits > width) return std::nullopt;
  return Cidr{*address, bits + 128 - width};
}

// As in Swarm, a value that is neither an address nor a range holds for no node, not even with !=.
bool ip_holds(const Constraint& constraint, const Node& node) {
  const auto range = parse_ip_or_cidr(constraint.value);
  const auto address = parse_ip(node.address.ip);
  if (!range || !address) return false;
  return same_prefix(range->address, *address, range->bits) == constraint.equal;
}

}  // namespace

Result<Constraint> parse_constraint(std::string_view expression) {
  // As in Swarm, the first == is the operator, or else the first !=.
  const auto wrong = [&](const std::string& why) {
    return invalid("constraint \"" + shortened(expression) + "\"" + why);
  };
  size_t at = expression.find("==");
  const bool equal = at != std::string_view::npos;
  if (!equal) at = expression.find("!=");
  if (at == std::string_view::npos) {
    return wrong(" needs the operator == or !=, as in node.labels.az==az1");
  }
  const std::string_view key = trimmed(expression.substr(0, at));
  const std::string_view value = trimmed(expression.substr(at + 2));
  if (!is_key(key)) return wrong(": key '" + shortened(key) + "' is invalid");
  if (!is_value(value)) return wrong(": value '" + shortened(value) + "' is invalid");
  return Constraint{std::string(key), equal, std::string(value)};
}

Result<std::vector<Constraint>> parse_constraints(const std::vector<std::string>& expressions) {
  std::vector<Constraint> constraints;
  for (const std::string& expression : expressions) {
    ES_TRY(Constraint one, parse_constraint(expression));
    constraints.push_back(std::move(one));
  }
  return constraints;
}

std::string label_of(const Node& node, std::string_view descriptor) {
  const bool is_of_node = has_prefix_ignoring_case(descriptor, kNodeLabels);
  if (!is_of_node && !has_prefix_ignoring_case(descriptor, kEngineLabels)) return {};
  const Labels& labels = is_of_node ? node.spec.labels : node.description.engine_labels;
  descriptor.remove_prefix(is_of_node ? kNodeLabels.size() : kEngineLabels.size());
  const auto it = labels.find(std::string(descriptor));
  return it == labels.end() ? std::string() : it->second;
}

bool holds(const Constraint& constraint, const Node& node) {
  const auto compare = [&](std::string_view actual) {
    return equal_ignoring_case(constraint.value, actual) == constraint.equal;
  };
  const std::string& key = constraint.key;
  if (equal_ignoring_case(key, "node.id")) return compare(node.id.to_string());
  if (equal_ignoring_case(key, "node.hostname")) return compare(node.description.hostname);
  if (equal_ignoring_case(key, "node.ip")) return ip_holds(constraint, node);
  if (equal_ignoring_case(key, "node.role")) return compare(to_string(node.spec.role));
  if (equal_ignoring_case(key, "node.platform.os")) return compare(node.description.platform.os);
  if (equal_ignoring_case(key, "node.platform.arch")) {
    return has_architecture(node.description.platform, constraint.value) == constraint.equal;
  }
  if (has_prefix_ignoring_case(key, kNodeLabels) || has_prefix_ignoring_case(key, kEngineLabels)) {
    return compare(label_of(node, key));
  }
  return false;
}

bool meets_constraints(const std::vector<std::string>& expressions, const Node& node) {
  for (const std::string& expression : expressions) {
    const Result<Constraint> constraint = parse_constraint(expression);
    if (!constraint.ok() || !holds(*constraint, node)) return false;
  }
  return true;
}

bool may_hold_bytes(const std::vector<std::string>& expressions, const Node& node,
                    const std::vector<std::shared_ptr<const Node>>& managers) {
  return std::ranges::all_of(expressions, [&](const std::string& expression) {
    const Constraint one = parse_constraint(expression).value_or({});
    if (!one.equal || (lowered(one.key) != "node.id" && lowered(one.key) != "node.hostname"))
      return holds(one, node);
    return holds({"node.role", true, "manager"}, node) ||
           std::ranges::none_of(managers,
                                [&](const auto& manager) { return holds(one, *manager); });
  });
}

}  // namespace es::state
