#include "services/cli/dashboard/page.h"

#include <zstd.h>

extern "C" const unsigned char es_embedded_html_begin[], es_embedded_html_end[],
    es_embedded_css_begin[], es_embedded_css_end[], es_embedded_script_begin[],
    es_embedded_script_end[], es_embedded_dygraphs_begin[], es_embedded_dygraphs_end[];

namespace es::cli {

namespace {

constexpr size_t kMaxPageFileBytes = 300'000;  // all files together stay below this

struct PageFile {
  std::string_view path;
  const char* type;
  const unsigned char* begin;
  const unsigned char* end;
};

constexpr PageFile kPageFiles[] = {
    {"/", "text/html", es_embedded_html_begin, es_embedded_html_end},
    {"/dashboard.css", "text/css", es_embedded_css_begin, es_embedded_css_end},
    {"/dashboard.js", "text/javascript", es_embedded_script_begin, es_embedded_script_end},
    {"/dygraph.js", "text/javascript", es_embedded_dygraphs_begin, es_embedded_dygraphs_end}};

}  // namespace

std::optional<http::Response> dashboard_file(std::string_view path) {
  for (const PageFile& file : kPageFiles) {
    if (file.path != path) continue;
    std::string text(kMaxPageFileBytes, '\0');
    const size_t size = ZSTD_decompress(text.data(), text.size(), file.begin,
                                        static_cast<size_t>(file.end - file.begin));
    ES_ASSERT(ZSTD_isError(size) == 0);
    text.resize(size);
    return http::Response{
        200, {{"Content-Type", std::string(file.type) + "; charset=utf-8"}}, std::move(text)};
  }
  return std::nullopt;
}

}  // namespace es::cli
