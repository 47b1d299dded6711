#include "services/cli/stack/shared_data.h"

#include <algorithm>

#include "core/model/host_path.h"
#include "core/model/volume.h"
#include "services/cli/client/document.h"
#include "services/json/lenient.h"

namespace es::cli {

namespace {

bool shares_data(const Json& first, const Json& second) {
  constexpr const char* kMounts = "/TaskTemplate/ContainerSpec/Mounts";
  for (const Json& a : value_at(first, kMounts)) {
    for (const Json& b : value_at(second, kMounts)) {
      const std::string path = text_at(a, "/Source");
      const bool is_read_only_bind =
          text_at(a, "/Type") == "bind" && flag_at(a, "/ReadOnly") && flag_at(b, "/ReadOnly");
      const bool is_file = value_at(a, "/VolumeOptions/Labels").contains(kSingleFileLabel);
      if (!path.empty() && !is_read_only_bind && !is_file && is_within(text_at(b, "/Source"), path))
        return true;
    }
  }
  return false;
}

}  // namespace

void label_shared_data(std::vector<compose::StackObject>& objects) {
  std::vector<compose::StackObject*> sharing;
  for (compose::StackObject& one : objects) {
    if (one.kind == "service" &&
        std::ranges::any_of(objects, [&](const compose::StackObject& other) {
          return &other != &one &&
                 (shares_data(one.spec, other.spec) || shares_data(other.spec, one.spec));
        }))
      sharing.push_back(&one);
  }
  for (compose::StackObject* one : sharing) {
    if (one != sharing.back()) one->spec["Labels"][kPlaceAfterLabel] = sharing.back()->name;
  }
}

}  // namespace es::cli
