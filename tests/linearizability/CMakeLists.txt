# The linearizability checker: a library for the simulator, and a program for real clusters.
es_layer(linearizability OPTIMIZED)
es_module(linearizability EXCEPT main.cpp)
es_program(linearizability tests es_linearizability)
