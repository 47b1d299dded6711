#include "services/cli/format/floating_text.h"

namespace es::cli {

std::string floating_text(const Json& floating) {
  std::string text = text_at(floating, "/Addr");
  const std::string name = text_at(floating, "/Holder");
  const std::string ip = text_at(floating, "/HolderAddr");
  const std::string error = text_at(floating, "/Error");
  if (!ip.empty()) text += ", held by " + (name.empty() ? ip : name + " (" + ip + ")");
  if (!error.empty()) return text + ": " + error;
  if (!flag_at(floating, "/OnLAN"))
    text += ": the holder is unknown, because this node has no link to that network";
  return text;
}

}  // namespace es::cli
