es_module(doctor DEPS identity model json version config schema status console engine linux board)
