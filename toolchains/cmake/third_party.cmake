# Third-party libraries as targets tp_*, without our warnings. `./dev setup` downloads the sources of the pinned ones.

option(ES_PINNED_LIBRARIES "use the libraries of toolchains/third_party.list, not those of the system" OFF)
if(NOT ES_PINNED_LIBRARIES)
  include(system_libraries)
  return()
endif()

include(cache)
set(ES_THIRD_PARTY ${ES_CACHE}/third_party CACHE PATH "where ./dev setup unpacked the third-party sources")
set(ES_THIRD_PARTY_CONFIG ${CMAKE_SOURCE_DIR}/toolchains/third_party)
add_compile_options(-ffile-prefix-map=${ES_THIRD_PARTY}/=third_party/)

# tp_directory(VAR NAME): the directory of a package in third_party.list, and in VAR_version its upstream version. Setup may
# have taken another version than the pinned one; see resolution_file in toolchains/dev/third_party.bash.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/toolchains/third_party.list)
function(tp_directory variable name)
  file(STRINGS ${CMAKE_SOURCE_DIR}/toolchains/third_party.list line REGEX "^${name} ")
  string(REGEX REPLACE "^[^=]*=([0-9]+:)?([^ ]+) .*$" "\\2" pinned "${line}")
  set(resolution ${ES_THIRD_PARTY}/${name}-${pinned}.resolved)
  if(NOT EXISTS ${resolution})
    message(FATAL_ERROR "${name} has not been downloaded to ${ES_THIRD_PARTY}; run ./dev setup")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${resolution})
  file(STRINGS ${resolution} line)
  string(REGEX REPLACE "^([0-9]+:)?([^ ]+) .*$" "\\2" version "${line}")
  set(${variable} ${ES_THIRD_PARTY}/${name}-${version} PARENT_SCOPE)
  string(REGEX MATCH "^[0-9.]*[0-9]" version ${version})
  set(${variable}_version ${version} PARENT_SCOPE)
endfunction()

