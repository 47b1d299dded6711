# The files of the page, compressed: they take a third of the space in the binary.
find_program(ES_ZSTD zstd REQUIRED)
add_library(es_embedded_dashboard STATIC)
function(embed_compressed symbol file)
  set(compressed ${CMAKE_CURRENT_BINARY_DIR}/${symbol}.zst)
  add_custom_command(OUTPUT ${compressed} DEPENDS ${file} COMMAND ${ES_ZSTD} -q -f -19 ${file} -o ${compressed} VERBATIM)
  es_embed_file(es_embedded_dashboard ${symbol} ${compressed})
endfunction()

embed_compressed(dygraphs ${ES_DYGRAPHS})
embed_compressed(html ${CMAKE_CURRENT_SOURCE_DIR}/index.html)
embed_compressed(css ${CMAKE_CURRENT_SOURCE_DIR}/dashboard.css)
embed_compressed(script ${CMAKE_CURRENT_SOURCE_DIR}/dashboard.js)
