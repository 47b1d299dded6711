#include "core/dns/resolver_config.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/dns/message.h"
#include "core/model/address.h"

namespace es::dns {

namespace {

constexpr size_t kMaxNameServers = 3;    // MAXNS
constexpr size_t kMaxSearchDomains = 6;  // MAXDNSRCH

// Calls `visit` with the first word and the other words of each line that has at least two.
template <class Visit>
void for_each_line(std::string_view text, Visit visit) {
  for (; !text.empty(); text = cut_at(text, '\n').second) {
    std::string line(text.substr(0, text.find_first_of("\r\n#;")));
    std::ranges::replace(line, '\t', ' ');
    const std::vector<std::string_view> words = split_nonempty(line, ' ');
    if (words.size() >= 2)
      visit(words[0], std::vector<std::string>(words.begin() + 1, words.end()));
  }
}

std::string without_final_dot(std::string_view name) {
  return std::string(name.substr(0, name.size() - (name.ends_with('.') ? 1 : 0)));
}

}  // namespace

std::vector<std::string> name_servers_in(std::string_view resolv_conf) {
  std::vector<std::string> servers;
  for_each_line(resolv_conf, [&](std::string_view key, const std::vector<std::string>& values) {
    if (key == "nameserver" && servers.size() < kMaxNameServers &&
        is_numeric_ip(cut_at(values[0], '%').first))
      servers.push_back(values[0]);
  });
  return servers;
}

std::vector<std::string> search_names(std::string_view resolv_conf, std::string_view name) {
  if (name.ends_with('.') || is_multicast_name(name)) return {without_final_dot(name)};
  std::vector<std::string> domains;
  int min_dots = 1;
  for_each_line(resolv_conf, [&](std::string_view key, const std::vector<std::string>& values) {
    if (key == "search" || key == "domain") domains = values;
    for (const std::string& value : values) {
      if (key == "options" && value.starts_with("ndots:"))
        min_dots = leading_number<int>(cut_at(value, ':').second);
    }
  });
  std::vector<std::string> names;
  for (const std::string& domain : domains) {
    if (domain != "." && names.size() < kMaxSearchDomains)
      names.push_back(std::string(name) + "." + without_final_dot(domain));
  }
  names.emplace(std::ranges::count(name, '.') >= min_dots ? names.begin() : names.end(), name);
  return names;
}

std::vector<std::string> addresses_in_hosts(std::string_view hosts, std::string_view name) {
  std::vector<std::string> addresses;
  const std::string wanted = without_final_dot(name);
  const auto matches = [&](const std::string& one) { return equal_ignoring_case(one, wanted); };
  for_each_line(hosts, [&](std::string_view address, const std::vector<std::string>& names) {
    if (std::ranges::any_of(names, matches) && is_numeric_ip(address))
      addresses.emplace_back(address);
  });
  return addresses;
}

}  // namespace es::dns
