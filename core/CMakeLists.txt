# The firmware: pure, deterministic, standard library only.

# Nothing in it throws or catches: failures are Result, bugs assert. The landing pads and the unwind tables that it never needs are a tenth of
# its code. What a library throws into it (no memory, an index out of range) ends the daemon, as a bug does.
if(ES_PRODUCT)
  add_compile_options(${ES_NO_EXCEPTIONS})
endif()

es_layer(core)
add_subdirectory(base)
add_subdirectory(model)
add_subdirectory(wire)
add_subdirectory(raft)
add_subdirectory(gossip)
add_subdirectory(state)
add_subdirectory(scheduler)
add_subdirectory(allocator)
add_subdirectory(orchestrator)
add_subdirectory(identity)
add_subdirectory(dns)
add_subdirectory(dispatcher)
add_subdirectory(agent)
add_subdirectory(ports)
add_subdirectory(node)
add_subdirectory(driver)
