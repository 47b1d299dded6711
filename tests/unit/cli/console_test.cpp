// The colours of errors and warnings.

#include "services/client/console/console.h"

#include "doctest/doctest.h"
#include "services/client/cli/cli.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

TEST_CASE("only a terminal gets colours, and the user can turn them off") {
  CHECK(wants_colour(true, nullptr, "xterm"));
  CHECK(wants_colour(true, "", nullptr));
  CHECK_FALSE(wants_colour(false, nullptr, "xterm"));
  CHECK_FALSE(wants_colour(true, "1", "xterm"));
  CHECK_FALSE(wants_colour(true, nullptr, "dumb"));
}

TEST_CASE("errors and warnings have colours, and other text has none") {
  for (const bool has_colours : {false, true}) {
    Recorder recorder;
    recorder.console.colours_err = has_colours;
    recorder.console.warn("careful\n");
    recorder.console.err("WARNING: from a container\n");
    CHECK(dispatch({"-H"}, "", recorder.console) == kExitUsage);
    const auto code = [&](const char* text) { return std::string(has_colours ? text : ""); };
    CHECK(recorder.err == code("\x1b[33m") + "careful" + code("\x1b[0m") +
                              "\nWARNING: from a container\n" + code("\x1b[31m") +
                              "edgeswarm: flag -H needs a value" + code("\x1b[0m") +
                              "\nRun `edgeswarm --help` for more information.\n");
  }
}

}  // namespace
}  // namespace es::client::cli
