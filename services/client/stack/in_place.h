#pragma once
// A stack that is deployed with --in-place binds its relative paths on the board that has the project.

#include "services/client/compose/stack.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/deploy_facts.h"

namespace es::client {

// The name of a volume that --adopt has made of an anonymous one has this in it.
constexpr const char* kAdoptedVolumeInfix = ".adopted-";

// Sets Project::in_place_node if `is_requested`, or if the stack runs in place. Pre: the daemon is on
// this machine. Errors: kPrecondition if that would leave data behind; those of the daemon.
Status choose_place(EngineClient& engine, const DeployedServices& deployed, bool is_requested,
                    compose::Project& project);

// Gives the service the adopted volume in `mount`, unless its file names another source for the target.
void mount_adopted_volume(const Mount& mount, StackService& service);

}  // namespace es::client
