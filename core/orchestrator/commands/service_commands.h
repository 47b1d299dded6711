#pragma once
// The commands that create, update, remove and rebalance services. Results and errors are those of
// execute().

#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

Result<CommandResult> create_service(const CreateService& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> update_service(const UpdateService& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> remove_service(const RemoveService& command, state::Draft& draft,
                                     const CommandContext& context);
Result<CommandResult> rebalance_service(const RebalanceService& command, state::Draft& draft);

// The two halves of update_service(), for a release. They check no version.
Result<CommandResult> change_service(const Service& before, const ServiceSpec& spec,
                                     state::Draft& draft, const CommandContext& context);
Result<CommandResult> roll_back(const Service& before, state::Draft& draft,
                                const CommandContext& context);

}  // namespace es::orchestrator
