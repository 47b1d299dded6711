#pragma once
// The functions of all commands in this directory, for the table in commands.cpp. Each returns the
// exit code.

#include "services/client/cli/command.h"

namespace es::client::cli {

Result<int> init(Call& call);
Result<int> join(Call& call);
Result<int> join_token(Call& call);
Result<int> leave(Call& call);
Result<int> node_unfence(Call& call);
Result<int> shutdown_node(Call& call);
Result<int> time_ls(Call& call);
Result<int> time_set(Call& call);
Result<int> info(Call& call);
Result<int> cluster_status(Call& call);
Result<int> dashboard(Call& call);
Result<int> alert_add(Call& call);
Result<int> alert_ls(Call& call);
Result<int> alert_rm(Call& call);
Result<int> alert_test(Call& call);
Result<int> alert_silence(Call& call);
Result<int> version(Call& call);

Result<int> node_add(Call& call);
Result<int> node_ls(Call& call);
Result<int> node_ps(Call& call);
Result<int> node_stats(Call& call);
Result<int> node_inspect(Call& call);
Result<int> node_update(Call& call);
Result<int> node_promote(Call& call);
Result<int> node_demote(Call& call);
Result<int> node_reboot(Call& call);
Result<int> node_rm(Call& call);
Result<int> device_ls(Call& call);

Result<int> service_create(Call& call);
Result<int> service_ls(Call& call);
Result<int> service_ps(Call& call);
Result<int> service_inspect(Call& call);
Result<int> service_logs(Call& call);
Result<int> service_scale(Call& call);
Result<int> service_update(Call& call);
Result<int> service_rollback(Call& call);
Result<int> service_rebalance(Call& call);
Result<int> service_run(Call& call);
Result<int> service_rm(Call& call);

Result<int> network_create(Call& call);
Result<int> network_ls(Call& call);
Result<int> network_inspect(Call& call);
Result<int> network_prune(Call& call);

Result<int> volume_create(Call& call);
Result<int> volume_export(Call& call);
Result<int> volume_import(Call& call);
Result<int> volume_ls(Call& call);
Result<int> volume_prune(Call& call);
Result<int> volume_inspect(Call& call);
Result<int> volume_rm(Call& call);
Result<int> volume_abandon(Call& call);
Result<int> volume_restore(Call& call);
Result<int> volume_move(Call& call);
Result<int> volume_promote(Call& call);
Result<int> volume_update(Call& call);
Result<int> volume_verify(Call& call);
Result<int> volume_unfence(Call& call);

// For secrets and configs.
Result<int> file_create(Call& call);
Result<int> file_ls(Call& call);

// For any kind of object that needs no flags of its own. "secret rm" uses /secrets.
Result<int> object_inspect(Call& call);
Result<int> object_rm(Call& call);

Result<int> image_load(Call& call);
Result<int> image_ls(Call& call);
Result<int> image_rm(Call& call);
Result<int> image_tag(Call& call);

Result<int> image_pull(Call& call);
Result<int> image_save(Call& call);
Result<int> image_history(Call& call);
Result<int> image_prune(Call& call);
Result<int> login(Call& call);
Result<int> logout(Call& call);

Result<int> swarm_update(Call& call);
Result<int> swarm_ca(Call& call);
Result<int> swarm_unlock(Call& call);
Result<int> swarm_unlock_key(Call& call);

Result<int> stack_deploy(Call& call);
Result<int> stack_config(Call& call);
Result<int> stack_history(Call& call);
Result<int> stack_rollback(Call& call);
Result<int> stack_run(Call& call);
// If only the project in the working directory has this service, deploys it as stack/run_scope.h
// says, and returns its full name. Otherwise, returns an empty text.
Result<std::string> deploy_for_run(const Call& call, const std::string& service);
Result<int> stack_stop(Call& call);
Result<int> stack_start(Call& call);
Result<int> stack_ls(Call& call);
Result<int> stack_ps(Call& call);
Result<int> stack_rm(Call& call);

Result<int> container_ls(Call& call);
Result<int> container_attach(Call& call);
Result<int> container_exec(Call& call);
Result<int> container_cp(Call& call);
Result<int> container_top(Call& call);
Result<int> container_stats(Call& call);
Result<int> port_forward(Call& call);
Result<int> container_stop_kill_wait(Call& call);

Result<int> system_df(Call& call);
Result<int> system_events(Call& call);
Result<int> system_dial_stdio(Call& call);
Result<int> doctor(Call& call);
Result<int> provision(Call& call);
Result<int> site_key(Call& call);
Result<int> site_report(Call& call);
Result<int> site_ls(Call& call);
Result<int> site_create(Call& call);
Result<int> site_spare(Call& call);
Result<int> site_apply(Call& call);

Result<int> bundle_key(Call& call);
Result<int> bundle_key_list(Call& call);
Result<int> bundle_create(Call& call);
Result<int> bundle_inspect(Call& call);
Result<int> bundle_apply(Call& call);
Result<int> bundle_dismiss(Call& call);
Result<int> upgrade_cluster(Call& call);

Result<int> backup_create(Call& call);
Result<int> backup_extract(Call& call);
Result<int> backup_inspect(Call& call);
Result<int> backup_ls(Call& call);
Result<int> backup_restore(Call& call);
Result<int> backup_run(Call& call);
Result<int> backup_schedule(Call& call);

Result<int> context_create(Call& call);
Result<int> context_update(Call& call);
Result<int> context_ls(Call& call);
Result<int> context_use(Call& call);
Result<int> context_rm(Call& call);

Result<int> completion(Call& call);
Result<int> manual(Call& call);

}  // namespace es::client::cli
