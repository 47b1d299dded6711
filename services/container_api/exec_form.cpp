#include "services/container_api/exec_form.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/stack.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/user_database.h"
#include "services/json/lenient.h"
#include "services/json/read.h"

namespace es::container_api {

namespace {

// Up to kMaxIdleExecs (exec.cpp) forms stay in memory. The error message repeats the limit.
constexpr size_t kMaxExecFormBytes = 256 << 10;

// A name without a value removes the variable.
void set_variable(std::vector<std::string>& env, const std::string& text) {
  std::erase_if(env, [&](const std::string& one) {
    return cut_at(one, '=').first == cut_at(text, '=').first;
  });
  if (text.find('=') != text.npos) env.push_back(text);
}

}  // namespace

Result<ExecForm> read_exec_form(std::string_view body) {
  if (body.size() > kMaxExecFormBytes)
    return over_limit("the command and its environment are larger than 256 KiB");
  ES_TRY(const json::Json document, json::parse(body.empty() ? "{}" : body));
  ExecForm form;
  json::UnknownNames unknown;
  ES_CHECK(json::read(document, form, json::Path(unknown)));
  if (form.is_privileged)
    return unsupported(
        "privileged commands are not supported; give the service the capabilities with --cap-add");
  if (!form.dir.empty() && form.dir[0] != '/')
    return invalid("the working directory must be an absolute path");
  if (form.size.size() != 2) form.size.clear();
  return form;
}

Result<std::string> process_of(const ExecForm& form, const std::string& config_path,
                               const std::vector<std::string>& groups) {
  ES_TRY(const std::string text, os::read_file(config_path, json::kMaxTextBytes));
  ES_TRY(const json::Json config, json::parse(text));
  json::Json process = json::member(config, "process");
  if (!process.is_object()) return corrupt(config_path + " is damaged");
  ES_TRY(std::vector<std::string> env, json::texts_member(process, "env"));
  if (!form.user.empty()) {
    ES_TRY(const std::string rootfs, json::text_member(json::member(config, "root"), "path"));
    ES_TRY(const runtime::ContainerUser user, runtime::resolve_user_in(rootfs, form.user, groups));
    process["user"] = {
        {"uid", user.uid}, {"gid", user.gid}, {"additionalGids", user.additional_gids}};
    set_variable(env, "HOME=" + user.home);
  }
  const auto names_terminal = [](const std::string& one) { return one.starts_with("TERM="); };
  if (form.has_terminal && std::ranges::none_of(env, names_terminal))
    env.emplace_back("TERM=xterm");
  for (const std::string& one : form.env) set_variable(env, one);
  process["env"] = env;
  ES_TRY(const std::vector<std::string> own, json::texts_member(process, "args"));
  const auto pause = std::ranges::find(own, kPauseArgument);
  const bool runs_own = form.command.front() == kPauseArgument && pause != own.end();
  process["args"] = runs_own ? std::vector(pause + 1, own.end()) : form.command;
  process["terminal"] = form.has_terminal;
  if (!form.dir.empty()) process["cwd"] = form.dir;
  if (form.has_terminal && !form.size.empty())
    process["consoleSize"] = {{"height", form.size[0]}, {"width", form.size[1]}};
  return json::print(process);
}

}  // namespace es::container_api
