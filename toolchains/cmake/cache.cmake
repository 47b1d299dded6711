# ES_CACHE: the directory in which ./dev keeps its downloads.
if("$ENV{EDGESWARM_CACHE}" STREQUAL "")
  set(ES_CACHE $ENV{HOME}/.cache/edgeswarm)
else()
  set(ES_CACHE $ENV{EDGESWARM_CACHE})
endif()
