# The targets tp_* from the system's libraries. docs/internals/building.md lists the same versions.

find_package(PkgConfig REQUIRED)
add_compile_definitions(ES_SYSTEM_LIBRARIES)
set(unmet "") # one line for each, so that a single run names all

# system_library(NAME VERSION MODULE...): tp_NAME from modules of pkg-config, of which the first must have at least VERSION.
function(system_library name version module)
  unset(system_${name}_FOUND CACHE) # it may have been upgraded since the last run
  pkg_check_modules(system_${name} QUIET IMPORTED_TARGET ${module}>=${version} ${ARGN})
  if(system_${name}_FOUND)
    add_library(tp_${name} INTERFACE)
    target_link_libraries(tp_${name} INTERFACE PkgConfig::system_${name})
    return()
  endif()
  execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --modversion ${module}
                  OUTPUT_VARIABLE found OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT found)
    set(found none)
  endif()
  set(unmet "${unmet}  ${module} ${version} or later (found: ${found})\n" PARENT_SCOPE)
endfunction()

system_library(archive 3.7.4 libarchive)
system_library(curl 8.6 libcurl)
system_library(fmt 10.1 fmt)
system_library(json 3.11 nlohmann_json)
system_library(llhttp 9.2 libllhttp)
system_library(mbedtls 3.6.1 mbedtls mbedx509 mbedcrypto)
system_library(openssl 3.0 libcrypto)
system_library(sqlite 3.40 sqlite3)
system_library(uv 1.44 libuv)
system_library(xxhash 0.8 libxxhash)
system_library(yaml 0.2.5 yaml-0.1)
system_library(zlib 1.2.11 zlib)
system_library(zstd 1.5 libzstd)

if(ES_TESTS)
  find_package(doctest 2.4.11 QUIET) # this version has no module of pkg-config
  if(NOT doctest_FOUND)
    string(APPEND unmet "  doctest 2.4.11 or later, unless you pass -DES_TESTS=OFF\n")
  endif()
endif()
find_program(ES_ZSTD zstd)
if(NOT ES_ZSTD)
  string(APPEND unmet "  the program zstd\n")
endif()
if(unmet)
  message(FATAL_ERROR "edgeswarm needs these, with their development files:\n${unmet}"
                      "Install them, or add their directory to PKG_CONFIG_PATH; see docs/internals/building.md.")
endif()

add_library(tp_zstd_compress ALIAS tp_zstd)
target_link_libraries(tp_zstd INTERFACE tp_xxhash) # the pinned zstd brings it along
if(ES_TESTS)
  add_library(tp_doctest INTERFACE)
  target_link_libraries(tp_doctest INTERFACE doctest::doctest)
  target_include_directories(tp_doctest SYSTEM INTERFACE $<TARGET_PROPERTY:doctest::doctest,INTERFACE_INCLUDE_DIRECTORIES>/doctest)
endif()

# Without the dynamic key store, the build would succeed, but a node would fail at its 33rd key.
include(CheckSymbolExists)
block()
  set(CMAKE_REQUIRED_INCLUDES ${system_mbedtls_INCLUDE_DIRS})
  foreach(feature MBEDTLS_PSA_KEY_STORE_DYNAMIC MBEDTLS_SSL_PROTO_TLS1_3)
    check_symbol_exists(${feature} mbedtls/build_info.h has_${feature})
    if(NOT has_${feature})
      unset(has_${feature} CACHE)
      message(FATAL_ERROR "Mbed TLS was built without ${feature}; use one with its default configuration")
    endif()
  endforeach()
endblock()

# Few systems have a package of it, and only the plots need it.
find_file(ES_DYGRAPHS dygraph.min.js PATH_SUFFIXES share/javascript/dygraphs DOC "dygraph.min.js of dygraphs 2.2")
if(NOT ES_DYGRAPHS)
  message(WARNING "dygraphs 2.2 was not found, so the dashboard has no plots; set ES_DYGRAPHS to the path of dygraph.min.js")
  set(ES_DYGRAPHS ${CMAKE_BINARY_DIR}/no_dygraphs.js)
  file(CONFIGURE OUTPUT ${ES_DYGRAPHS} CONTENT "// This build has no dygraphs.\n")
endif()
