es_unit_test(images LIBS es_images tp_zstd_compress)
