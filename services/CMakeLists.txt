# The parts that users and other programs use: API, command line, daemon, shim.
add_subdirectory(json) # outside the layer: its tests use the model without the shapes of the API
es_layer(services)
add_subdirectory(http)
add_subdirectory(images)
add_subdirectory(logs)
add_subdirectory(api)
add_subdirectory(container_api)
add_subdirectory(registry)
add_subdirectory(distribution)
add_subdirectory(cli)
add_subdirectory(shim)
add_subdirectory(daemon)
