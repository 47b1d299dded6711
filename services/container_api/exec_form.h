#pragma once
// ExecForm: the command that a client wants to run in a container.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "services/json/json.h"

namespace es::container_api {

struct ExecForm {
  std::vector<std::string> command;
  std::vector<std::string> env;
  std::string user;
  std::string dir;
  bool has_input = false;
  bool has_output = false;
  bool has_errors = false;
  bool has_terminal = false;
  bool is_detached = false;
  bool is_privileged = false;
  std::vector<uint32_t> size;  // rows and columns, or empty

  static constexpr auto fields() {
    using E = ExecForm;
    return field_list(
        field(1, "Cmd", &E::command), field(2, "Env", &E::env), field(3, "User", &E::user),
        field(4, "WorkingDir", &E::dir), field(5, "AttachStdin", &E::has_input),
        field(6, "AttachStdout", &E::has_output), field(7, "AttachStderr", &E::has_errors),
        field(8, "Tty", &E::has_terminal), field(9, "Detach", &E::is_detached),
        field(10, "Privileged", &E::is_privileged), field(11, "ConsoleSize", &E::size));
  }
};

// Errors: kInvalid, kLimit, kUnsupported.
Result<ExecForm> read_exec_form(std::string_view body);

// Returns the OCI process from the container's config.json as JSON, with the changes of the form.
// `groups`: those of the task. Reads files. Errors: kInvalid, kIo.
Result<std::string> process_of(const ExecForm& form, const std::string& config_path,
                               const std::vector<std::string>& groups);

}  // namespace es::container_api
