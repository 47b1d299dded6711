#include "services/shared/config/board_files.h"

#include "core/base/text.h"

namespace es::config {

namespace {

// See systemd.network(5). Without a DHCP server, boards still find each other by their link-local
// addresses. With the MAC address as DHCP client identifier, a board keeps its lease when it gets a
// new card.
std::string network_file(const char* devices, int route_metric, const BoardSettings& board,
                         bool is_static) {
  const std::string metric = "Metric=" + std::to_string(route_metric) + "\n";
  std::string text = std::string("[Match]\nName=") + devices + "\n\n[Network]\n";
  // Wi-Fi has no IPv6. With it, systemd-resolved takes its own announcement on the cable for that of
  // another host, and gives up NAME.local. The kernel drops such a packet of IPv4.
  const bool has_ipv6 = !std::string_view(devices).starts_with("wl");
  // A machine that forwards packets ignores router advertisements by default.
  text += has_ipv6 ? "IPv6AcceptRA=yes\n" : "IPv6AcceptRA=no\n";
  for (const std::string& server : board.name_servers) text += "DNS=" + server + "\n";
  if (!is_static)
    return text + "DHCP=ipv4\nLinkLocalAddressing=" + (has_ipv6 ? "yes" : "ipv4") +
           "\n\n[DHCPv4]\nClientIdentifier=mac\nRoute" + metric;
  if (!has_ipv6) text += "LinkLocalAddressing=no\n";
  text += "Address=" + board.address + "\n";
  return board.gateway.empty() ? text
                               : text + "\n[Route]\nGateway=" + board.gateway + "\n" + metric;
}

// See wpa_supplicant.conf(5). The name can contain any bytes, so it is in hexadecimal.
std::string supplicant_file(const BoardSettings& board) {
  if (board.wifi_ssid.empty()) return {};
  std::string text = board.wifi_country.empty() ? "" : "country=" + board.wifi_country + "\n";
  text += "network={\nscan_ssid=1\nssid=";
  for (const unsigned char byte : board.wifi_ssid) text += hex_text(byte, 2);
  const std::string& password = board.wifi_password;
  if (password == kOpenWifi) return text + "\nkey_mgmt=NONE\n}\n";
  return text + "\npsk=" + (password.size() == 64 ? password : "\"" + password + "\"") + "\n}\n";
}

}  // namespace

std::vector<BoardFile> board_files(const BoardSettings& board) {
  // Two devices must not share an address. This file sorts first, so it wins for its device.
  const std::string static_file = board.wifi_ssid.empty() ? network_file("eth0", 100, board, true)
                                                          : network_file("wlan0", 600, board, true);
  std::string keys;
  for (const std::string& key : board.ssh_keys) keys += key + "\n";
  std::string overlays;
  for (const std::string& name : board.overlays) overlays += name + "\n";
  return {
      {"systemd/network/50-edgeswarm-wired.network", 0644,
       network_file("eth* en* usb*", 100, board, false)},
      {"systemd/network/50-edgeswarm-wifi.network", 0644, network_file("wl*", 600, board, false)},
      {"edgeswarm-board/wpa_supplicant.conf", 0600, supplicant_file(board)},
      {"edgeswarm-board/authorized_keys", 0644, keys},
      {"edgeswarm-board/overlays", 0644, overlays},
      {"systemd/network/40-edgeswarm-static.network", 0644,
       board.address.empty() ? "" : static_file}};
}

}  // namespace es::config
