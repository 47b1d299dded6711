// Short flags, and what errors in the command line reveal.

#include "services/client/cli/args/syntax.h"

#include "doctest/doctest.h"
#include "services/client/cli/cli.h"
#include "services/client/cli/commands.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli::syntax_test {
namespace {

TEST_CASE("a short boolean flag can have a value after '='") {
  struct Case {
    const char* word;
    bool is_valid, detach, quiet;
  };
  for (const Case& one : {Case{"-d", true, true, false},
                          {"-d=true", true, true, false},
                          {"-d=false", true, false, false},
                          {"-qd=false", true, false, true},
                          {"-d=q", false, false, false}}) {
    CAPTURE(std::string(one.word));
    Recorder recorder;
    Call call{*find_command("service create"), {one.word}, recorder.console, ""};
    bool detach = false;
    bool quiet = false;
    Syntax syntax(call, {});
    syntax.flag(detach, "d,detach", "");
    syntax.flag(quiet, "q,quiet", "");
    CHECK(syntax.parse().has_value() != one.is_valid);
    CHECK(detach == one.detach);
    CHECK(quiet == one.quiet);
  }
}

TEST_CASE("errors do not print the value of an unknown or refused flag") {
  const std::pair<const char*, std::string> cases[] = {
      {"-pSECRET", "--password: other users could read it"},
      {"-p=SECRET", "--password: other users could read it"},
      {"--password=SECRET", "--password: other users could read it"},
      {"-PSECRET", "unknown flag -P\n"},
      {"--pasword=SECRET", "unknown flag --pasword"},
  };
  for (const auto& one : cases) {
    Recorder recorder;
    CHECK(dispatch({"login", one.first}, "", recorder.console) == kExitUsage);
    CHECK(recorder.err.starts_with("edgeswarm login: " + one.second));
    CHECK(recorder.err.find("SECRET") == std::string::npos);
  }
}

}  // namespace
}  // namespace es::client::cli::syntax_test
