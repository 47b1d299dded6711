#include "services/cli/args/file_text.h"

#include "core/base/ascii.h"
#include "services/cli/args/values.h"
#include "services/json/json.h"

namespace es::cli {

Result<json::Json> parse_file_reference(std::string_view text, const char* name_member) {
  ES_TRY(auto fields, split_csv(text));
  if (fields.size() == 1 && !split_key_value(text).has_value) fields[0] = "source=" + fields[0];
  std::string source;
  json::Json file{{"Name", ""}, {"UID", "0"}, {"GID", "0"}, {"Mode", 0444}};
  for (const std::string& field : fields) {
    const KeyValue pair = split_key_value(field);
    const std::string key = pair.has_value ? lowered(pair.key) : "";
    if (key == "source" || key == "src") {
      source = pair.value;
    } else if (key == "target") {
      file["Name"] = pair.value;
    } else if (key == "uid" || key == "gid") {
      file[key == "uid" ? "UID" : "GID"] = pair.value;
    } else if (key == "mode") {
      ES_TRY(file["Mode"], parse_mode(pair));
    } else {
      return invalid("must be NAME or source=NAME[,target=FILE][,uid=N][,gid=N][,mode=0400]");
    }
  }
  if (source.empty()) return invalid("source is required");
  if (file["Name"] == "") file["Name"] = source;
  return json::Json{{"File", std::move(file)}, {name_member, source}};
}

}  // namespace es::cli
