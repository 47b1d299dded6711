#include "platform/linux/layers/tar_split.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/wire/image_exchange.h"

namespace es::layers {

namespace {

constexpr uint64_t kFileStep = 0x8000;  // the highest bit of the text's size
constexpr size_t kStepHeaderBytes = 2 + 6;
// Bounds what a hostile layer can write outside its files. Leaves about two tar headers for each of
// LayerLimits::max_entries.
constexpr uint64_t kMaxTarSplitBytes = 512 << 20;
// This many zeros end the text of a step. Must exceed the 8 bytes that a new step costs.
constexpr char kZeroRun[12] = {};

void append_encoded_step(uint64_t flags, std::string_view text, uint64_t size, std::string& to) {
  append_big_endian(flags | text.size(), 2, to);
  append_big_endian(size, 6, to);
  to += text;
}

}  // namespace

void append_step(const TarSteps::Step& step, std::string& to) {
  append_encoded_step(step.is_file ? kFileStep : 0, step.text, step.size, to);
}

Result<size_t> parse_step(std::string_view bytes, TarSteps::Step& step) {
  const uint64_t first = read_big_endian(bytes.substr(0, 2));
  const auto text_bytes = static_cast<size_t>(first % kFileStep);
  if (bytes.size() < kStepHeaderBytes + text_bytes) return corrupt("a step of a layer is damaged");
  step.is_file = first >= kFileStep;
  step.size = read_big_endian(bytes.substr(2, 6));
  step.text = bytes.substr(kStepHeaderBytes, text_bytes);
  return kStepHeaderBytes + text_bytes;
}

Result<std::string_view> TarSplitWriter::next() {
  describe_until(bytes());
  chunk_offset_ += std::exchange(chunk_, {}).size();
  if (step_bytes_ > kMaxTarSplitBytes)
    return over_limit("the layer has more than 512 MiB outside its regular files");
  // Zeros between the entries cost no steps.
  if (chunk_offset_ > max_bytes_)
    return over_limit("the archive of the layer has more than " + std::to_string(max_bytes_ >> 20) +
                      " MiB");
  ES_CHECK(write_records());
  ES_TRY(chunk_, tar_->next());
  if (chunk_.empty()) {
    end_record();
    ES_CHECK(write_records());
  }
  return chunk_;
}

Status TarSplitWriter::write_records() {
  for (const std::string& record : std::exchange(records_, {}))
    ES_CHECK(recipe_->add_record(record));
  return {};
}

void TarSplitWriter::add_file(uint32_t first_extent, uint64_t offset, uint64_t size) {
  if (offset < described_ || offset > bytes()) return;
  describe_until(offset);
  std::string text;
  append_big_endian(first_extent, 4, text);
  add_step(kFileStep, text, size);
}

void TarSplitWriter::describe_until(uint64_t offset) {
  while (described_ < offset) {
    const std::string_view rest =
        chunk_.substr(described_ - chunk_offset_, std::min(offset - described_, kFileStep - 1));
    const std::string_view text = rest.substr(0, rest.find({kZeroRun, sizeof kZeroRun}));
    add_step(0, text, std::min(rest.find_first_not_of('\0', text.size()), rest.size()));
  }
}

// A record ends with each segment, so that other nodes can get that one.
void TarSplitWriter::add_step(uint64_t flags, std::string_view text, uint64_t size) {
  if (steps_.size() + kStepHeaderBytes + text.size() > kMaxRecordBytes) end_record();
  append_encoded_step(flags, text, size, steps_);
  step_bytes_ += kStepHeaderBytes + text.size();
  const uint64_t segment = described_ / kSegmentBytes;
  described_ += size;
  if (described_ / kSegmentBytes != segment) end_record();
}

void TarSplitWriter::end_record() {
  if (!steps_.empty()) records_.push_back(std::exchange(steps_, {}));
}

Result<bool> TarSplitReader::next(Step& step) {
  if (record_position_ != position_.record) {
    uint64_t end = position_.record;
    ES_TRY(record_, recipe_.read_record(end));
    record_position_ = position_.record;
    record_end_ = end;
  }
  if (record_.empty()) return false;
  ES_TRY(const size_t bytes, parse_step(std::string_view(record_).substr(position_.offset), step));
  position_.offset += bytes;
  if (position_.offset == record_.size()) position_ = {record_end_};
  return true;
}

Status TarSteps::read(const Step& step, uint64_t offset, char* to, size_t size) {
  if (step.is_file) return read_file(step, offset, to, size);
  if (offset < step.text.size()) step.text.copy(to, size, static_cast<size_t>(offset));
  return {};
}

Status TarSplitReader::read_file(const Step& step, uint64_t offset, char* to, size_t size) {
  const auto first_extent = static_cast<uint32_t>(read_big_endian(step.text));
  for (size_t done = 0; done < size;) {
    const auto number = static_cast<uint32_t>((offset + done) / kPackBlockBytes);
    ES_TRY(const Extent extent, recipe_.extent(first_extent + number));
    ES_TRY(const std::string_view bytes, packs_.read(extent, extent_bytes(step.size, number)));
    done +=
        bytes.copy(to + done, size - done, static_cast<size_t>((offset + done) % kPackBlockBytes));
  }
  return {};
}

void TarSplitReader::release_buffers() {
  packs_.release_buffers();
  std::string().swap(record_);
  record_position_ = UINT64_MAX;
}

Result<std::string_view> LayerArchive::next() {
  chunk_.assign(wire::kBlobChunkBytes, '\0');
  size_t filled = 0;
  while (filled < chunk_.size()) {
    if (done_bytes_ == step_.size) {
      ES_TRY(const bool has_step, steps_->next(step_));
      if (!has_step) break;
      done_bytes_ = 0;
    }
    const auto size =
        static_cast<size_t>(std::min<uint64_t>(chunk_.size() - filled, step_.size - done_bytes_));
    ES_CHECK(steps_->read(step_, done_bytes_, chunk_.data() + filled, size));
    done_bytes_ += size;
    filled += size;
  }
  return std::string_view(chunk_.data(), filled);
}

}  // namespace es::layers
