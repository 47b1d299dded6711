# Each NAME.cpp is a libFuzzer target fuzz_NAME in the preset `fuzz`. NAME/ contains minimised
# seeds, and inputs that once failed. Run: ./dev fuzz NAME. A target links only what it calls,
# because sanitized code takes long to compile.
function(es_fuzz name)
  cmake_parse_arguments(arg "" "" "SOURCES;LIBS" ${ARGN})
  if(ES_LINT_ONLY)
    unset(arg_SOURCES) # they are checked with their modules
  endif()
  list(TRANSFORM arg_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
  es_executable(fuzz_${name} tests ${arg_SOURCES} ${name}.cpp)
  target_link_libraries(fuzz_${name} PRIVATE ${arg_LIBS})
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  set_property(GLOBAL APPEND PROPERTY es_fuzz_targets fuzz_${name})
endfunction()

es_fuzz(frame SOURCES platform/linux/transport/frame.cpp LIBS es_wire)
es_fuzz(log_frame SOURCES platform/linux/runtime/log_frame.cpp LIBS es_base)
es_fuzz(join_token LIBS es_identity)
es_fuzz(dns LIBS es_dns)
es_fuzz(resolver LIBS es_dns)
es_fuzz(arp LIBS es_model)
es_fuzz(probe_reply LIBS es_base)
es_fuzz(version_order LIBS es_base)
es_fuzz(netlink
        SOURCES platform/linux/dataplane/netlink/kernel_messages.cpp platform/linux/dataplane/nftables/nft_contents.cpp
                platform/linux/dataplane/nftables/nft_set.cpp platform/linux/dataplane/nftables/rule_evaluation.cpp
                platform/linux/dataplane/legacy_iptables.cpp
        LIBS es_model)
es_fuzz(constraint LIBS es_state)
es_fuzz(task_settings SOURCES services/daemon/cdi/specification.cpp services/shared/yaml/yaml.cpp platform/linux/runtime/devices.cpp
        LIBS es_json es_linux_os tp_yaml)
es_fuzz(schedule LIBS es_model)
es_fuzz(volume_repair LIBS es_model)
es_fuzz(pattern SOURCES services/daemon/api/pattern.cpp LIBS es_base)
es_fuzz(http_request SOURCES services/shared/http/request_parser.cpp services/shared/http/message.cpp LIBS es_base tp_llhttp)
es_fuzz(http_response SOURCES services/shared/http/response_parser.cpp services/shared/http/message.cpp LIBS es_base tp_llhttp)
es_fuzz(discovery SOURCES platform/linux/transport/discovery_message.cpp LIBS es_wire es_linux_crypto)
es_fuzz(tree_extractor LIBS es_linux_layers)
es_fuzz(stream_relay SOURCES services/daemon/streams/stream_relay.cpp services/daemon/streams/relayed_socket.cpp
        LIBS es_driver es_linux_loop es_linux_crypto es_linux_transport)
es_fuzz(wire LIBS es_wire es_model)
es_fuzz(gossip LIBS es_gossip)
es_fuzz(json_body
        SOURCES services/daemon/api/documents/service_document.cpp
                services/daemon/api/documents/node_document.cpp services/daemon/api/documents/cluster_document.cpp
        LIBS es_json es_specs es_orchestrator)
set(image_sources services/shared/images/archive_plan.cpp services/shared/images/image_config.cpp
                  services/shared/images/manifest.cpp services/shared/images/platform_match.cpp services/shared/images/reference.cpp
                  services/shared/images/saved_digests.cpp services/shared/images/variants.cpp)
es_fuzz(archive SOURCES ${image_sources} LIBS es_json es_linux_layers)
es_fuzz(block_archive LIBS es_linux_layers)
es_fuzz(layer_delta LIBS es_linux_layers)
es_fuzz(volume_pass LIBS es_linux_mirrors)
es_fuzz(image_reference SOURCES services/shared/images/reference.cpp LIBS es_model)
es_fuzz(manifest SOURCES ${image_sources} services/shared/images/image_source.cpp LIBS es_json es_linux_layers)
es_fuzz(registry_response
        SOURCES services/shared/http/message.cpp services/shared/registry/challenge.cpp
                services/shared/registry/url.cpp
        LIBS es_json es_linux_layers)
file(GLOB stack_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/services/client/compose/*.cpp
     ${CMAKE_SOURCE_DIR}/services/client/spec/*.cpp)
es_fuzz(compose
        SOURCES ${stack_sources} services/client/console/human.cpp services/shared/images/reference.cpp services/shared/yaml/yaml.cpp
        LIBS es_json es_specs es_state es_linux_os tp_yaml)
es_fuzz(settings
        SOURCES services/shared/config/config_file.cpp services/shared/config/daemon_flags.cpp
                services/shared/config/file_keys.cpp services/shared/config/board_files.cpp services/shared/registry/url.cpp
                services/shared/config/site_secret.cpp services/shared/http/message.cpp
        LIBS es_identity es_json es_linux_os es_linux_crypto)
es_fuzz(text_template LIBS es_json es_text_template)
es_fuzz(site_report SOURCES services/client/fleet/site_report.cpp services/client/fleet/site_list.cpp LIBS es_json es_linux_layers)
es_fuzz(key_list SOURCES services/shared/bundle/key_list.cpp LIBS es_json es_linux_layers)
es_fuzz(bundle SOURCES services/shared/bundle/manifest.cpp services/shared/bundle/key_list.cpp LIBS es_json es_linux_layers)
set(backup_sources backup_reader backup_writer image_writer saved_tree saved_volumes sealed_stream snapshot_replay snapshot_writer
    stream_check)
list(TRANSFORM backup_sources REPLACE ".+" "services/client/backup/\\0.cpp")
es_fuzz(backup SOURCES ${backup_sources} LIBS es_wire es_linux_mirrors)
es_fuzz(sealing SOURCES services/shared/bundle/sealing.cpp LIBS es_json es_linux_crypto)
es_fuzz(alert_lines LIBS es_cli)
es_fuzz(ssh_url SOURCES services/client/engine/ssh_url.cpp LIBS es_base)
es_fuzz(store SOURCES tests/unit/linux_store/power_disk.cpp tests/unit/linux_store/samples.cpp LIBS es_linux_store)
es_fuzz(node LIBS es_node)
es_fuzz(file_list LIBS es_linux_layers)
es_fuzz(recipe LIBS es_linux_layers)
es_fuzz(user_database SOURCES platform/linux/runtime/user_database.cpp LIBS es_linux_os)
es_fuzz(backup_stream LIBS es_wire es_model)
set(bundle_sources services/shared/bundle/bundle_file.cpp services/shared/bundle/key_list.cpp services/shared/bundle/manifest.cpp
                   services/shared/upgrade/transfer.cpp)
es_fuzz(upgrade_transfer SOURCES ${bundle_sources} LIBS es_json es_linux_layers)
es_fuzz(remote_bundle
        SOURCES ${bundle_sources} services/onboard/updater/bundle_download.cpp services/onboard/updater/remote_bundle.cpp
                services/shared/http/message.cpp services/shared/registry/url.cpp
                services/shared/registry/web_client.cpp
        LIBS es_json es_linux_layers es_linux_http_client es_version)
es_fuzz(blob_exchange
        SOURCES services/daemon/distribution/blob_client.cpp services/daemon/distribution/blob_server.cpp
                services/daemon/distribution/part_cache.cpp services/daemon/distribution/part_reader.cpp
        LIBS es_core_distribution es_json es_linux_layers es_linux_loop)

get_property(targets GLOBAL PROPERTY es_fuzz_targets)
add_custom_target(fuzz_targets DEPENDS ${targets})
