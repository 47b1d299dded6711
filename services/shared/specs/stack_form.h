#pragma once
// The JSON of a Stack in a request and in a bundle: a list of requests of Docker's API
// (docs/internals/formats/bundle.md#stacks). Signed bundles store it, so it cannot change. No other
// code knows the members that it adds to Docker's.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/stack_definition.h"
#include "services/shared/json/shape.h"

namespace es::specs {

struct StackObject {
  std::string kind;
  std::string name;
  std::string location;
  json::Json spec;

  static constexpr auto kFields = field_list(
      field(1, "Kind", &StackObject::kind), field(2, "Name", &StackObject::name),
      field(3, "Location", &StackObject::location), field(4, "Spec", &StackObject::spec));
};

// The services come last.
std::vector<StackObject> objects_of(const Stack& stack);
// Errors: kInvalid and kUnsupported, with the location of the object.
Result<Stack> stack_of(std::vector<StackObject> objects);

}  // namespace es::specs

namespace es::json {

template <>
struct Shape<Stack> {
  using Form = std::vector<specs::StackObject>;
  static Form to_form(const Stack& stack) { return specs::objects_of(stack); }
  static Result<Stack> from_form(Form form) { return specs::stack_of(std::move(form)); }
};

}  // namespace es::json
