es_module(board_backup DEPS model node state json config console engine backup linux)
