// HTTP requests: a stream that is cut at arbitrary points gives the same requests, bodies and
// errors as the whole stream. Otherwise, two readers of one stream could disagree about where a
// request ends.

#include <optional>
#include <vector>

#include "services/shared/http/request_parser.h"
#include "tests/fuzz/input.h"

namespace {

using es::http::Request;
using es::http::RequestParser;

struct Recorder final : RequestParser::Events {
  std::string text;      // everything that was parsed
  std::string streamed;  // body of the current request
  int status = 0;        // of the error; 0: none

  bool on_head(const Request& head, bool has_body) override {
    streamed.clear();
    record(head, "head");
    text += has_body ? "with a body\n" : "without\n";
    return !head.target.has("stream");
  }
  void on_body(std::string_view chunk) override { streamed += chunk; }

  void record(const Request& request, const char* what) {
    text += std::string(what) + " " + request.method + " " + request.target.path + "\n";
    for (const auto& [name, value] : request.target.query) text += name + "=" + value + "\n";
    for (const auto& header : request.headers) text += header.name + ": " + header.value + "\n";
    text += request.keep_alive ? "keep\n" : "close\n";
  }
};

// Returns false if the parser refuses the bytes.
bool feed(RequestParser& parser, Recorder& recorder, std::string_view bytes) {
  while (!bytes.empty()) {
    const RequestParser::FeedResult fed = parser.feed(bytes);
    if (fed.error) {
      recorder.status = fed.error->status;
      ES_ASSERT(recorder.status >= 400 && !fed.error->message.empty());
      return false;
    }
    ES_ASSERT(fed.consumed <= bytes.size());
    if (!fed.complete) return true;
    const Request request = parser.take();
    ES_ASSERT(request.body.size() <= es::http::kMaxBodyBytes);
    recorder.record(request, "request");
    recorder.text += request.body + recorder.streamed + "\n";
    bytes.remove_prefix(fed.consumed);
  }
  return true;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  es::fuzz::Input input(data, size);
  const size_t first = 1 + input.below(64);
  const size_t second = 1 + input.below(7);
  const std::string bytes = input.rest();
  Recorder whole;
  RequestParser at_once(whole);
  feed(at_once, whole, bytes);
  Recorder chunked;
  RequestParser parser(chunked);
  bool good = true;
  for (size_t at = 0; at < bytes.size() && good;) {
    const size_t chunk_size = at == 0 ? first : second;
    good = feed(parser, chunked, std::string_view(bytes).substr(at, chunk_size));
    at += chunk_size;
  }
  ES_ASSERT(whole.status == chunked.status);
  ES_ASSERT(whole.text == chunked.text);
  return 0;
}
