# These modules do not know the rest of the daemon.
set(modules log_format api container_api distribution cdi shim)
foreach(module ${modules})
  add_subdirectory(${module})
endforeach()

# All other files connect them to the core and the platform.
list(TRANSFORM modules APPEND /*.cpp)
es_module(daemon EXCEPT ${modules}
          DEPS alerting status driver membership node linux board json http images distribution container_api log_format api cdi config bundle upgrade version)
