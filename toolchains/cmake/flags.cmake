# Compiler flags for every file of every target, including third parties.

option(ES_PRODUCT "the static binary that is shipped" OFF)
option(ES_CLIENT "only the command line, for laptops (toolchains/client.cmake)" OFF)
option(ES_TESTS "build tests/" ON)
option(ES_LINT_ONLY "run clang-tidy, and generate no code" OFF)
option(ES_WHOLE_SUITE "also register the tests that need ./dev, root or other builds (tests/suite)" OFF)
option(ES_WARNINGS_AS_ERRORS "fail on a warning of clang or GCC 16" OFF)
option(ES_PRECOMPILED_HEADER "use a precompiled header (precompiled_header.cmake)" OFF)
option(ES_COVERAGE "count executed lines" OFF)
option(ES_SAMPLE_OBJECTS "add a kind of object of the next feature level, for tests (core/state/sample.h)" OFF)
set(ES_FILES_PER_UNIT 56 CACHE STRING "the most files that are compiled as one; fewer need less memory, and more time")
set(ES_SANITIZE "" CACHE STRING "sanitizers, as -fsanitize= takes them; empty for none")

# All libraries use the same width of time and file offset, also on 32-bit ARM.
add_compile_definitions(_FILE_OFFSET_BITS=64 _TIME_BITS=64)

# Keeps paths of this machine out of the binary and __FILE__.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
if(ES_PRODUCT)
  file(REAL_PATH ${CMAKE_SYSROOT} gcc)
  add_compile_options(-ffile-prefix-map=${gcc}/=gcc/ -ffile-prefix-map=${CMAKE_SYSROOT}/=gcc/)
endif()

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND ES_PINNED_LIBRARIES)
  if(ES_PRECOMPILED_HEADER)
    # A precompiled header contains absolute paths, so checkouts must not share it.
    set(launcher env CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime CCACHE_DEPEND=1 ${CCACHE_PROGRAM})
  else()
    # Checkouts have different directories but compile the same code, so they share the cache. CCACHE_DEPEND would prevent that: a
    # file that includes several of ours contains their absolute paths.
    set(launcher env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE_PROGRAM})
  endif()
  if(ES_CLIENT) # each build directory has its own script that runs zig, and zig's cache is not shared between checkouts
    list(INSERT launcher 1 CCACHE_COMPILERTYPE=clang "CCACHE_COMPILERCHECK=%compiler% --version")
  elseif(ES_PRODUCT) # The time of GCC's file says only when setup has unpacked it, so a container or a new cache would compile all again.
    list(INSERT launcher 1 "CCACHE_COMPILERCHECK=%compiler% --version")
  endif()
  set(CMAKE_C_COMPILER_LAUNCHER ${launcher})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher})
endif()

# clang uses the standard library of the products (toolchains/dev/compilers.bash). Its shared library would not load on this machine.
if(ES_PINNED_LIBRARIES AND CMAKE_CXX_COMPILER_ID STREQUAL Clang AND NOT ES_CLIENT)
  file(REAL_PATH ${CMAKE_SOURCE_DIR}/build/third_party/gcc/lib/gcc/${CMAKE_HOST_SYSTEM_PROCESSOR}-linux-gnu/16 gcc)
  add_compile_options(--gcc-install-dir=${gcc})
  add_link_options(--gcc-install-dir=${gcc} -static-libstdc++ -static-libgcc -Wno-unused-command-line-argument)
  add_library(es_newer_libc STATIC ${CMAKE_SOURCE_DIR}/toolchains/third_party/newer_libc.cpp)
  link_libraries($<LINK_LIBRARY:WHOLE_ARCHIVE,es_newer_libc>)
endif()

