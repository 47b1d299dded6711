# The judge of histories: a library for the simulator, and a program for histories of real clusters.
es_module(judge EXCEPT main.cpp)
es_program(judge tests es_judge)
