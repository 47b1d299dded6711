#pragma once
// Turns a request into a plain byte stream. Docker calls this hijacking.

#include <string>

#include "services/client/engine/engine_client.h"

namespace es::client {

// Sends a POST request with "Upgrade: tcp" on a new connection of `engine`, and returns that
// connection after status 101. `body` is JSON, or empty. Errors: those of EngineClient::request().
Result<os::FileHandle> upgrade(const EngineClient& engine, const std::string& target,
                               const std::string& body);

}  // namespace es::client
