#include "services/onboard/commands/table.h"

#include "services/onboard/adoption/adoption.h"
#include "services/onboard/backup/directory_source.h"
#include "services/onboard/commands/bundle_apply.h"
#include "services/onboard/commands/provision.h"
#include "services/onboard/commands/provision_changes.h"
#include "services/onboard/commands/shutdown.h"
#include "services/onboard/commands/site_apply.h"
#include "services/onboard/doctor/this_board.h"

namespace es::client::cli {

constinit const Onboard kOnboard{
    .shut_down = shut_down_this_board,
    .check_board = check_this_board,
    .apply_bundle = apply_bundle_here,
    .apply_site = apply_site_bundle,
    .provision = provision_board,
    .provision_changes = site::provision_changes,
    .check_compose_stopped = check_compose_stopped,
    .adopt_project = adopt_project,
    .retire_containers = retire_containers,
    .copy_data_directory = backup::copy_data_directory,
};

}  // namespace es::client::cli
