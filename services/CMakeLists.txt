# The parts that users and other programs use: API, command line, daemon, shim.
add_subdirectory(shared/json) # outside the layer: its tests use the model without the shapes of the API
es_layer(services)
add_subdirectory(shared)
add_subdirectory(client)
add_subdirectory(onboard)
add_subdirectory(daemon)

es_program(edgeswarm . es_daemon es_onboard es_embedded_shim)
if(ES_PRODUCT)
  target_link_options(edgeswarm PRIVATE -Wl,--wrap=__madvise) # see daemon/host/memory_lock.cpp
  target_link_options(edgeswarm PRIVATE -Wl,--wrap=__cxa_demangle) # see main.cpp
  es_split_debug_symbols(edgeswarm)
endif()
