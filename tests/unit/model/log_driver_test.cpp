// How much of a task's output is kept.

#include "core/model/log_driver.h"

#include <limits>

#include "doctest/doctest.h"

namespace es {

TEST_CASE("the options of a log driver give a number of bytes, or a clear error") {
  struct Case {
    LogDriver driver;
    int64_t bytes;  // -1: refused
    const char* reason = "";
  };
  for (const Case& one : {
           Case{{}, kMaxLogBytes},
           Case{{"json-file", {}}, 100 << 20},
           Case{{"local", {}}, 100 << 20},
           Case{{"local", {{"max-size", "1m"}}}, 5 << 20},
           Case{{"journald", {}}, kMaxLogBytes},
           Case{{"none", {{"max-size", "what?"}}}, 0},
           Case{{"json-file", {{"max-size", "100k"}}}, 100 << 10},
           Case{{"memory", {}}, kMaxLogBytes},
           Case{{"memory", {{"max-size", "100k"}}}, 100 << 10},
           Case{{"", {{"max-file", "3"}, {"max-size", "1m"}}}, 3 << 20},
           Case{{"json-file", {{"max-file", "3"}, {"tag", "{{.ID}}"}, {"compress", "true"}}},
                60 << 20},
           Case{{"json-file", {{"max-file", "9000000000000000000"}, {"max-size", "1g"}}},
                std::numeric_limits<int64_t>::max()},
           Case{
               {"syslog", {}},
               -1,
               "there is no log driver \"syslog\"; use memory, local, json-file, journald or none"},
           Case{{"json-file", {{"syslog-address", "x"}}},
                -1,
                "unknown log opt \"syslog-address\" for json-file log driver"},
           Case{{"json-file", {{"max-size", "0"}}},
                -1,
                "max-size \"0\" must be a size such as 512k or 10m"},
           Case{{"json-file", {{"max-size", "-1"}}},
                -1,
                "max-size \"-1\" must be a size such as 512k or 10m"},
           Case{{"json-file", {{"max-file", "0"}}},
                -1,
                "max-file \"0\" must be a whole number, 1 or more"},
           Case{{"json-file", {{"max-file", "1.5"}}},
                -1,
                "max-file \"1.5\" must be a whole number, 1 or more"},
           Case{{"json-file", {{"max-file", "2x"}}},
                -1,
                "max-file \"2x\" must be a whole number, 1 or more"},
       }) {
    const auto size = requested_log_size(one.driver);
    CAPTURE(one.reason);
    CHECK((size.ok() ? size->bytes : -1) == one.bytes);
    CHECK((size.ok() ? "" : size.error().message) == one.reason);
  }
}

}  // namespace es
