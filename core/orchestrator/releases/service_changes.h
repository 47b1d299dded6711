#pragma once
// What a release writes to one service: its new version, and the record of its way back.
// `index` is the position
// of the service in the release.

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

// Calls edit(Service&) on a copy of the service as the draft has it now, and writes that.
template <class Edit>
void edit_service(state::Draft& draft, ServiceId id, Edit edit) {
  Service service = *draft.service(id);
  edit(service);
  draft.put(std::move(service));
}

// Returns true if both run the same image on the same data, so that each can read what the other wrote.
bool is_same_program_and_data(const TaskSpec& first, const TaskSpec& second);

// Pauses an update that is in progress, unless its failure action is `continue`.
void pause_update(Service& service, const std::string& cause);

// Returns true if the tasks use a device, or the ports, the network or a socket of their node.
bool uses_host(const ServiceSpec& spec);

// Creates the service, but stopped, so that the scheduler knows with which others it shares data.
// Errors: those of create_service().
Result<CommandResult> add_service(state::Draft& draft, const CommandContext& context,
                                  const StackRelease& release, const ServiceSpec& spec);

// Gives the service its new version, and starts it. Takes the ports that it needs from the stack's
// services that give them up. Pre: it awaits its turn.
// Errors: those of execute(); the ports may have been taken then.
Result<CommandResult> apply_service(state::Draft& draft, const CommandContext& context,
                                    const StackRelease& release, size_t index);

// Gives the service with this index its DataRule, if it exists.
void set_data_rule(state::Draft& draft, const StackRelease& release, size_t index);

// Takes the ports that apply_service() has left to other services, because these still served
// them. Errors: kInvalid if a port is in use.
Status claim_ports(state::Draft& draft, const CommandContext& context, const StackRelease& release,
                   size_t index);

// Takes the ports and static addresses of `old`, to which a failed release returns, from the
// services that go back, too. Errors: those of change_service().
Status take_endpoint_back(state::Draft& draft, const CommandContext& context,
                          const StackRelease& release, const ServiceSpec& old);

// Returns what a failure of the release would do to the service now.
UndoAction undo_action(const state::Draft& draft, const StackRelease& release,
                       const Service& service, bool is_step);

}  // namespace es::orchestrator
