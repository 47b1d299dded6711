#pragma once
// The join tokens that this laptop has seen replaced, so that `site spare` puts none of them on a card. It
// keeps only digests, in ~/.config/edgeswarm/retired-tokens.

#include <string_view>

namespace es::client {

// `secret` is that of a token. Without the directory, as on a board, or after a fault, nothing is noted.
void note_retired_token(std::string_view secret);
bool is_retired_token(std::string_view secret);

}  // namespace es::client
