#include "core/model/placeholders.h"

#include <algorithm>
#include <array>

#include "core/text_template/evaluator.h"
#include "core/text_template/execute.h"

namespace es {

namespace {

constexpr std::string_view kOpen = "{{";
constexpr std::string_view kLabels = ".Service.Labels";

struct PlaceholderField {
  std::string_view name;
  std::string PlaceholderValues::* member;
};
constexpr std::array kPlaceholderFields{
    PlaceholderField{".Service.ID", &PlaceholderValues::service_id},
    PlaceholderField{".Service.Name", &PlaceholderValues::service_name},
    PlaceholderField{".Node.ID", &PlaceholderValues::node_id},
    PlaceholderField{".Node.Hostname", &PlaceholderValues::node_hostname},
    PlaceholderField{".Node.Platform.Architecture", &PlaceholderValues::node_architecture},
    PlaceholderField{".Node.Platform.OS", &PlaceholderValues::node_os},
    PlaceholderField{".Task.ID", &PlaceholderValues::task_id},
    PlaceholderField{".Task.Name", &PlaceholderValues::task_name},
    PlaceholderField{".Task.Slot", &PlaceholderValues::task_slot},
};

// As Go prints a map.
std::string text_of(const Labels& labels) {
  std::string text;
  for (const auto& [key, value] : labels) text += (text.empty() ? "" : " ") + key + ":" + value;
  return "map[" + text + "]";
}

// The placeholders in one setting, or with `file_function`, in one file. All values are strings.
// Nodes of different versions must agree on which templates are valid, so an extension of this
// dialect needs a new feature level.
class PlaceholderDialect final : public text_template::Dialect {
  using Call = text_template::Call;
  using Value = text_template::Value;

 public:
  PlaceholderDialect(const PlaceholderValues& values, size_t room_bytes,
                     const TemplateFunction* file_function = nullptr)
      : Dialect(
            {.is_restricted = true, .max_depth = kMaxPlaceholderDepth, .max_bytes = room_bytes}),
        values_(values),
        file_function_(file_function) {}

  Result<Value> field(const Value&, std::string_view path,
                      const text_template::Scanner& at) const override {
    using text_template::string_value;
    const auto* const known = std::ranges::find(kPlaceholderFields, path, &PlaceholderField::name);
    if (known != kPlaceholderFields.end()) return string_value(values_.*(known->member));
    if (path == ".Node.Platform")
      return string_value("{" + values_.node_architecture + " " + values_.node_os + "}");
    if (path == kLabels) return string_value(text_of(values_.service_labels));
    // With another '.', Go would look for a field in the label's text.
    if (!path.starts_with(kLabels) || path.rfind('.') != kLabels.size())
      return action_error(at.action(), {});
    if (values_.allows_any_label) return string_value("");
    const auto found = values_.service_labels.find(std::string(path.substr(kLabels.size() + 1)));
    if (found == values_.service_labels.end())
      return invalid(at.action() + ": the service does not have this label");
    return string_value(found->second);
  }

  text_template::Function function(std::string_view name) const override {
    if (name == "index") return [this](Call& call) { return label(call); };
    if (name == "join") return join;
    if (file_function_ == nullptr || (name != "secret" && name != "config" && name != "env"))
      return {};
    return [this, name](Call& call) -> Result<Value> {
      ES_TRY(const Value argument, call.next());
      ES_TRY(std::string text, (*file_function_)(name, argument.text));
      return text_template::string_value(std::move(text));
    };
  }

  Error action_error(const std::string& action, const std::string&) const override {
    return invalid("unknown placeholder " + action +
                   "; use a field such as {{.Service.Name}}, {{.Task.Slot}} or {{.Node.Hostname}}, "
                   "or {{index .Service.Labels \"key\"}}");
  }

  Error size_error() const override {
    if (file_function_ != nullptr) return Dialect::size_error();
    return invalid("the settings of the container that have placeholders would have more than " +
                   std::to_string(kMaxExpandedBytes) + " bytes in total");
  }

 private:
  // index .Service.Labels "key"
  Result<Value> label(Call& call) const {
    if (!call.evaluator().scanner().take_word(kLabels)) return call.evaluator().error({});
    ES_TRY(const Value key, call.next());
    const auto found = values_.service_labels.find(key.text);
    return text_template::string_value(found == values_.service_labels.end() ? "" : found->second);
  }

