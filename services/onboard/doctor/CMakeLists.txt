es_module(board_doctor DEPS identity model json version config schema status console engine doctor cli linux board)
