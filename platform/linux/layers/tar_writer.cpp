#include "platform/linux/layers/tar_writer.h"

#include <algorithm>
#include <numeric>

#include "core/base/big_endian.h"

namespace es::layers {

namespace {

constexpr size_t kHeaderBytes = 512;
constexpr size_t kHeaderNameBytes = 100;

std::string padding_after(uint64_t size) { return std::string(-size % kHeaderBytes, '\0'); }

// Octal, or binary if that does not fit.
std::string tar_number(uint64_t number, size_t size) {
  std::string text(size, '\0');
  if (number >> 3 * (size - 1) == 0) {
    for (size_t i = size - 1; i-- > 0; number /= 8) text[i] = static_cast<char>('0' + number % 8);
    return text;
  }
  text.resize(size - 7);
  text[0] = '\x80';
  append_big_endian(number, 7, text);
  return text;
}

std::string header_block(const TarEntry& entry, char type, bool is_posix = false) {
  std::string block = entry.path;
  block.resize(kHeaderNameBytes);
  for (const uint32_t number : {entry.mode, entry.uid, entry.gid}) block += tar_number(number, 8);
  block += tar_number(entry.size, 12);
  block += tar_number(static_cast<uint64_t>(std::max<int64_t>(entry.modified.tv_sec, 0)), 12);
  const size_t checksum_at = block.size();
  block.append(8, ' ').append(1, type).append(entry.target).resize(257);
  block.append(is_posix ? std::string_view("ustar\00000", 8) : "ustar  ").resize(329);
  if (type == '3' || type == '4')
    block += tar_number(entry.device_major, 8) + tar_number(entry.device_minor, 8);
  block.resize(kHeaderBytes);
  const uint64_t sum = std::accumulate(block.begin(), block.end(), uint64_t{0},
                                       [](uint64_t all, unsigned char byte) { return all + byte; });
  return block.replace(checksum_at, 7, tar_number(sum, 7));
}

// An entry of its own holds a name that does not fit into the header.
std::string long_name(const std::string& name, char type) {
  if (name.size() < kHeaderNameBytes) return {};
  TarEntry entry;
  entry.path = "././@LongLink";
  entry.size = name.size() + 1;
  return header_block(entry, type) + name + '\0' + padding_after(entry.size);
}

// Each record begins with its own length, in decimal.
std::string extended_header(const std::map<std::string, std::string>& pax) {
  std::string records;
  for (const auto& [key, value] : pax) {
    const std::string rest = " " + key + "=" + value + "\n";
    const size_t digits = std::to_string(rest.size() + std::to_string(rest.size()).size()).size();
    records += std::to_string(rest.size() + digits) + rest;
  }
  if (records.empty()) return {};
  TarEntry entry;
  entry.path = "././@PaxHeader";
  entry.size = records.size();
  return header_block(entry, 'x', true) + records + padding_after(entry.size);
}

std::string header_of(const TarEntry& entry, const std::map<std::string, std::string>& pax) {
  constexpr std::string_view kTypes = "0521634";  // in the order of TarEntry::Kind
  ES_ASSERT(entry.kind < TarEntry::Kind::kOther);
  return long_name(entry.path, 'L') + long_name(entry.target, 'K') + extended_header(pax) +
         header_block(entry, kTypes[static_cast<size_t>(entry.kind)], !pax.empty());
}

}  // namespace

Result<std::string_view> TarWriter::next() {
  if (has_ended_) return std::string_view();
  if (member_ && member_->content) {
    ES_TRY(const std::string_view chunk, member_->content->next());
    content_bytes_ += chunk.size();
    if (!chunk.empty()) return chunk;
    if (content_bytes_ != member_->entry.size)
      return corrupt(member_->entry.path + " changed while it was read");
  }
  between_ = padding_after(std::exchange(content_bytes_, 0));
  ES_TRY(member_, next_member());
  has_ended_ = !member_;
  between_ +=
      member_ ? header_of(member_->entry, member_->pax) : std::string(2 * kHeaderBytes, '\0');
  return std::string_view(between_);
}

TarWriter::Member TarWriter::text_member(std::string path, std::string text) {
  TarEntry entry;
  entry.kind = TarEntry::Kind::kFile;
  entry.path = std::move(path);
  entry.mode = 0644;
  entry.size = text.size();
  return {std::move(entry), std::make_unique<StringSource>(std::move(text))};
}

}  // namespace es::layers
