#include "services/client/stack/stack_objects.h"

#include "core/model/stack.h"
#include "services/client/console/document.h"

namespace es::client {

Result<StackObjects> objects_in_stack(EngineClient& engine, const std::string& kind,
                                      const std::string& stack) {
  StackObjects objects;
  const bool is_network = kind == "network";
  ES_CHECK(engine.for_each(
      "/" + kind + "s" + query({{"filters", filters_document({stack_filter(stack)})}}),
      [&](const Json& one) {
        objects[text_at(one, is_network ? "/Name" : "/Spec/Name")] =
            text_at(one, is_network ? "/Id" : "/ID");
        return Status();
      }));
  return objects;
}

Status remove_objects(const Console& console, EngineClient& engine, const std::string& kind,
                      const StackObjects& objects) {
  Status first;
  for (const auto& [name, id] : objects) {
    console.out("Removing " + kind + " " + name + "\n");
    const auto removed = engine.remove("/" + kind + "s/" + id);
    if (!removed.ok() && first.ok()) first = removed.error();
  }
  return first;
}

std::string stack_filter(const std::string& stack) {
  return std::string("label=") + kStackLabel + "=" + stack;
}

}  // namespace es::client
