# es_embed_file(TARGET SYMBOL FILE): embeds the bytes of FILE in TARGET, between the symbols
# es_embedded_<SYMBOL>_begin and es_embedded_<SYMBOL>_end. Declare them as
#   extern "C" const unsigned char es_embedded_shim_begin[], es_embedded_shim_end[];
# TARGET must be defined in the same directory. It is built again when FILE changes.
function(es_embed_file target symbol file)
  set(assembler ${CMAKE_CURRENT_BINARY_DIR}/embed_${symbol}.S)
  # '%' opens a section's type on every processor; '@' is a comment on ARM.
  file(CONFIGURE OUTPUT ${assembler} @ONLY CONTENT [[
#ifdef __APPLE__
#define NAME(part) _es_embedded_@symbol@_##part
  .const
#else
#define NAME(part) es_embedded_@symbol@_##part
  .section .note.GNU-stack,"",%progbits
  .section .rodata.es_embedded_@symbol@,"a",%progbits
#endif
  .global NAME(begin)
  .global NAME(end)
  .balign 16
NAME(begin):
  .incbin "@file@"
NAME(end):
  .byte 0
]])
  set_source_files_properties(${assembler} PROPERTIES OBJECT_DEPENDS ${file})
  target_sources(${target} PRIVATE ${assembler})
endfunction()

# es_embed_program(TARGET SYMBOL PROGRAM): embeds an executable from es_program, as es_embed_file does.
function(es_embed_program target symbol program)
  get_target_property(directory ${program} RUNTIME_OUTPUT_DIRECTORY) # $<TARGET_FILE:> is not known yet
  es_embed_file(${target} ${symbol} ${directory}/${program})
  add_dependencies(${target} ${program})
endfunction()
