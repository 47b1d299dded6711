#include "services/client/spec/mount_text.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

using json::Json;

Status read_flag(const KeyValue& field, Json& out) {
  const auto value = field.has_value ? parse_bool(field.value) : Result<bool>(true);
  if (!value.ok()) return invalid(field.key + ": " + value.error().message);
  out = *value;
  return {};
}

bool is_one_of(std::string_view text, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, text) > 0;
}

Status read_field(const KeyValue& field, Json& mount) {
  if (is_one_of(field.key, {"readonly", "ro"})) return read_flag(field, mount["ReadOnly"]);
  if (field.key == "volume-nocopy") return read_flag(field, mount["VolumeOptions"]["NoCopy"]);
  if (!field.has_value)
    return invalid("invalid field '" + field.key + "' must be a key=value pair");
  if (field.key == "type") {
    if (!is_one_of(field.value, {"bind", "tmpfs", "volume"}))
      return invalid("unknown mount type '" + field.value + "'; must be bind, tmpfs or volume");
    mount["Type"] = field.value;
  } else if (is_one_of(field.key, {"source", "src"})) {
    mount["Source"] = field.value;
  } else if (is_one_of(field.key, {"target", "dst", "destination"})) {
    mount["Target"] = field.value;
  } else if (field.key == "bind-propagation") {
    if (!is_one_of(field.value, {"rprivate", "private", "rshared", "shared", "rslave", "slave"}))
      return invalid(
          "bind-propagation must be rprivate, private, rshared, shared, rslave or slave");
    mount["BindOptions"]["Propagation"] = field.value;
  } else if (field.key == "volume-driver") {
    mount["VolumeOptions"]["DriverConfig"]["Name"] = field.value;
  } else if (field.key == "volume-opt") {
    mount["VolumeOptions"]["DriverConfig"]["Options"].update(key_values({field.value}));
  } else if (field.key == "volume-label") {
    mount["VolumeOptions"]["Labels"].update(key_values({field.value}));
  } else if (field.key == "tmpfs-size") {
    ES_TRY(mount["TmpfsOptions"]["SizeBytes"], parse_size(field.value));
  } else if (field.key == "tmpfs-mode") {
    ES_TRY(mount["TmpfsOptions"]["Mode"], parse_mode(field));
  } else if (field.key != "consistency") {  // only for Docker Desktop
    const bool is_docker_option = field.key.starts_with("volume-") ||
                                  field.key.starts_with("bind-") || field.key == "image-subpath";
    if (is_docker_option)
      return unsupported("the mount option " + field.key + " is not supported yet");
    return invalid("unexpected key '" + field.key + "' in '" + field.key + "=" + field.value + "'");
  }
  return {};
}

// Checks that the fields fit together, in any order.
Status validate_mount(const Json& mount) {
  const std::string type = mount["Type"];
  if (!mount.contains("Target")) return invalid("target is required");
  if (type == "bind" && !mount.contains("Source"))
    return invalid("source is required when type=bind");
  if (type == "tmpfs" && mount.contains("Source"))
    return invalid("source cannot be used when type=tmpfs");
  for (const std::string kind : {"Bind", "Tmpfs", "Volume"}) {
    if (type != lowered(kind) && mount.contains(kind + "Options"))
      return invalid("cannot mix '" + lowered(kind) + "-*' options with mount type '" + type + "'");
  }
  return {};
}

}  // namespace

Result<Json> parse_mount(std::string_view text) {
  ES_TRY(const auto fields, split_csv(text));
  Json mount{{"Type", "volume"}};  // Docker's default
  for (const std::string& field : fields) {
    KeyValue pair = split_key_value(field);
    pair.key = lowered(pair.key);
    ES_CHECK(read_field(pair, mount));
  }
  ES_CHECK(validate_mount(mount));
  return mount;
}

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

}  // namespace es::client
