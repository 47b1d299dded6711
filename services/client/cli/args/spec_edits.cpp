#include "services/client/cli/args/spec_edits.h"

#include <algorithm>

#include "services/client/console/document.h"
#include "services/client/spec/values.h"

namespace es::client::cli {

namespace {

Status set_image(Json& spec, const std::string& text) {
  if (text.empty()) return invalid("the image name is empty");
  ES_TRY(spec["TaskTemplate"]["ContainerSpec"]["Image"], parse_image(text));
  return {};
}

// Changing this counter replaces all tasks, even if nothing else has changed.
Status force_update(Json& spec, const std::string& text) {
  ES_TRY(const bool force, parse_bool(text));
  Json& count = spec["TaskTemplate"]["ForceUpdate"];
  if (force) count = (count.is_number() ? count.get<uint64_t>() : 0) + 1;
  return {};
}

}  // namespace

SpecEdits::SpecEdits() : scratch_(std::make_unique<Json>(Json::object())) {}
SpecEdits::~SpecEdits() = default;

void SpecEdits::declare(Syntax& syntax, const SpecFlag& flag) {
  const auto handler = [this, name = long_name(flag.names),
                        apply = flag.apply](const std::string& text) -> Status {
    const auto sets_health = [](const Edit& edit) { return edit.flag.starts_with("--health-"); };
    if (name == "--no-healthcheck" && std::ranges::any_of(edits_, sets_health))
      return invalid("cannot be combined with the --health-* options");
    ES_CHECK(apply(*scratch_, text));
    edits_.push_back({name, apply, text});
    return {};
  };
  if (flag.metavar.empty())
    syntax.toggle(flag.names, flag.help, handler);
  else
    syntax.value(flag.names, flag.metavar, flag.help, handler);
}

void SpecEdits::declare_common(Syntax& syntax, bool is_update) {
  for (SpecFlag flag : all_flags()) {
    // An update keeps every setting that no flag changes, so its help shows no defaults.
    if (is_update) flag.help = flag.help.substr(0, flag.help.rfind(" (default"));
    declare(syntax, flag);
  }
  for (const char* name : {"credential-spec", "isolation"})
    syntax.refuse(name, "not supported: applies only to Windows containers");
}

void SpecEdits::declare_create(Syntax& syntax) {
  declare(syntax, {"name", "NAME", "Service name", set_member(spec_part(""), "Name")});
  declare(syntax,
          {"mode", "MODE", "replicated, global, replicated-job or global-job (default replicated)",
           set_mode});
  declare_common(syntax, false);
  for (const SpecListFlag& flag : all_list_flags()) {
    const std::string names =
        (flag.letter == 0 ? "" : std::string(1, flag.letter) + ",") + std::string(flag.name);
    declare(syntax, {names, flag.metavar,
                     "Add " + std::string(flag.noun) + std::string(flag.add_note), flag.add});
  }
}

void SpecEdits::declare_update(Syntax& syntax) {
  // The mode of the service is not known yet, so check the flags against a replicated job, which
  // accepts all of them.
  (*scratch_)["Mode"]["ReplicatedJob"] = Json::object();
  declare(syntax, {"image", "IMAGE", "New image", set_image});
  declare(syntax, {"args", "COMMAND", "New arguments for the command, as one string",
                   set_member(container, "Args", split_words)});
  declare(syntax, {"force", "", "Replace all tasks even if nothing has changed", force_update});
  declare_common(syntax, true);
  for (const SpecListFlag& flag : all_list_flags()) {
    if (flag.remove == nullptr) continue;
    const std::string name(flag.name);
    declare(syntax,
            {name + "-rm", flag.remove_metavar, "Remove " + std::string(flag.noun), flag.remove});
    declare(syntax,
            {name + "-add", flag.metavar,
             "Add or change " + std::string(flag.noun) + std::string(flag.add_note), flag.add});
  }
}

std::string SpecEdits::flag_of(const std::string& pointer) const {
  Json spec = Json::object();
  std::string flag;
  for (const Edit& edit : edits_) {
    const Json before = value_at(spec, pointer.c_str());
    const bool fits = edit.apply(spec, edit.text).ok();
    if (fits && value_at(spec, pointer.c_str()) != before) flag = edit.flag;
  }
  return flag;
}

std::vector<std::string*> SpecEdits::values_of(std::string_view flag) {
  std::vector<std::string*> values;
  for (Edit& edit : edits_) {
    if (edit.flag == flag) values.push_back(&edit.text);
  }
  return values;
}

Status SpecEdits::apply(Json& spec) const {
  for (const Edit& edit : edits_) ES_CHECK(edit.apply(spec, edit.text));
  return {};
}

}  // namespace es::client::cli
