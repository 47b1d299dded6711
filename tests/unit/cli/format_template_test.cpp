// The templates of --format. Where a test names Docker, the expected output is that of its client,
// version 29.5.2, for a daemon that responds with the same JSON.

#include "services/shared/json/format_template.h"

#include "doctest/doctest.h"
#include "services/client/console/listing.h"
#include "services/shared/json/json.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli::format_template_test {

namespace {

constexpr const char* kContainer = R"(
  {"Id":"0123456789abcdef","Name":"my web-app","RestartCount":3,"Args":[],
  "State":{"Running":true,"Paused":false,"Error":""},
  "HostConfig":{"Memory":1073741824},
  "Config":{"Env":["A=1","B=<2>"],"Entrypoint":null,"Labels":{"z":"last","a.b":"c"}},
  "Mounts":[{"Source":"/a","RW":true},{"Source":"/b","RW":false}],
  "Extra":{"Load":0.25,"None":null,"Mixed":[1,"",null,{"b":1,"a":[true]}]}})";

struct Case {
  const char* format;
  const char* output;  // or the error
};

std::string rendered(std::string_view format, const char* document = kContainer) {
  const auto output =
      json::render_format(format, *json::parse(document), json::FormatInput::kDocument);
  return output.ok() ? *output : output.error().message;
}

void check_cases(std::initializer_list<Case> cases, const char* document = kContainer) {
  for (const Case& one : cases) {
    CAPTURE(std::string(one.format));
    CHECK(rendered(one.format, document) == one.output);
  }
}

TEST_CASE("templates print what `docker container inspect` prints") {
  check_cases({
      {"{{.Name}} {{.RestartCount}} {{.State.Running}} {{.HostConfig.Memory}}",
       "my web-app 3 true 1073741824"},
      {"{{.Config.Env}} {{.Args}} {{.Config.Labels}}", "[A=1 B=<2>] [] map[a.b:c z:last]"},
      {"{{.Extra.Load}} {{.Extra.None}} {{.Extra.Mixed}}",
       "0.25 <no value> [1  <nil> map[a:[true] b:1]]"},
      {R"(<{{index .Config.Labels "a.b"}}|{{index .Config.Labels "none"}}>)", "<c|>"},
      {R"({{index .Config.Env 1}} {{(index .Mounts 0).Source}} {{index .Extra "Mixed" 3 "b"}})",
       "B=<2> /a 1"},
      {"{{json .Config.Env}} {{json .Config.Entrypoint}} {{json .Name}} {{json .Extra.Load}}",
       "[\"A=1\",\"B=<2>\"] null \"my web-app\" 0.25"},
      {"{{range .Config.Env}}{{println .}}{{end}}", "A=1\nB=<2>\n"},
      {"{{range $i, $v := .Mounts}}{{if "
       "$i}},{{end}}{{$v.Source}}:{{.RW}}:{{$.RestartCount}}{{end}}",
       "/a:true:3,/b:false:3"},
      {"{{range $k, $v := .Config.Labels}}{{$k}}={{$v}};{{end}}", "a.b=c;z=last;"},
      {"{{range $v := .Config.Labels}}{{$v}};{{else}}none{{end}}", "c;last;"},
      {"{{range .Args}}x{{else}}none{{end}} {{range .Config.Entrypoint}}x{{else}}nil{{end}}",
       "none nil"},
      {"{{if .State.Paused}}a{{else if .State.Error}}b{{else if .State.Running}}c{{else}}d{{end}}",
       "c"},
      {"{{if .Args}}{{index .Args 0}}{{else}}empty{{end}}", "empty"},
      {"{{with .State}}{{.Running}}{{end}} {{with $e := "
       ".State.Error}}x{{else}}{{.Name}}{{$e}}{{end}}",
       "true my web-app"},
      {"{{with .Args}}a{{else with .Name}}{{.}}{{end}}", "my web-app"},
      {"{{$n := 0}}{{range .Mounts}}{{$n = .Source}}{{end}}{{$n}}", "/b"},
      {"{{$n := 1}}{{if true}}{{$n := 2}}{{$n}}{{end}}{{$n}}", "21"},
      {R"({{.Name | upper | printf "%s: %s" "name" | lower}})", "name: my web-app"},
      {"a  {{- 1 -}}  b {{/* }} */}} c {{- /* x */ -}} d {{-3}}", "a1b  cd -3"},
      {R"({{1.50}} {{0x1f}} {{010}} {{'a'}} {{true}} {{"\t\x41\101\u00e9\"}}"}} {{`\n`}})",
       "1.5 31 8 97 true \tAAé\"}} \\n"},
      {R"({{and 1 "a"}} {{and 0 (index .Args 9)}} {{or "" .Name (index .Args 9)}} {{not .Args}})",
       "a 0 my web-app true"},
      {R"({{eq .RestartCount 1 2 3}} {{ne .Name "x"}} {{eq .State.Running true}} {{3 | eq 4}})",
       "true true true false"},
      {R"({{lt 1 2}} {{le 2 2}} {{gt "a" "b"}} {{ge .RestartCount 4}} {{lt 1.5 2.5}})",
       "true true false false true"},
      {"{{len .Name}} {{len .Mounts}} {{len .Config.Labels}} {{len .Config.Entrypoint}}",
       "10 2 2 0"},
      {R"({{print 1 2 "a" "b" 3 true .Args nil}}|{{println 1 "a" 2}})",
       "1 2ab3 true [] <nil>|1 a 2\n"},
      {R"({{printf "%5d|%-5d|%05d|%+d|%x|%X|%o|%%" 1 2 3 4 255 255 8}})",
       "    1|2    |00003|+4|ff|FF|10|%"},
      {R"({{printf "%-6s|%6s|%.4s|%3s|%q" "a" "b" .Id "é" "a\"\n"}})",
       "a     |     b|0123|  é|\"a\\\"\\n\""},
      {R"({{printf "%v|%s|%t|%.2f|%6.1f|%4v" .Config.Labels .Config.Env true 0.125 2.0 7}})",
       "map[a.b:c z:last]|[A=1 B=<2>]|true|0.12|   2.0|   7"},
      {"{{slice .Id 2 6}} {{slice .Id 12}} {{slice .Config.Env 1}} {{slice .Config.Env 0 0}}",
       "2345 cdef [B=<2>] []"},
      {R"({{join .Config.Env "\n"}}|{{join .Config.Entrypoint ","}}|{{join (split "a:b::" ":") "+"}})",
       "A=1\nB=<2>||a+b++"},
      {R"({{split .Name " "}} {{len (split "" ":")}} {{split "aé" ""}})", "[my web-app] 1 [a é]"},
      {R"({{upper .Name}} {{lower "ABC"}} {{title .Name}} {{title "a_b 1c"}})",
       "MY WEB-APP abc My Web-App A_b 1c"},
      {R"(<{{pad .Name 1 2}}|{{pad "" 1 2}}|{{truncate .Id 4}}|{{truncate .Id 99}}>)",
       "< my web-app  ||0123|0123456789abcdef>"},
  });
}

