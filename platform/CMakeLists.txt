es_omit_unwind_tables()
es_layer(platform)
add_subdirectory(linux)
# The Board for the target machine; both directories define es_board.
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(arm|aarch64)")
  add_subdirectory(linux-arm)
else()
  add_subdirectory(x86)
endif()
