# The client for ES_CLIENT_TARGET, a target of zig such as aarch64-macos.12.0. zig brings the C and C++ libraries of each system.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES ES_CLIENT_TARGET)
string(REGEX MATCH "^[^-]+" CMAKE_SYSTEM_PROCESSOR ${ES_CLIENT_TARGET})
if(ES_CLIENT_TARGET MATCHES macos)
  set(CMAKE_SYSTEM_NAME Darwin)
else()
  set(CMAKE_SYSTEM_NAME Linux)
endif()

include(${CMAKE_CURRENT_LIST_DIR}/cmake/cache.cmake)
set(zig ${ES_CACHE}/zig/bin/zig)
if(NOT EXISTS ${zig})
  message(FATAL_ERROR "zig has not been downloaded; run ./dev tools zig")
endif()

# CMake and ccache take a tool as one word.
foreach(tool cc c++ ar ranlib)
  set(script ${CMAKE_BINARY_DIR}/zig/${tool})
  if(tool MATCHES "^c")
    file(CONFIGURE OUTPUT ${script} CONTENT "#!/bin/sh\nexec ${zig} ${tool} -target ${ES_CLIENT_TARGET} \"$@\"\n" @ONLY)
  else()
    file(CONFIGURE OUTPUT ${script} CONTENT "#!/bin/sh\nexec ${zig} ${tool} \"$@\"\n" @ONLY)
  endif()
  file(CHMOD ${script} PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
endforeach()
set(CMAKE_C_COMPILER ${CMAKE_BINARY_DIR}/zig/cc)
set(CMAKE_ASM_COMPILER ${CMAKE_BINARY_DIR}/zig/cc)
set(CMAKE_CXX_COMPILER ${CMAKE_BINARY_DIR}/zig/c++)
set(CMAKE_AR ${CMAKE_BINARY_DIR}/zig/ar CACHE FILEPATH "")
set(CMAKE_RANLIB ${CMAKE_BINARY_DIR}/zig/ranlib CACHE FILEPATH "")
set(CMAKE_INSTALL_NAME_TOOL false CACHE FILEPATH "") # CMake requires one, but only shared libraries would use it
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)    # for each new set of flags, a link would compile the C++ library
