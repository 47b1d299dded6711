#include "services/client/cli/args/common_flags.h"

#include "services/client/console/human.h"
#include "services/client/spec/values.h"

namespace es::client::cli {

void ListOptions::declare(Syntax& syntax) {
  syntax.value("f,filter", "KEY=VALUE", "Show only items that match",
               [this](const std::string& text) -> Status {
                 const size_t equals = text.find('=');
                 if (equals == std::string::npos || equals == 0)
                   return invalid("must be KEY=VALUE");
                 if (!is_utf8(text)) return invalid("must be UTF-8 text");
                 filters.push_back(text);
                 return {};
               });
  declare_format(syntax, format);
  syntax.flag(quiet, "q,quiet", "Show only IDs");
}

void ListOptions::declare_for_tasks(Syntax& syntax) {
  declare(syntax);
  syntax.flag(no_trunc, "no-trunc", "Do not shorten IDs, image names and errors");
  syntax.flag(no_resolve, "no-resolve", "Show IDs instead of names");
}

void declare_availability(Syntax& syntax, std::string& availability) {
  const std::string note = availability.empty() ? "" : " (default " + availability + ")";
  syntax.value("availability", "AVAILABILITY", "Node availability: active, pause or drain" + note,
               parse_into(availability, one_of({"active", "pause", "drain"})));
}

void declare_node_addresses(Syntax& syntax, std::string& advertise, std::string& listen) {
  syntax.text(advertise, "advertise-addr", "IP[:PORT]",
              "Address at which other nodes reach this one (default: detected)");
  syntax.text(listen, "listen-addr", "IP[:PORT]",
              "Address to listen on (default: the daemon's --listen-addr)");
}

void InspectOptions::declare(Syntax& syntax, bool has_pretty) {
  syntax.text(format, "f,format", "FORMAT", "Output format: json, or a template such as '{{.ID}}'");
  if (has_pretty) syntax.flag(pretty, "pretty", "Print a human-readable summary");
}

void WaitOptions::declare(Syntax& syntax) {
  syntax.flag(detach, "d,detach", "Do not wait for the service to converge");
  syntax.flag(quiet, "q,quiet", "Do not show progress");
}

void declare_format(Syntax& syntax, std::string& format) {
  syntax.text(format, "format", "FORMAT",
              "Output format: table, json, or a template such as '{{.ID}}' or "
              "'table {{.ID}}\\t{{.Name}}'");
}

void declare_stacks(Syntax& syntax, bundles::StackOptions& to) {
  syntax.value("s,stack", "NAME=FILE", "Add a compose file to the stack NAME; can be repeated",
               [&to](const std::string& text) -> Status {
                 const KeyValue stack = split_key_value(text);
                 if (stack.key.empty() || stack.value.empty()) return invalid("must be NAME=FILE");
                 to.files[stack.key].push_back(stack.value);
                 return {};
               });
  syntax.texts(to.env_files, "env-file", "FILE",
               "Read the variables of the compose files from this file (default .env)");
  syntax.flag(to.with_registry_auth, "with-registry-auth",
              "Add your logins for the registries of the stacks, sealed to the site's key");
  syntax.flag(to.builds, "build",
              "Have this machine's Docker or Podman build the images of the stacks");
  syntax.texts(to.platforms, "platform", "OS/ARCH",
               "Build for this platform; can be repeated (default linux/arm64)");
}

void declare_bind_options(Syntax& syntax, BindOptions& options) {
  syntax.flag(
      options.replaces_files, "replace-files",
      "Replace the relative bind mounts as a whole, and set what containers have written aside");
  syntax.value("on-conflict", "VERSION",
               "Which file counts if a container has changed it, too: project or board",
               [&options](const std::string& text) {
                 return !text.empty() && from_string(text, options.on_conflict)
                            ? Status()
                            : invalid("must be project or board");
               });
}

void declare_backup_contents(Syntax& syntax, bool& has_images, bool& has_volumes,
                             bool& has_bind_volumes) {
  const auto negated = [](const std::string& text) -> Result<bool> {
    ES_TRY(const bool is_set, parse_bool(text));
    return !is_set;
  };
  syntax.toggle("no-images", "Leave out the loaded images", parse_into(has_images, negated));
  syntax.toggle("no-volumes", "Leave out the data of volumes", parse_into(has_volumes, negated));
  syntax.flag(has_bind_volumes, "bind-volumes",
              "Accepted for earlier scripts; a backup has these volumes anyway");
  syntax.hide("bind-volumes");
}

}  // namespace es::client::cli
