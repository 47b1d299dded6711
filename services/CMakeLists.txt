# The parts that users and other programs use: API, command line, daemon, shim.
add_subdirectory(shared/json) # outside the layer: its tests use the model without the shapes of the API
es_layer(api) # the directories of the API select this layer
set(ES_API_LAYER ${ES_LAYER})
es_omit_unwind_tables()
es_layer(services)
add_subdirectory(shared)
add_subdirectory(daemon)
es_layer(commands)
add_subdirectory(client)
add_subdirectory(onboard)

es_program(edgeswarm . es_daemon es_onboard es_embedded_shim)
if(ES_PRODUCT)
  # The linker keeps the first copy of a template, and that must be one through which the API can catch an exception.
  target_link_options(edgeswarm PRIVATE -Wl,--whole-archive,$<TARGET_FILE:layer_api>,--no-whole-archive)
  target_link_options(edgeswarm PRIVATE -Wl,--wrap=__madvise) # see daemon/host/memory_lock.cpp
  target_link_options(edgeswarm PRIVATE -Wl,--wrap=__cxa_demangle) # see main.cpp
  es_split_debug_symbols(edgeswarm)
endif()
