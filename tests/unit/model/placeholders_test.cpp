// How placeholders are replaced, and which ones are invalid.

#include "core/model/placeholders.h"

#include "doctest/doctest.h"

namespace es {
namespace {

PlaceholderValues sample_values() {
  PlaceholderValues values;
  values.service_id = "s1";
  values.service_name = "web";
  values.service_labels = {{"com.example.rack", "r7"}, {"az", "a"}};
  values.node_id = "n1";
  values.node_hostname = "pi-1";
  values.node_architecture = "aarch64";
  values.node_os = "linux";
  values.task_id = "t1";
  values.task_name = "web.3.t1";
  values.task_slot = "3";
  return values;
}

// Returns the text with its placeholders replaced, or the error.
std::string replaced(const std::string& text, const PlaceholderValues& values = sample_values()) {
  ContainerSpec container;
  container.hostname = text;
  const Status status = replace_placeholders(container, values);
  return status.ok() ? container.hostname : status.error().message;
}

std::string repeated(const std::string& text, int times) {
  std::string out;
  for (int i = 0; i < times; ++i) out += text;
  return out;
}

TEST_CASE("each placeholder is replaced by its value, as in SwarmKit") {
  struct Case {
    const char* text;
    const char* becomes;
  };
  for (const Case& one : {
           Case{"", ""},
           Case{"plain {text}} }}", "plain {text}} }}"},
           Case{"{{.Service.ID}}/{{.Service.Name}}", "s1/web"},
           Case{"{{.Node.ID}}/{{ .Node.Hostname }}", "n1/pi-1"},
           Case{"{{.Node.Platform.Architecture}} {{.Node.Platform.OS}} {{.Node.Platform}}",
                "aarch64 linux {aarch64 linux}"},
           Case{"{{.Task.ID}}/{{.Task.Name}}/{{.Task.Slot}}", "t1/web.3.t1/3"},
           Case{"{{.Service.Labels.az}}{{index .Service.Labels \"com.example.rack\"}}", "ar7"},
           Case{"<{{index .Service.Labels `none`}}>", "<>"},
           Case{"{{.Service.Labels}}", "map[az:a com.example.rack:r7]"},
           Case{"{{join \"-\" .Service.Name (index .Service.Labels \"az\") .Task.Slot}}",
                "web-a-3"},
           Case{"{{join \"-\"}}{{join \"-\" \"x\"}}", "x"},
           Case{"{{(.Task.Slot)}}", "3"},
           Case{"{{\"{{.Task.Slot}}\"}} {{\"\\\"\\\\\"}}", "{{.Task.Slot}} \"\\"},
           Case{"a \n {{- .Task.Slot -}} \t b", "a3b"},
           Case{"a {{-  .Task.Slot  }} b", "a3 b"},
           Case{" {{- \"\" -}} ", ""},
       }) {
    CAPTURE(one.text);
    CHECK(replaced(one.text) == one.becomes);
  }
}

TEST_CASE("invalid placeholders are refused, whatever they look like") {
  for (const std::string& text : {
           std::string("{{"),
           std::string("{{.Task.Slot"),
           std::string("{{.Task.Slot}"),
           std::string("{{}}"),
           std::string("{{-}}"),
           std::string("{{ - }}"),
           std::string("{{.}}"),
           std::string("{{.Bogus}}"),
           std::string("{{.Service}}"),
           std::string("{{.service.name}}"),
           std::string("{{.Service.Name.x}}"),
           std::string("{{.Service.Labels.}}"),
           std::string("{{.Service.Labels.none}}"),
           std::string("{{.Service.Labels.com.example.rack}}"),
           std::string("{{.Service.Labelsx}}"),
           std::string("{{index}}"),
           std::string("{{index .Service.Labels}}"),
           std::string("{{index .Task.ID \"0\"}}"),
           std::string("{{index .Service.Labels \"a\" \"b\"}}"),
           std::string("{{join}}"),
           std::string("{{join - .Task.ID}}"),
           std::string("{{.Task.ID .Task.ID}}"),
           std::string("{{.Task.ID | print}}"),
           std::string("{{(.Task.ID}}"),
           std::string("{{.Task.ID)}}"),
           std::string("{{()}}"),
           std::string("{{\"}}"),
           std::string("{{`}}"),
           std::string("{{\"\\x41\"}}"),
           std::string("{{\"\\}}"),
           std::string("{{if .Task.ID}}x{{end}}"),
           std::string("{{/* comment */}}"),
           std::string("{{$}}"),
           std::string("{{$a := .Task.ID}}"),
           std::string("{{1}}"),
           std::string("{{'a'}}"),
           std::string("{{len .Task.ID}}"),
           std::string("{{(.Service.Labels).az}}"),
           std::string("{{index (.Service.Labels) \"az\"}}"),
           std::string("{{join \"-\" .Task.ID -}}"),
           std::string("{{env \"PATH\"}}"),
           std::string("{{.Task.ID}}{{"),
           std::string("{{{{.Task.ID}}}}"),
           std::string("{{.Task.ID\0}}", 13),
           std::string("{{\xff}}"),
           repeated("{{", 100'000),
           "{{" + repeated("(", 100'000) + "}}",
           "{{" + std::string(100'000, '.') + "}}",
           "{{join " + repeated("\"", 100'001) + "}}",
       }) {
    const std::string message = replaced(text);
    CAPTURE(text.substr(0, 80));
    CHECK(message.starts_with("TaskTemplate.ContainerSpec.Hostname: "));
    CHECK(message.find("{{") != std::string::npos);  // names the placeholder
    CHECK(message.size() < 400);
  }
  const auto nested = [](int depth) {
    return "{{" + repeated("(", depth) + ".Task.Slot" + repeated(")", depth) + "}}";
  };
  CHECK(replaced(nested(kMaxPlaceholderDepth)) == "3");
  CHECK(replaced(nested(kMaxPlaceholderDepth + 1)).find("more than 8 parentheses") !=
        std::string::npos);
}

TEST_CASE("a short text cannot become a long one") {
  PlaceholderValues values = sample_values();
  values.service_labels["az"] = std::string(kMaxExpandedBytes / 4, 'x');
  const std::string label = "{{.Service.Labels.az}}";
  CHECK(replaced(repeated(label, 4), values).size() == kMaxExpandedBytes);
  const std::string refusal = "more than 524288 bytes in total";
  CHECK(replaced(repeated(label, 4) + "x", values).find(refusal) != std::string::npos);
  CHECK(replaced("{{join \"\"" + repeated(" .Service.Labels.az", 5) + "}}", values).find(refusal) !=
        std::string::npos);
  ContainerSpec container;
  container.env = {"A=" + repeated(label, 2), "B=" + repeated(label, 2)};
  CHECK(replace_placeholders(container, values).ok());
  container.env = {"A=" + repeated(label, 2), "B=" + repeated(label, 2), "C=" + label};
  CHECK_FALSE(replace_placeholders(container, values).ok());
}

TEST_CASE("only some settings can have placeholders") {
  ContainerSpec container;
  container.hostname = "{{.Task.Slot}}";
  // only the value of a variable can have placeholders
  container.env = {"{{.Bogus}}={{.Task.Slot}}", "{{.Bogus}}"};
  container.mounts = {{.source = "/{{.Task.Slot}}", .target = "/{{.Service.Name}}"}};
  container.args = {"{{.Task.Slot}}"};
  container.labels = {{"a", "{{.Task.Slot}}"}};
  REQUIRE(replace_placeholders(container, sample_values()).ok());
  CHECK(container.hostname == "3");
  CHECK(container.env == std::vector<std::string>{"{{.Bogus}}=3", "{{.Bogus}}"});
  CHECK(container.mounts[0].source == "/3");
  CHECK(container.mounts[0].target == "/web");
  CHECK(container.args[0] == "{{.Task.Slot}}");
  CHECK(container.labels.at("a") == "{{.Task.Slot}}");
}

TEST_CASE("which containers need the labels of their service") {
  ContainerSpec container;
  CHECK_FALSE(reads_service_labels(container));
  container.env = {"A={{.Service.Name}}"};
  CHECK_FALSE(reads_service_labels(container));
  container.mounts = {{.source = "/{{index .Service.Labels \"az\"}}", .target = "/a"}};
  CHECK(reads_service_labels(container));
}

}  // namespace
}  // namespace es
