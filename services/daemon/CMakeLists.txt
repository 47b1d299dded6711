# Connects core, platform and services.
es_module(daemon DEPS alerting status driver membership node linux board json http images distribution container_api logs api cdi config bundle version EXCEPT main.cpp)

es_program(edgeswarm . es_daemon es_cli es_embedded_shim)
if(ES_PRODUCT)
  target_link_options(edgeswarm PRIVATE -Wl,--wrap=__madvise) # see host/memory_lock.cpp
  es_split_debug_symbols(edgeswarm)
endif()
