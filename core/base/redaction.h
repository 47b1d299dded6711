#pragma once
// Marks what a user's program has printed inside a message, so that it can be redacted later. The
// marks stay with the text when other messages quote it, and when the cluster stores it.

#include <string>
#include <string_view>

namespace es {

// Returns `text` between « and ». Such marks within it become plain quotation marks.
std::string redactable(std::string_view text);

// Replaces each part that redactable() has marked with «redacted». If the message was cut within a
// part, all of its rest is replaced. A message must never be cut at its start.
std::string redacted(std::string_view message);

// Shortens each URL to its scheme and host, because its user, path and query may each be a password.
std::string without_url_secrets(std::string_view text);

}  // namespace es