if(ES_PRODUCT)
  # No code uses RTTI, which would take 160 kB. For exceptions, see es_omit_unwind_tables().
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fno-rtti>)
  add_compile_options(-Os -g1 -ffunction-sections -fdata-sections -fstack-protector-strong)
  add_compile_definitions(NDEBUG _FORTIFY_SOURCE=2) # ES_ASSERT ignores NDEBUG; third parties use it
  add_compile_options(-fomit-frame-pointer) # Only on aarch64 is this not the default.
  add_link_options(-Wl,--gc-sections,--build-id)
  if(CMAKE_SIZEOF_VOID_P EQUAL 8)
    add_compile_options(-fPIE)
    add_link_options($<IF:$<BOOL:$<TARGET_PROPERTY:ES_NO_PIE>>,-static,-static-pie>)
  else() # glibc has no static PIE for 32-bit ARM
    add_compile_options(-fno-pie)
    add_link_options(-static -no-pie)
  endif()
elseif(ES_CLIENT)
  add_compile_options(-Os -g0 -ffunction-sections -fdata-sections -fno-sanitize=undefined -fstack-protector-strong)
  add_compile_definitions(ES_CLIENT NDEBUG)
  add_link_options(-Os -s $<IF:$<PLATFORM_ID:Darwin>,-Wl$<COMMA>-dead_strip,-Wl$<COMMA>--gc-sections>)
elseif(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CXX_FLAGS MATCHES "(^| )-O")
  add_compile_options(-Os) # CMake's default would be too slow for a board
endif()

# es_omit_unwind_tables(): makes the targets that follow in and below this directory smaller in the 64-bit products. Only the API
# catches exceptions, those of nlohmann/json. The API is linked first, so its copies of shared templates stay
# (docs/internals/design/code.md#speed-and-size).
function(es_omit_unwind_tables)
  if(ES_PRODUCT AND CMAKE_SIZEOF_VOID_P EQUAL 8)
    add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:-fno-exceptions;-fno-asynchronous-unwind-tables;-fno-unwind-tables>")
  endif()
endfunction()

find_program(ES_LLD ld.lld-22)

# lld makes our 64-bit programs smaller: it packs the relocations of a PIE, and keeps one copy of identical functions
# (docs/internals/design/code.md#speed-and-size). So two functions may have the same address.
if(ES_PRODUCT AND CMAKE_SIZEOF_VOID_P EQUAL 8)
  if(NOT ES_LLD)
    message(FATAL_ERROR "ld.lld-22 is not installed; run ./dev setup")
  endif()
  # GCC takes no path for the linker, but searches the directories of -B.
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/lld)
  file(CREATE_LINK ${ES_LLD} ${CMAKE_BINARY_DIR}/lld/ld.lld SYMBOLIC)
  set(ES_OWN_LINK_FLAGS -B${CMAKE_BINARY_DIR}/lld -fuse-ld=lld -Wl,--pack-dyn-relocs=relr,--icf=all,-O2)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
    # RELRO must end on a page border, also with the 16 KiB of a Raspberry Pi 5.
    list(APPEND ES_OWN_LINK_FLAGS -Wl,-z,common-page-size=16384)
  else()
    list(APPEND ES_OWN_LINK_FLAGS -Wl,-z,separate-code) # as GNU ld does: no data in executable pages
  endif()
endif()

# es_split_debug_symbols(TARGET): strips a program of a product, and keeps its symbols in <program>.debug, where gdb and
# addr2line find them.
function(es_split_debug_symbols target)
  set(program $<TARGET_FILE:${target}>)
  add_custom_command(TARGET ${target} POST_BUILD VERBATIM
    COMMAND ${CMAKE_OBJCOPY} --only-keep-debug ${program} ${program}.debug
    COMMAND ${CMAKE_OBJCOPY} --strip-all --add-gnu-debuglink=${program}.debug ${program})
endfunction()

if(CMAKE_SYSTEM_PROCESSOR STREQUAL arm)
  add_compile_options(-Wno-psabi)
  # GNU ld's stub for the Cortex-A8 erratum turns a tail call of memcpy into a call of its IFUNC resolver. In a static binary, the
  # copy then silently never happens (toolchains/README.md, "Traps").
  add_link_options(-Wl,--no-fix-cortex-a8)
  # The 64-bit kernel of a Raspberry Pi 5 has pages of 16 KiB, and cannot load segments that are aligned to ld's 4 KiB.
  add_link_options(-Wl,-z,max-page-size=16384,-z,common-page-size=16384)
