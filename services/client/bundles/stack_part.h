#pragma once
// The part of a bundle that has a stack (docs/internals/formats/bundle.md#stacks).

#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "services/client/stack/project_path.h"

namespace es::client::bundles {

// The first object of the part has these members, too.
struct StackSender {
  std::string user;
  std::string commit;
  bool is_forced = false;
  Labels logins = {};

  static constexpr auto kFields = field_list(
      field(1, "User", &StackSender::user), field(2, "Commit", &StackSender::commit),
      field(3, "Forced", &StackSender::is_forced), field(4, "Logins", &StackSender::logins));
};

struct StackPart {
  ProjectStack project;
  StackSender sender;
};

// The part has no locations, because they name the sender's files. Pre: the stack has a service.
std::string print_stack_part(const StackPart& part);

// The location of each object is its kind and its name. Errors: kInvalid, kUnsupported.
Result<StackPart> parse_stack_part(std::string_view text);

}  // namespace es::client::bundles
