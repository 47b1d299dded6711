# Both kinds of boards only read files, so every machine can test both.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(arm|aarch64)")
  set(other_board ${CMAKE_SOURCE_DIR}/platform/x86/x86_board.cpp)
else()
  set(other_board ${CMAKE_SOURCE_DIR}/platform/linux-arm/arm_board.cpp)
endif()
es_unit_test(board LIBS es_board SOURCES ${other_board})
