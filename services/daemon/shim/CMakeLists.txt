# The shim, which monitors one task: its own tiny static executable in every preset, without a C library, sanitizers or coverage,
# since one runs for each task.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
unset(ES_OWN_LINK_FLAGS) # it has no relocations to pack
set(ES_PRECOMPILED_HEADER OFF)
get_directory_property(options COMPILE_OPTIONS)
list(REMOVE_ITEM options --coverage) # no later option undoes it
set_directory_properties(PROPERTIES COMPILE_OPTIONS "${options}")
es_executable(edgeswarm-shim services/daemon/shim ${sources})
target_compile_options(edgeswarm-shim PRIVATE
  -Os -ffreestanding -ffunction-sections -fdata-sections -fno-pie -fno-exceptions -fno-rtti -fno-stack-protector
  -fno-asynchronous-unwind-tables -fno-unwind-tables -fno-threadsafe-statics -fno-sanitize=all -U_FORTIFY_SOURCE)
target_link_options(edgeswarm-shim PRIVATE
  -static -nostdlib -Wl,--gc-sections,--build-id=none,-z,noseparate-code -s -fno-sanitize=all)
set_target_properties(edgeswarm-shim PROPERTIES ES_NO_PIE ON) # only a C library would relocate it
target_link_libraries(edgeswarm-shim PRIVATE gcc) # 64-bit division on ARM

add_library(es_embedded_shim STATIC)
es_embed_program(es_embedded_shim shim edgeswarm-shim)
