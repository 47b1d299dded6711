#pragma once
// Keeps a table of a document equal to one of the product.

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

#include "doctest/doctest.h"

namespace es {

// The table in `page` is found by its first line. With ES_REWRITE=1, it is replaced.
inline void check_generated_table(const std::string& page, const std::string& table) {
  std::stringstream stored;
  stored << std::ifstream(page).rdbuf();
  std::string text = stored.str();
  const size_t start = text.find(table.substr(0, table.find('\n')));
  REQUIRE(start != text.npos);
  text.replace(start, (text + "\n").find("\n\n", start) + 1 - start, table);
  if (std::getenv("ES_REWRITE") != nullptr)
    std::ofstream(page) << text;
  else
    CHECK_MESSAGE((text == stored.str()), page, " differs; ES_REWRITE=1 updates it");
}

}  // namespace es
