# The tests spend their time in the code under test. Optimising them, too, would double the time to compile them.
add_compile_options(-O0 -U_FORTIFY_SOURCE)

# Compile doctest's main only once.
add_library(es_doctest_main OBJECT main.cpp)
target_include_directories(es_doctest_main PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(es_doctest_main PUBLIC tp_doctest)
# With clang, doctest includes <ciso646>, which has a #warning, and its __COUNTER__ counts as our own.
target_compile_options(es_doctest_main PUBLIC "$<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions;-Wno-cpp>")
# An exception in an assertion then ends its test case, which saves a `try` for each assertion.
target_compile_definitions(es_doctest_main PUBLIC DOCTEST_CONFIG_SUPER_FAST_ASSERTS)

# One directory for each module: raft/ tests core/raft, linux_store/ tests platform/linux/store.
file(GLOB directories CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(directory ${directories})
  get_filename_component(directory ${directory} DIRECTORY)
  add_subdirectory(${directory})
endforeach()
