#pragma once
// Placeholders: templates in the settings of a container, as in `--hostname
// '{{.Service.Name}}-{{.Task.Slot}}'`. Each task replaces them with its own values. They are the
// part of Go's template language (core/text_template) that is useful here:
//
//   {{.Node.Hostname}}                            a field, see PlaceholderValues
//   {{index .Service.Labels "com.example.rack"}}  a label of the service, empty if it has none
//   {{join "-" .Service.Name .Task.Slot}}         the other arguments, separated by the first
//   {{"{{"}}  {{- .Task.Slot -}}                  literal text; trimming of white space
//
// Docker Swarm replaces them in the same settings: environment, host name, sources and targets of
// mounts, labels and options of volumes. Secrets and configs that are templates also have
//
//   {{secret "target"}}  {{config "target"}}  {{env "NAME"}}   a file or a variable of the task

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/model/container_spec.h"
#include "core/model/meta.h"
#include "core/model/node.h"
#include "core/model/task.h"

namespace es {

// Limits the total size of a container's settings with placeholders, after their replacement, and
// that of one file. Otherwise, a short template that repeats a long label or file could exhaust the
// memory of a node.
constexpr size_t kMaxExpandedBytes = 512 << 10;
constexpr size_t kMaxExpandedFileBytes = 2 << 20;
constexpr int kMaxPlaceholderDepth = 8;  // nested parentheses; bounds the parser's recursion

struct PlaceholderValues {
  std::string service_id;         // .Service.ID
  std::string service_name;       // .Service.Name
  Labels service_labels;          // .Service.Labels
  std::string node_id;            // .Node.ID
  std::string node_hostname;      // .Node.Hostname
  std::string node_architecture;  // .Node.Platform.Architecture, as uname(2) names it
  std::string node_os;            // .Node.Platform.OS
  std::string task_id;            // .Task.ID
  std::string task_name;          // .Task.Name: "web.1.<id>"
  std::string task_slot;          // .Task.Slot; the node's id for tasks of a global service
  bool allows_any_label = false;  // the service is not known yet; missing labels are empty
};

// The values for the task if it runs on this node. The labels are Task::service_labels.
PlaceholderValues placeholder_values(const Task& task, NodeId node_id, const NodeDescription& node);

// Expands the placeholders in the container's settings. Errors: kInvalid, in one sentence that
// names the setting and the placeholder.
Status replace_placeholders(ContainerSpec& container, const PlaceholderValues& values);

// Returns the value of `secret`, `config` or `env` with this argument. An error ends the expansion
// and is returned unchanged.
using TemplateFunction =
    std::function<Result<std::string>(std::string_view name, const std::string& argument)>;

// Returns the content of a secret or config for one task. Errors: kInvalid, which quotes the
// placeholder; those of `call`.
Result<std::string> expand_template(std::string_view text, const PlaceholderValues& values,
                                    const TemplateFunction& call);
// Checks a secret or config for errors that would occur in every task. Errors: kInvalid.
Status check_template(std::string_view text);

// Returns false if the container or the file does not need `service_labels`.
bool reads_service_labels(const FileSpec& file);
bool reads_service_labels(const ContainerSpec& container);

}  // namespace es