endif()

if(ES_SANITIZE)
  add_compile_options(-fsanitize=${ES_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${ES_SANITIZE})
  if(ES_SANITIZE MATCHES fuzzer)
    add_compile_options(-gline-tables-only) # a third of the time to compile
    # libFuzzer reads the counters of all linked functions after each input.
    add_compile_options(-ffunction-sections -fdata-sections)
    add_link_options(-Wl,--gc-sections,-z,start-stop-gc)
  else()
    # The sanitizers' tables need 90 MB of relocations, with which the program would not fit into a bundle.
    add_link_options(-Wl,-z,pack-relative-relocs)
  endif()
  if(ES_SANITIZE MATCHES undefined)
    add_compile_options(-fno-sanitize-recover=all)
  endif()
endif()

if(ES_SAMPLE_OBJECTS)
  if(ES_PRODUCT)
    message(FATAL_ERROR "a product has no sample objects")
  endif()
  add_compile_definitions(ES_SAMPLE_OBJECTS)
endif()

if(ES_COVERAGE)
  add_compile_options(--coverage -fprofile-update=atomic)
  add_link_options(--coverage)
endif()

# ccache calls the compiler with paths relative to the build directory. This option makes __FILE__ start at the root of the repository.
file(RELATIVE_PATH root ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
set(ES_OWN_FLAGS -ffile-prefix-map=${root}=)
if(ES_PRODUCT AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # With -Os, each copy of a string would be a `rep movsb`, which is several times slower than the C library.
  list(APPEND ES_OWN_FLAGS -mstringop-strategy=libcall)
endif()

# Warnings for our own code; third parties are compiled with -w. Each release of GCC has new warnings, and false ones. They must not
# stop the first build on a newer system.
list(APPEND ES_OWN_FLAGS -Wall -Wextra -Wpedantic -Wshadow)
if(ES_WARNINGS_AS_ERRORS AND NOT (CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 17))
  list(APPEND ES_OWN_FLAGS -Werror)
endif()

# libstdc++ asks to unroll some loops, and clang warns in our code if it cannot.
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  list(APPEND ES_OWN_FLAGS -Wno-pass-failed)
endif()

# Sanitizer builds are for running: other builds show warnings, and GCC also warns about the checks
# that sanitizers add.
if(ES_SANITIZE AND NOT ES_SANITIZE MATCHES fuzzer)
  list(APPEND ES_OWN_FLAGS -w)
endif()

# ES_LINT_ONLY replaces CMake's rules: clang-tidy checks each C++ file, and every output is an empty file.
# clang-tidy reports clang's own warnings, too. It does not write dependencies, so the preprocessor does.
if(ES_LINT_ONLY)
  set(CMAKE_CXX_COMPILE_OBJECT
      "<CMAKE_CXX_COMPILER> <DEFINES> <INCLUDES> <FLAGS> -E <SOURCE> -o /dev/null"
      "clang-tidy-22 --quiet <SOURCE> -- <DEFINES> <INCLUDES> <FLAGS>"
      "${CMAKE_COMMAND} -E touch <OBJECT>")
  foreach(rule CMAKE_C_COMPILE_OBJECT CMAKE_ASM_COMPILE_OBJECT)
    set(${rule} "${CMAKE_COMMAND} -E touch <OBJECT>")
  endforeach()
  foreach(language C CXX)
    set(CMAKE_${language}_ARCHIVE_CREATE "${CMAKE_COMMAND} -E touch <TARGET>")
    set(CMAKE_${language}_ARCHIVE_APPEND "${CMAKE_COMMAND} -E touch <TARGET>")
    set(CMAKE_${language}_ARCHIVE_FINISH "${CMAKE_COMMAND} -E touch <TARGET>")
    set(CMAKE_${language}_LINK_EXECUTABLE "${CMAKE_COMMAND} -E touch <TARGET>")
  endforeach()
endif()
