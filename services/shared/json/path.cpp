#include "services/shared/json/path.h"

namespace es::json {

namespace {
// Keeps error messages short, as the client chooses the names.
constexpr size_t kMaxNameBytes = 64;
}  // namespace

std::string Path::to_string() const {
  if (parent_ == nullptr) return {};
  std::string text = parent_->to_string();
  if (index_ != kNotAnElement) return text + "[" + std::to_string(index_) + "]";
  if (!text.empty()) text += ".";
  text += name_.substr(0, kMaxNameBytes);
  if (name_.size() > kMaxNameBytes) text += "...";
  return text;
}

Status Path::unknown() const {
  if (is_lenient_) return {};
  if (unknown_ == nullptr) return invalid("unknown field \"" + to_string() + "\"");
  if (unknown_->size() < kMaxUnknownNames) unknown_->push_back(to_string());
  return {};
}

Error Path::error(Errc code, std::string_view what) const {
  const std::string where = to_string();
  return {code, where.empty() ? std::string(what) : where + ": " + std::string(what)};
}

}  // namespace es::json