  // join "-" .Service.Name .Task.Slot
  static Result<Value> join(Call& call) {
    ES_TRY(const Value separator, call.next());
    std::string out;
    for (bool is_first = true; call.has_next(); is_first = false) {
      ES_TRY(const Value word, call.next());
      if (!is_first) ES_CHECK(call.evaluator().append(out, separator.text));
      ES_CHECK(call.evaluator().append(out, word.text));
    }
    call.evaluator().scanner().skip_blanks();  // so " -}}" is refused here
    return text_template::string_value(std::move(out));
  }

  const PlaceholderValues& values_;
  const TemplateFunction* file_function_;
};

// Replaces the placeholders in `text` from `begin` on.
Status replace_in(std::string& text, size_t begin, const char* setting,
                  const PlaceholderValues& values, size_t& room_bytes) {
  if (text.find(kOpen, begin) == std::string::npos) return {};
  const auto replaced = text_template::execute(PlaceholderDialect(values, room_bytes),
                                               std::string_view(text).substr(begin), {});
  if (!replaced.ok())
    return invalid("TaskTemplate.ContainerSpec." + std::string(setting) + ": " +
                   replaced.error().message);
  room_bytes -= replaced->size();
  text.replace(begin, std::string::npos, *replaced);
  return {};
}

}  // namespace

PlaceholderValues placeholder_values(const Task& task, NodeId node_id,
                                     const NodeDescription& node) {
  PlaceholderValues values;
  values.service_id = task.service_id.to_string();
  values.service_name = task.service_name;
  values.service_labels = task.service_labels;
  values.node_id = node_id.to_string();
  values.node_hostname = node.board_hostname();  // the agent knows no suffix
  values.node_architecture = machine_name(node.platform);
  values.node_os = node.platform.os;
  values.task_id = task.id.to_string();
  values.task_slot = task.slot != 0 ? std::to_string(task.slot) : values.node_id;
  values.task_name = task.service_name + "." + values.task_slot + "." + values.task_id;
  return values;
}

Status replace_placeholders(ContainerSpec& container, const PlaceholderValues& values) {
  size_t room_bytes = kMaxExpandedBytes;
  ES_CHECK(replace_in(container.hostname, 0, "Hostname", values, room_bytes));
  for (std::string& variable : container.env) {
    const size_t equals = variable.find('=');
    if (equals != std::string::npos)
      ES_CHECK(replace_in(variable, equals + 1, "Env", values, room_bytes));
  }
  for (Mount& mount : container.mounts) {
    ES_CHECK(replace_in(mount.source, 0, "Mounts", values, room_bytes));
    ES_CHECK(replace_in(mount.target, 0, "Mounts", values, room_bytes));
    for (Labels* settings : {&mount.volume.labels, &mount.volume.driver.options}) {
      for (auto& [key, value] : *settings)
        ES_CHECK(replace_in(value, 0, "Mounts", values, room_bytes));
    }
  }
  return {};
}

Result<std::string> expand_template(std::string_view text, const PlaceholderValues& values,
                                    const TemplateFunction& call) {
  return text_template::execute(PlaceholderDialect(values, kMaxExpandedFileBytes, &call), text, {});
}

Status check_template(std::string_view text) {
  PlaceholderValues values;
  values.allows_any_label = true;
  const auto expanded = expand_template(
      text, values, [](std::string_view, const std::string&) { return std::string(); });
  return expanded.ok() ? Status() : expanded.error();
}

bool reads_service_labels(const FileSpec& file) {
  return file.is_template && file.data.find(kLabels) != std::string::npos;
}

bool reads_service_labels(const ContainerSpec& container) {
  const auto reads = [](const std::string& text) {
    return text.find(kLabels) != std::string::npos;
  };
  const auto any_reads = [&](const Labels& settings) {
    return std::ranges::any_of(settings, reads, &Labels::value_type::second);
  };
  return reads(container.hostname) || std::ranges::any_of(container.env, reads) ||
         std::ranges::any_of(container.mounts, [&](const Mount& mount) {
           return reads(mount.source) || reads(mount.target) || any_reads(mount.volume.labels) ||
                  any_reads(mount.volume.driver.options);
         });
}

}  // namespace es
