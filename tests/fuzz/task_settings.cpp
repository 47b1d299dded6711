// The values of the labels with a task's settings, and the CDI specifications that they name.

#include "core/model/task_settings.h"

#include "core/model/label_registry.h"
#include "services/daemon/cdi/specification.h"
#include "services/shared/json/json.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace es;
  const std::string text(fuzz::Input(data, size).view());
  for (const char* name :
       {kDevicesLabel, kDeviceRulesLabel, kGroupAddLabel, kShmSizeLabel, kSecurityOptLabel}) {
    const Labels labels{{name, text}};
    ES_ASSERT(check_labels(LabelPlace::kContainer, labels).ok() ||
              task_settings_of(labels) == TaskSettings());
  }
  runtime::ContainerEdits edits;
  if (const auto file = daemon::cdi::parse_specification(text, "fuzz"); file.ok())
    static_cast<void>(daemon::cdi::add_edits(*file, edits));
  return 0;
}
