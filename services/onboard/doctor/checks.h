#pragma once
// The checks of `edgeswarm doctor` for this board.

#include "services/client/doctor/report.h"

namespace es::client {

// Each function adds its findings to the report.
void check_system(Report& report);   // cmdline, cgroups, kernel, runtime, clock, power, heat
void check_storage(Report& report);  // disk, card, sync latency
void check_network(Report& report);  // ports, firewall, addresses, managers, other nodes

// On a manager: whether each loaded image of a service is on two nodes.
void check_image_copies(Report& report);

// A part of check_network(). With Report::fixes, it repairs Docker's firewall, ufw and firewalld.
void check_firewall(Report& report);
// The ports at which other nodes reach this one, as a part of a sentence.
std::string needed_ports(Report& report);

// Takes up to half a minute. In a cluster without published ports, all nodes open their tunnels
// meanwhile.
void check_data_paths(Report& report);

// Adds nothing if the cluster has no floating address.
void check_floating_address(Report& report);

// Returns `file`, the contents of a Raspberry Pi's cmdline.txt, with `option` and without `opposite`.
std::string with_kernel_option(std::string_view file, std::string_view option,
                               std::string_view opposite);

}  // namespace es::client
