#pragma once
// join_lines: the command that adds a node, ready to paste.

#include <string>

namespace es::cli {

inline std::string join_lines(const std::string& role, const std::string& token) {
  return "To add a " + role + ", run this command on the other board:\n\n    edgeswarm join " +
         token + "\n";
}

}  // namespace es::cli
