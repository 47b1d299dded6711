#include "core/base/log.h"

#include "doctest/doctest.h"

namespace es {

TEST_CASE("a log record is one line of logfmt") {
  const struct {
    LogField field;
    std::string_view text;
  } cases[] = {
      {{"node", "pi-1"}, "node=pi-1"},
      {{"term", 7}, "term=7"},
      {{"after", seconds(15)}, "after=15s"},
      {{"after", milliseconds(1'250)}, "after=1250ms"},
      {{"reason", ""}, R"(reason="")"},
      {{"error", Error{Errc::kIo, "the disk is full"}}, R"(error="the disk is full")"},
      {{"name", "a=b"}, R"(name="a=b")"},
      {{"name", "say \"\\\""}, R"(name="say \"\\\"")"},
      {{"name", "a\nraft: b"}, R"(name="a\x0araft: b")"},
      {{"name", "\x1b[2J\xc2\x9b"}, R"(name="\x1b[2J\xc2\x9b")"},
  };
  for (const auto& [field, text] : cases) {
    std::string line;
    const Logger log([&](const LogRecord& record) { line = format_log_record(record); }, "daemon");
    log.with_component("raft").warn("something happened", {field});
    CHECK(line == "raft: something happened " + std::string(text));
  }
}

TEST_CASE("log levels have dockerd's names") {
  for (const char* name : {"debug", "info", "warn", "error"})
    CHECK(log_level_name(parse_log_level(name).value()) == name);
  CHECK(!parse_log_level("loud"));
}

}  // namespace es
