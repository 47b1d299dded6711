# The client, which the presets client-* build in place of everything else (docs/internals/design/code.md#the-client). Some of these files
# also have functions for the daemon; the linker drops those before it looks for what they call.

# client_library(NAME DIRECTORY PATTERN...): the objects of the files DIRECTORY/PATTERN.cpp.
function(client_library name directory)
  list(TRANSFORM ARGN REPLACE ".+" "${CMAKE_SOURCE_DIR}/${directory}/\\0.cpp" OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${patterns})
  add_library(client_${name} OBJECT)
  es_add_sources(client_${name} ${sources})
  es_own_target(client_${name})
  target_link_libraries(client_${name} PUBLIC tp_fmt tp_json tp_yaml tp_llhttp tp_uv tp_mbedtls tp_archive tp_zstd_compress)
endfunction()

client_library(core core base/* text_template/* model/* wire/* state/* identity/join_token identity/base32 identity/packed_address
  identity/node_validation)
client_library(platform platform/linux
  board/health_conditions transport/native_address loop/jobs loop/loop loop/mailbox loop/readable loop/timer
  crypto/aead crypto/ca crypto/calendar crypto/certificate crypto/hpke
  crypto/keyed_hash crypto/mbedtls crypto/private_key crypto/random crypto/scrypt crypto/secret crypto/sha256
  layers/archive_file layers/archive_reader layers/byte_source layers/chunk_index layers/decompressor layers/delta_archive
  layers/block layers/block_archive layers/block_archive_writer
  layers/delta_writer layers/file_list layers/packed_tree layers/rooted_dir layers/segment layers/tar_reader
  layers/tar_segmenter layers/tar_writer layers/tree_extractor layers/checksum
  mirrors/archive_changes mirrors/file_archive mirrors/record mirrors/record_reader mirrors/paged_map mirrors/spill
  os/atomic_file os/blocking_socket os/cancellation os/directory os/disk_space os/file os/local_program os/message_socket os/open_inside
  os/text_file os/wall_clock os/write_pacer)
client_library(shared services/shared
  json/* yaml/* http/* specs/* schema/* status/* config/* registry/url images/reference images/image_config images/platform_match
  bundle/bundle_file bundle/key_list bundle/manifest upgrade/board_trust bundle/sealing upgrade/programs upgrade/systems upgrade/transfer)
client_library(cli services/client *)

add_subdirectory(services/shared/version)
add_subdirectory(services/client/dashboard/page)
es_executable(edgeswarm . services/client_main.cpp)
add_library(es_embedded_download STATIC)
es_embed_file(es_embedded_download download ${CMAKE_SOURCE_DIR}/services/client/engine/download.sh)
add_library(es_embedded_first_boot STATIC)
es_embed_file(es_embedded_first_boot first_boot ${CMAKE_SOURCE_DIR}/services/client/cli/site/first_boot.sh)
target_link_libraries(edgeswarm PRIVATE client_cli client_shared client_platform client_core es_version es_embedded_dashboard
  es_embedded_download es_embedded_first_boot)