# tp_library(NAME SOURCES... INCLUDE... PRIVATE_INCLUDE... DEFINES... PUBLIC_DEFINES... LIBS...)
# INCLUDE: directories that users of the library get, as system headers.
function(tp_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;INCLUDE;PRIVATE_INCLUDE;DEFINES;PUBLIC_DEFINES;LIBS" ${ARGN})
  if(arg_SOURCES)
    add_library(tp_${name} STATIC EXCLUDE_FROM_ALL ${arg_SOURCES})
    target_include_directories(tp_${name} SYSTEM PUBLIC ${arg_INCLUDE})
    target_include_directories(tp_${name} BEFORE PRIVATE ${arg_PRIVATE_INCLUDE})
    target_compile_definitions(tp_${name} PUBLIC ${arg_PUBLIC_DEFINES} PRIVATE ${arg_DEFINES})
    target_compile_options(tp_${name} PRIVATE -w)
    # No exception may pass through C code. Debuggers find these tables in the file with the symbols.
    if(ES_PRODUCT)
      target_compile_options(tp_${name} PRIVATE -fno-asynchronous-unwind-tables -fno-unwind-tables)
    endif()
    target_link_libraries(tp_${name} PUBLIC ${arg_LIBS})
    # These libraries are written in GNU C.
    set_target_properties(tp_${name} PROPERTIES C_EXTENSIONS ON EXPORT_COMPILE_COMMANDS OFF)
  else()
    add_library(tp_${name} INTERFACE)
    target_include_directories(tp_${name} SYSTEM INTERFACE ${arg_INCLUDE})
    target_compile_definitions(tp_${name} INTERFACE ${arg_PUBLIC_DEFINES})
    target_link_libraries(tp_${name} INTERFACE ${arg_LIBS})
  endif()
endfunction()

if(CMAKE_SYSTEM_PROCESSOR STREQUAL arm)
  set(debian_architecture armhf)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  set(debian_architecture arm64)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  set(debian_architecture amd64)
else()
  message(FATAL_ERROR "there are no pinned libraries for the processor ${CMAKE_SYSTEM_PROCESSOR}, only for x86_64, aarch64 and "
                      "arm; build with the system's libraries (docs/internals/building.md)")
endif()
if(ES_PRODUCT)
  include(${ES_THIRD_PARTY_CONFIG}/glibc.cmake)
endif()

foreach(name json doctest dygraphs)
  tp_directory(${name} ${name})
endforeach()
tp_library(json INCLUDE ${json}/single_include)
tp_library(doctest INCLUDE ${doctest} ${doctest}/doctest)
set(ES_DYGRAPHS ${dygraphs}/dygraph.min.js)

# A fixed separator keeps the locales out, which cost 1 MB. clang 22 compiles the source of this version only as C++17.
tp_directory(fmt fmt)
tp_library(fmt SOURCES ${fmt}/src/format.cc INCLUDE ${fmt}/include DEFINES FMT_STATIC_THOUSANDS_SEPARATOR=44)
set_target_properties(tp_fmt PROPERTIES CXX_STANDARD 17)
target_compile_options(tp_fmt PRIVATE -fno-exceptions)

tp_directory(yaml yaml)
string(REGEX MATCH "^([0-9]+)\\.([0-9]+)\\.([0-9]+)" yaml_version ${yaml_version})
tp_library(yaml
  SOURCES ${yaml}/src/api.c ${yaml}/src/parser.c ${yaml}/src/reader.c ${yaml}/src/scanner.c INCLUDE ${yaml}/include
  DEFINES YAML_VERSION_MAJOR=${CMAKE_MATCH_1} YAML_VERSION_MINOR=${CMAKE_MATCH_2} YAML_VERSION_PATCH=${CMAKE_MATCH_3}
          YAML_VERSION_STRING="${yaml_version}")

include(${ES_THIRD_PARTY_CONFIG}/uv.cmake)
include(${ES_THIRD_PARTY_CONFIG}/mbedtls.cmake)
include(${ES_THIRD_PARTY_CONFIG}/archive.cmake) # and zlib, zstd

# To generate the C code of llhttp requires npm. nghttp2 has a copy of that code, of the version that Debian has compiled.
if(ES_CLIENT)
  tp_directory(llhttp llhttp-source)
  file(GLOB llhttp_sources ${llhttp}/llhttp/src/*.c)
  tp_library(llhttp SOURCES ${llhttp_sources} INCLUDE ${llhttp}/llhttp/include)
  return()
endif()
tp_directory(llhttp llhttp-${debian_architecture})
file(GLOB llhttp_archive ${llhttp}/usr/lib/*/libllhttp.a)
tp_library(llhttp INCLUDE ${llhttp}/usr/include LIBS ${llhttp_archive})

# Only for the assembler code of SHA-256, ChaCha20 and Poly1305, which Debian has generated and compiled.
tp_directory(openssl openssl-${debian_architecture})
file(GLOB openssl_archive ${openssl}/usr/lib/*/libcrypto.a)
file(GLOB openssl_include ${openssl}/usr/include ${openssl}/usr/include/*-linux-*)
tp_library(openssl INCLUDE ${openssl_include} LIBS ${openssl_archive})

include(${ES_THIRD_PARTY_CONFIG}/curl.cmake)
include(${ES_THIRD_PARTY_CONFIG}/sqlite.cmake)
if(ES_PRODUCT)
  include(${ES_THIRD_PARTY_CONFIG}/crun.cmake)
endif()

# These libraries protect shared data with pthread locks, which the thread sanitizer sees. Checking
# their internals would take most of the time of the store and TLS tests. libuv is checked, because
# it synchronises with atomics.
if(ES_SANITIZE MATCHES thread)
  foreach(name sqlite mbedtls)
    target_compile_options(tp_${name} PRIVATE -fno-sanitize=thread)
  endforeach()
endif()

# A Debug build optimises only the loops through which each byte of an image passes, and the arithmetic of handshakes.
foreach(name mbedtls zlib zstd zstd_compress)
  get_target_property(sources tp_${name} SOURCES)
  list(FILTER sources INCLUDE REGEX "/(bignum|bignum_core|ecp_curves|gcm|inffast|crc32|xxhash|hist|huf_.*|zstd_(fast|.*_block|.*_sequences))\\.c$")
  set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:Debug>:-O1>)
endforeach()
