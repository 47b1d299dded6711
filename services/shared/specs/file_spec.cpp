#include "services/shared/specs/file_spec.h"

#include <optional>
#include <utility>

#include "core/base/base64.h"
#include "services/shared/specs/shapes.h"

namespace es::specs {

namespace {

struct DriverForm {
  std::string name;
  static constexpr auto kFields = field_list(field(1, "Name", &DriverForm::name));
  bool operator==(const DriverForm&) const = default;
};
struct FileForm {
  std::string name;
  Labels labels;
  std::string data;  // in base 64
  DriverForm driver;
  DriverForm templating;
  static constexpr auto kFields =
      field_list(field(1, "Name", &FileForm::name), field(2, "Labels", &FileForm::labels),
                 field(3, "Data", &FileForm::data), field(4, "Driver", &FileForm::driver),
                 field(5, "Templating", &FileForm::templating));
};

}  // namespace

Result<FileSpec> read_file_spec(const Json& body, FileKind kind) {
  ES_TRY(FileForm form, json::read_known<FileForm>(body));
  if (!form.driver.name.empty())
    return unsupported("secret drivers are plugins, which are not supported");
  const bool is_template = !form.templating.name.empty();
  if (is_template && form.templating.name != kTemplateDriver)
    return invalid("the template driver must be \"golang\"");
  std::optional<std::string> data = from_base64(form.data);
  if (!data) return invalid("Data: must be base64-encoded");
  return FileSpec{kind, std::move(form.name), std::move(form.labels), std::move(*data),
                  is_template};
}

Json write_file_spec(const FileSpec& spec) {
  return json::write(FileForm{
      spec.name, spec.labels, base64(spec.data), {}, {spec.is_template ? kTemplateDriver : ""}});
}

}  // namespace es::specs