TEST_CASE("templates print what `docker volume ls` prints") {
  Listing volumes;
  volumes.columns = {{"Name", "VOLUME NAME"}, {"Driver", "DRIVER"}};
  volumes.rows = {{"db.1", "local"}, {"web.cache", "nfs"}};
  const Case cases[] = {
      {R"(table {{.Name}}\t{{.Driver}})",
       "VOLUME NAME   DRIVER\ndb.1          local\nweb.cache     nfs\n"},
      {R"(table {{upper .Name}}\t{{truncate .Driver 2 | title}}\t{{json .Name}})",
       "VOLUME NAME   DRIVER    VOLUME NAME\nDB.1          Lo        \"db.1\"\nWEB.CACHE     Nf    "
       "    \"web.cache\"\n"},
      {R"(table {{lower .Name}}\t{{join (split .Name ".") "/"}})",
       "VOLUME NAME   VOLUME NAME\ndb.1          db/1\nweb.cache     web/cache\n"},
      {R"(table{{.Name}}\t{{if eq .Driver "nfs"}}remote{{else}}{{.Driver}}{{end}})",
       "VOLUME NAME   DRIVER\ndb.1          local\nweb.cache     remote\n"},
      {R"(  {{.Name}}\t{{.Driver}} )", "db.1\tlocal\nweb.cache\tnfs\n"},
      // Docker has a header for the first column.
      {R"(table {{.Driver}}{{range split .Name "."}}\t{{.}}{{end}})",
       "\nlocal     db        1\nnfs       web       cache\n"},
  };
  for (const Case& one : cases) {
    CAPTURE(std::string(one.format));
    Recorder recorder;
    REQUIRE(volumes.print(recorder.console, one.format).ok());
    CHECK(recorder.out == one.output);
  }
}

