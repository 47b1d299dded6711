# The tests run the commands against the API, with the fake cluster of the API tests.
es_unit_test(cli LIBS es_onboard es_api SOURCES ${CMAKE_SOURCE_DIR}/tests/unit/api/fake_cluster.cpp
             ${CMAKE_SOURCE_DIR}/tests/unit/api/fake_backends.cpp)
