#pragma once
// The files /etc/hosts and /etc/resolv.conf of a container: their content, and their file system.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/ports/runtime.h"

namespace es::runtime {

// The file system of mount_etc() has this many inodes, by which OwnerFiles recognises it.
constexpr unsigned kEtcInodeCount = 16;

// Returns /etc/hosts. `host_hosts`: the node's /etc/hosts, for containers in the node's network.
// `config.hosts`: lines "IP name…".
std::string hosts_file(const ports::ContainerConfig& config, std::string_view host_hosts);

// Returns /etc/resolv.conf. `host_resolv_conf`: the node's /etc/resolv.conf. A container with a
// network of its own gets our name server, and the node's search domains and options.
std::string resolv_conf(const ports::ContainerConfig& config, std::string_view host_resolv_conf);

// Returns `host` without comments, and with the name servers, search domains and options of `own`
// instead of its own. Both have the format of resolv.conf(5).
std::string merge_resolv_conf(std::string_view own, std::string_view host);

// Returns a "nameserver" line for each server in `dns`; empty if the node's servers are to be used.
std::string name_server_lines(const DnsConfig& dns);

// Returns the "nameserver" lines of the node's file that every task can reach: those with an IPv4
// address that is not a loopback address.
std::string routable_name_servers(std::string_view host_resolv_conf);

// Mounts it at <task_directory>/etc. Errors: kIo.
Status mount_etc(const std::string& task_directory);

}  // namespace es::runtime