TEST_CASE("templates differ from Docker's where it knows the types of fields") {
  check_cases({
      {"{{.Nope}} {{.Name.Deeper}}", "<no value> <no value>"},                // Docker: an error
      {"{{.Config.Entrypoint}} {{.State.Health}}", "<no value> <no value>"},  // "[] <nil>"
      {"{{json .Config.Labels}}", R"({"z":"last","a.b":"c"})"},               // sorted
      {R"({{eq .Nope ""}} {{gt .Nope 0}} {{len .Nope}} <{{index .Nope "a"}}>)", "true false 0 <>"},
      {"{{json .Nope}} {{lt .Extra.Load 1}} {{ne .State nil}}", "null true true"},
  });
}

TEST_CASE("errors of templates quote the action") {
  check_cases({
      {"{{index .Args 0}}", "{{index .Args 0}}: index out of range"},
      {"{{slice .Id 3 99}}", "{{slice .Id 3 99}}: index out of range"},
      {"{{eq .Name 1}}", "{{eq .Name 1}}: incompatible types for comparison"},
      {"{{len 3}}", "{{len 3}}: expected a string, a list or a map"},
      {"{{upper 3}}", "{{upper 3}}: expected a string"},
      {"{{range .Name}}{{end}}", "{{range .Name}}: expected a list or a map"},
      {R"({{printf "%d" "a"}})", R"({{printf "%d" "a"}}: wrong type for %d)"},
      {R"({{printf "%n" 1}})", R"({{printf "%n" 1}}: unknown verb for printf)"},
      {"{{len}}", "{{len}}: missing value"},
      {"{{not 1 2}}", "{{not 1 2}}: too many arguments for not"},
      {"{{1 | .Name}}", "{{1 | .Name}}: only a function can have arguments"},
      {"{{if false}}{{nope .}}{{end}}", "{{nope .}}: unknown function or constant nope"},
      {"{{with $a := 1}}{{end}}{{$a}}", "{{$a}}: undefined variable $a"},
      {"{{if 1}}a", "{{if 1}} has no {{end}}"},
      {"{{if 1}}{{else}}{{else}}{{end}}", "{{else}}: expected {{end}}"},
      {"a{{end}}", "{{end}}: no block has begun"},
      {"{{(1}}", "{{(1}}: missing )"},
      {R"({{"\q"}})", R"({{"\q"}}: invalid escape sequence)"},
  });
}

TEST_CASE("only the template can print control characters, not the document") {
  check_cases(
      {
          {"{{.}}", "map[k :a [b]"},
          {R"({{range $k, $v := .}}{{$k}}\t{{upper $v}}{{"\n"}}{{end}})", "k \tA [B\n"},
          {R"({{range .}}{{printf "%s\n%q" . .}}{{end}})", "a [b\n\"a\\u001b[b\""},
          {R"({{range .}}{{join (split . "[") "\n"}}|{{slice . 1}}{{end}})", "a \nb| [b"},
          {"{{json .}}", R"({"k\n":"a\u001b[b"})"},
      },
      R"({"k\n":"a\u001b[b"})");
}

TEST_CASE("depth, loops, variables and sizes of templates have limits") {
  const auto repeated = [](const std::string& text, int times) {
    std::string out;
    for (int i = 0; i < times; ++i) out += text;
    return out;
  };
  CHECK(rendered("{{" + repeated("(", 1000) + "}}").ends_with("32 parentheses inside each other"));
  CHECK(rendered(repeated("{{if 1}}", 1000)).ends_with("blocks are nested too deeply"));
  CHECK(rendered(repeated("{{$a := 1}}", 1000)).ends_with("too many variables"));
  CHECK(rendered(repeated("{{range $.Mounts}}", 30) + "{{/*" + repeated(" ", 9000) + "*/}}" +
                 repeated("{{end}}", 30))
            .ends_with("has too many iterations"));
  CHECK(rendered("{{$a := `x`}}" + repeated("{{$a = print $a $a}}", 40)) ==
        "the result would have more than 16777216 bytes");
}

}  // namespace
}  // namespace es::client::cli::format_template_test
