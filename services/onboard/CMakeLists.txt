# The part of the command line that works on the board itself. The program for laptops lacks it.
add_subdirectory(adoption)
add_subdirectory(backup)
add_subdirectory(doctor)
add_subdirectory(updater)
add_subdirectory(commands)
