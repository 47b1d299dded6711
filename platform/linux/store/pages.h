#pragma once
// Pages: what SQLite sees as its database file. The first page has the number 1.

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::store {

class Pages {
 public:
  virtual ~Pages() = default;

  virtual uint32_t page_bytes() const = 0;
  virtual uint32_t page_count() const = 0;
  // SQLite does not use this many bytes at the end of each page. They read as zeros.
  virtual uint32_t reserved_bytes() const = 0;
  // Pre: 1 <= number <= page_count(). Errors: kCorrupt, kIo.
  virtual Result<std::string> read(uint32_t number) = 0;

  // These two change only memory. A write beyond the end adds pages of zeros before it.
  virtual void write(uint32_t number, std::string_view page) = 0;
  virtual void truncate(uint32_t count) = 0;
};

}  // namespace es::store
