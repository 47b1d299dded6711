#pragma once
// Takes texts apart. Results point into the argument.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace es {

// Without ASCII white space at both ends.
std::string_view trimmed(std::string_view text);

// The parts between the separators, without empty ones.
std::vector<std::string_view> parts_of(std::string_view text, char separator);

// The texts before and after the first separator. Without one, the second is empty.
std::pair<std::string_view, std::string_view> cut_at(std::string_view text, char separator);

std::string joined_with(const std::vector<std::string>& texts, std::string_view separator);

}  // namespace es
