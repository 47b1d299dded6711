#include "platform/linux/store/root.h"

#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/base/hash.h"
#include "core/wire/codec.h"

namespace es::store {

namespace {

constexpr std::string_view kRootAssociatedData = "root";
constexpr std::string_view kMark = "edgemark";

}  // namespace

std::string_view tag_of(std::string_view sealed) {
  ES_ASSERT(sealed.size() >= crypto::kTagSize);
  return sealed.substr(sealed.size() - crypto::kTagSize);
}

void TagSum::add(std::string_view tag) {
  ES_ASSERT(tag.size() == crypto::kTagSize);
  const uint64_t low = read_big_endian(tag.substr(8, 8));
  low_ += low;
  high_ += read_big_endian(tag.substr(0, 8)) + (low_ < low ? 1 : 0);
}

void TagSum::subtract(std::string_view tag) {
  ES_ASSERT(tag.size() == crypto::kTagSize);
  const uint64_t low = read_big_endian(tag.substr(8, 8));
  high_ -= read_big_endian(tag.substr(0, 8)) + (low_ < low ? 1 : 0);
  low_ -= low;
}

std::string mark(uint64_t transaction) {
  wire::Writer out;
  out.raw(kMark);
  out.big_endian(transaction);
  Hash64 check;  // makes an incomplete mark invalid
  check.add(out.bytes());
  out.big_endian(check.value());
  return std::move(out).take();
}

std::string seal_root(const crypto::Aead& aead, Root root) {
  root.format = kFormatVersion;
  return aead.seal(wire::encode(root), kRootAssociatedData);
}

Result<Root> open_root(const crypto::Aead& aead, std::string_view sealed) {
  ES_TRY(const std::string plain, aead.open(sealed, kRootAssociatedData));
  ES_TRY(Root root, wire::decode<Root>(plain));
  if (root.format > kFormatVersion)
    return unsupported("the store was written by a newer edgeswarm; update this one");
  return root;
}

}  // namespace es::store
