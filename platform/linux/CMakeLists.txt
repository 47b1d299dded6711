# Code for every Linux. Each directory is a module, linux_<directory>; es_linux links all of them.
add_library(es_linux INTERFACE)
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(module ${modules})
  get_filename_component(directory ${module} DIRECTORY)
  add_subdirectory(${directory})
  target_link_libraries(es_linux INTERFACE es_linux_${directory})
endforeach()
