#pragma once
// The terminal of a container. The OCI runtime creates it inside the container, connects to a
// socket of the daemon, and passes the outer end through it (runc's "console socket"). The shim
// keeps that end open while the container runs, and reads the output from it.

namespace es::shim {

// Receives the descriptor that the OCI runtime sent before it ended; -1 if there is none.
int receive_terminal(int socket);

}  // namespace es::shim
