es_module(board_updater DEPS updater orchestrator backup cli json registry config images schema bundle upgrade console engine progress stack bundles fleet linux board)
