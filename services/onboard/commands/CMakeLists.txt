es_module(onboard DEPS membership config cli adoption board_backup board_doctor board_updater linux board)
