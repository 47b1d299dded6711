// The chain of sources: decompression with its limits, and the pipe between two threads.

#include <doctest.h>

#include <thread>

#include "core/base/prng.h"
#include "platform/linux/layers/chunk_pipe.h"
#include "platform/linux/layers/decompressor.h"
#include "tests/unit/linux_layers/compress.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace es::layers {

namespace {

Result<std::string> decompress(const std::string& bytes, size_t chunk_bytes = 7001) {
  TextSource source(bytes, chunk_bytes);
  Decompressor decompressor(source);
  return read_all(decompressor, 1 << 30);
}

std::string noise(size_t length) {
  Prng prng(5);
  std::string bytes(length, '\0');
  for (char& byte : bytes) byte = static_cast<char>(prng.below(16));
  return bytes;
}

}  // namespace

TEST_CASE("gzip, zstd and plain bytes round-trip in chunks of any size") {
  for (const size_t length : {size_t{0}, size_t{1}, size_t{1000}, size_t{1'000'000}}) {
    const std::string plain = noise(length);
    for (const size_t chunk : {size_t{1}, size_t{13}, size_t{4096}, size_t{1} << 20}) {
      if (length / chunk > 100'000) continue;
      CAPTURE(length);
      CAPTURE(chunk);
      CHECK(decompress(plain, chunk).value_or("?") == plain);
      CHECK(decompress(gzip(plain), chunk).value_or("?") == plain);
      CHECK(decompress(zstd(plain), chunk).value_or("?") == plain);
      CHECK(decompress(gzip(plain) + gzip("more"), chunk).value_or("?") == plain + "more");
      CHECK(decompress(zstd(plain) + zstd("more"), chunk).value_or("?") == plain + "more");
    }
  }
}

TEST_CASE("damaged, cut off and unsupported compression is an error") {
  const std::string plain = noise(100'000);
  for (const std::string& packed : {gzip(plain), zstd(plain)}) {
    for (size_t part = 1; part < 50; ++part)
      CHECK_FALSE(decompress(packed.substr(0, packed.size() * part / 50)).ok());
    CHECK_FALSE(decompress(packed + "garbage").ok());
  }
  std::string flipped = gzip(plain);
  flipped[flipped.size() / 2] = static_cast<char>(flipped[flipped.size() / 2] ^ 4);
  CHECK_FALSE(decompress(flipped).ok());
  CHECK(decompress("BZh91AY&SY").error().message.find("bzip2") != std::string::npos);
  CHECK(decompress(std::string("\xfd"
                               "7zXZ\0",
                               6))
            .error()
            .message.find("xz") != std::string::npos);
}

TEST_CASE("a wrong CRC is an error, unless the caller checks a digest instead") {
  std::string member = gzip("text");
  member[member.size() - 8] = static_cast<char>(member[member.size() - 8] ^ 1);
  CHECK_FALSE(decompress(member).ok());
  TextSource source(member + member);
  Decompressor decompressor(source, Decompressor::Crc::kIgnored);
  CHECK(decompressor.is_compressed().value());
  CHECK(read_all(decompressor, 100).value_or("") == "texttext");
}

TEST_CASE("a zstd frame may have a window of 128 MiB, not more") {
  // A magic number, a frame header with the window size 2^exponent, and one raw block.
  const auto frame = [](int exponent) {
    return std::string("\x28\xb5\x2f\xfd\x00", 5) + static_cast<char>((exponent - 10) << 3) +
           std::string("\x09\x00\x00x", 4);
  };
  for (const int exponent : {10, 25, 27}) CHECK(decompress(frame(exponent)).value_or("") == "x");
  for (const int exponent : {28, 31}) CHECK_FALSE(decompress(frame(exponent)).ok());

  // All windows together may need as much memory as a small board can spare.
  TextSource source(frame(27));
  auto first = std::make_unique<Decompressor>(source);
  CHECK(first->next().ok());
  CHECK(decompress(frame(27)).error().message ==
        "the zstd windows of all current loads need more than 192 MiB");
  CHECK(decompress(frame(25)).ok());
  first.reset();
  CHECK(decompress(frame(27)).ok());
}

TEST_CASE("the pipe is bounded, keeps the order, and either end may give up") {
  ChunkPipe pipe([] {});
  std::string read;
  std::thread reader([&] {
    for (;;) {
      const auto chunk = pipe.next();
      if (!chunk.ok() || chunk->empty()) break;
      read += *chunk;
    }
  });
  std::string sent;
  for (int i = 0; i < 100; ++i) {
    const std::string chunk(40'000, static_cast<char>('a' + i % 26));
    sent += chunk;
    (void)pipe.push(chunk);
  }
  pipe.finish();
  reader.join();
  CHECK(read == sent);

  ChunkPipe full([] {});
  int taken = 0;
  while (full.push(std::string(100'000, 'x'))) ++taken;
  CHECK(taken == 10);
  int drained = 0;
  ChunkPipe notifying([&] { ++drained; });
  while (notifying.push(std::string(100'000, 'x'))) {
  }
  while (drained == 0) CHECK(notifying.next().ok());
  full.close_reader();
  CHECK(full.push("dropped"));

  ChunkPipe aborted([] {});
  CHECK(aborted.push("half"));
  aborted.abort({Errc::kUnavailable, "gone"});
  CHECK(aborted.next().error().message == "gone");
}

TEST_CASE("a full pipe reports free space, even if a last chunk arrived in between") {
  int drained = 0;
  ChunkPipe pipe([&] { ++drained; });
  while (pipe.push(std::string(65'536, 'x'))) {
  }
  CHECK(pipe.next().ok());
  CHECK(pipe.next().ok());
  CHECK_FALSE(pipe.push("of the same read"));  // the writer has to wait now, so this is refused
  while (drained == 0) REQUIRE_FALSE(pipe.next()->empty());
  CHECK(pipe.push("more"));
}

TEST_CASE("chunks of one byte cost the pipe no more than long ones") {
  ChunkPipe pipe([] {});
  for (int i = 0; i < 200'000; ++i) (void)pipe.push("x");
  pipe.finish();
  size_t chunks = 0;
  size_t bytes = 0;
  for (;;) {
    const auto chunk = pipe.next();
    REQUIRE(chunk.ok());
    if (chunk->empty()) break;
    ++chunks;
    bytes += chunk->size();
  }
  CHECK(bytes == 200'000);
  CHECK(chunks <= 4);
}

}  // namespace es::layers
