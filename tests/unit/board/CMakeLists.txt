# The rules for ARM are plain functions, so every machine can test them.
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "^(arm|aarch64)")
  set(arm_rules ${CMAKE_SOURCE_DIR}/platform/linux-arm/arm_platform.cpp)
endif()
es_unit_test(board LIBS es_board SOURCES ${arm_rules})
