#pragma once
// Settings: all keys of edgeswarm.conf (config/edgeswarm.conf). The flags of `edgeswarm daemon` set
// a subset of them.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/log.h"
#include "core/base/time.h"
#include "core/model/address.h"
#include "core/model/meta.h"
#include "core/model/update_window.h"
#include "services/shared/registry/settings.h"

namespace es::config {

constexpr std::string_view kOpenWifi = "none";  // too short for a password

// The Debian package and the card image create it.
constexpr const char* kDefaultSocketGroup = "edgeswarm";

// Returns the path of the API socket.
inline std::string socket_in(const std::string& run_dir) { return run_dir + "/docker.sock"; }
// Returns the path of the file in which the timer tells the daemon why its reports do not arrive.
inline std::string report_error_in(const std::string& run_dir) { return run_dir + "/report.error"; }
// Returns the path of the file with a line for each host of a bundle-url that does not answer the timer.
inline std::string failing_hosts_in(const std::string& run_dir) {
  return run_dir + "/failing-hosts";
}
// Returns the path of the file on which a process has a shared lock while it works with a USB stick.
inline std::string stick_lock_in(const std::string& run_dir) { return run_dir + "/stick.lock"; }
// Returns the path of the file in which a manager keeps the URLs that bundles have set.
inline std::string stored_channels_in(const std::string& data_dir) {
  return data_dir + "/channel-urls";
}

// How a board reaches its network, and who can log in. `edgeswarm provision` applies these.
struct BoardSettings {
  std::string wifi_ssid;
  std::string wifi_password;  // kOpenWifi: the network has none
  std::string wifi_country;   // "DE"
  std::string address;        // "192.168.1.10/24"; empty: DHCP
  std::string gateway;
  std::vector<std::string> name_servers;
  std::vector<std::string> ssh_keys;
  std::vector<std::string> overlays = {};     // of the device tree: "spi"
  std::vector<std::string> disk_labels = {};  // of file systems to mount at /media/LABEL
};

// A search of the LAN finds 32 boards, which with the first one must be a majority.
constexpr size_t kMaxSiteBoards = 64;
// The name of a site's bundle. It is the default of `bundle create`, so later bundles replace it.
constexpr const char* kSiteSeries = "default";

// What `edgeswarm site create` writes for the first board
// (docs/internals/design/boards.md#new-sites).
struct SiteSettings {
  std::string secret;               // a valid SiteSecret; empty: used, or no site
  std::vector<std::string> boards;  // all host names; not empty with `secret` or `bundle`
  size_t manager_count = 1;
  std::string floating_address;
  std::string bundle;  // the name of a file; empty: applied, or none
  // For the last boards, before the bundle is applied without them. Above the time that it takes to
  // plug in a few boards, and for their first boot.
  Duration wait_timeout = minutes(10);
};

struct Settings {
  std::string config_file;  // that these settings came from; empty: none
  std::string data_dir = "/var/lib/edgeswarm";
  std::string store_dir() const { return data_dir + "/store"; }
  // The last store that was set aside.
  std::string damaged_store_dir() const { return data_dir + "/store.damaged"; }
  std::string membership_backup_path() const { return data_dir + "/membership"; }
  // This file exists while the data of a former cluster is being removed.
  std::string disk_logs_dir() const { return data_dir + "/logs"; }
  std::string saved_logs_dir() const { return data_dir + "/saved-logs"; }
  std::string leave_marker_path() const { return data_dir + "/left"; }
  std::string run_dir = "/run/edgeswarm";
  std::string socket_group;  // name or number; empty: kDefaultSocketGroup, if it exists
  std::string hostname;      // empty: the machine's
  SocketAddress listen{"0.0.0.0", 2377};
  uint16_t gossip_port = 7946;
  SocketAddress metrics_address;  // empty: only the API's socket has /metrics
  LogLevel log_level = LogLevel::kInfo;
  bool allows_remote_exec = true;       // exec, cp and port-forward from other nodes
  bool uses_chrony = true;              // if a chronyd runs
  bool keeps_address = true;            // the last leased one, while no DHCP server answers
  Duration upgrade_trial = minutes(1);  // how long a new program must run before it is kept
  Labels engine_labels;
  // Allocatable resources; if not set, the board's total minus a reserve for the system.
  std::optional<int64_t> offered_memory_bytes;
  std::optional<int64_t> offered_cpu_nano;
  std::map<std::string, int64_t> generic_resources;  // kind -> count
  // Absolute path of crun or runc; empty: see runtime::find_oci_runtime()
  std::string runtime;
  registry::Settings registries;
  // Upload rate limit for sharing images; 0: none.
  int64_t share_bytes_per_second = 0;
  // The name of an LED in /sys/class/leds, "yes" or "no". If it is empty, only the card image uses one.
  std::string status_led;
  bool shortens_card_queues = true;
  std::string card_device;  // a disk that counts as an SD card, such as "sda"; may be empty
  // A file system block (docs/internals/design/consensus.md#the-store).
  uint32_t store_alignment_bytes = 4096;

  // Enrollment of a node that is in no cluster. At most one of the first two and site.secret is set.
  std::string join_token;
  bool is_first_board = false;
  SiteSettings site;
  std::string site_name;  // names a new cluster, and counts wherever no cluster gives a name
  std::string advertise_address;

  std::vector<std::string> bundle_keys;  // digests of the trusted bundle signing keys
  std::string root_key;  // the digest of the key that signs lists of such keys; may be empty
  // One or two URLs for each channel, by the name of its bundles. A URL may be secret.
  std::map<std::string, std::vector<std::string>> bundle_urls;
  bool allows_usb_bundles = false;
  std::optional<UpdateWindow> bundle_window;  // empty: at any hour
  std::string report_url;                     // may be secret; empty: none
  bool reports_logs = false;
  BoardSettings board;
};

struct Setting {
  std::string_view key;
  // Parses `text` into `to`, which is unchanged on failure. Errors: kInvalid, with a description of
  // a valid value.
  Status (*apply)(const std::string& text, Settings& to);
  std::string_view metavar = {};  // this and `help` are for --help
  std::string_view help = {};
};

// A Setting::apply that stores the result of `kParse` in the member `kMember`.
template <auto kMember, auto kParse>
Status set_parsed(const std::string& text, Settings& to) {
  ES_TRY(to.*kMember, kParse(text));
  return {};
}

// Errors: kInvalid.
Result<bool> parse_yes_or_no(const std::string& text);

constexpr std::string_view kJoinTokenKey = "join-token";
constexpr std::string_view kFirstBoardKey = "first-board";
constexpr std::string_view kSiteSecretKey = "site-secret";
constexpr std::string_view kSiteBundleKey = "site-bundle";

// Errors: kInvalid unless it is 1, 3, 5 or 7.
Result<size_t> parse_manager_count(const std::string& text);

// Settings that are both flags of `edgeswarm daemon` and keys of the file.
std::span<const Setting> daemon_flags();
// Settings that only the file has. Some values are secret, so messages never quote any of them.
std::span<const Setting> file_keys();

// Clears settings that conflict with another one, or lack one that they need. Returns a message for
// each problem.
std::vector<const char*> drop_conflicting_settings(Settings& settings);

}  // namespace es::config
