#include "services/cli/stack/relative_binds.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/model/config_archive.h"
#include "core/model/mount.h"
#include "platform/linux/layers/layer_store.h"
#include "services/cli/client/document.h"
#include "services/cli/format/object_list.h"
#include "services/cli/spec/flag.h"
#include "services/cli/stack/bind_sources.h"

namespace es::cli {

namespace {

using compose::StackObject;

constexpr const char* kServiceMounts = "/TaskTemplate/ContainerSpec/Mounts";

// Names the volume of a path, and its configs: "home_mosquitto-data-5f1c09ab". The hash separates
// paths that look alike.
std::string bind_object_name(const std::string& stack, const std::string& relative_path) {
  constexpr size_t kMaxTextBytes = 48;  // the name of a config has at most 64
  constexpr size_t kHashDigits = 8;
  std::string text = stack + "_";
  for (const char c : relative_path) {
    if (is_alphanumeric(c))
      text += c;
    else if (is_alphanumeric(text.back()))
      text += '-';
  }
  text.resize(std::min(text.size(), kMaxTextBytes));
  if (is_alphanumeric(text.back())) text += '-';
  const std::string digest = layers::digest_of(stack + "/" + relative_path);
  return text + digest.substr(digest.size() - kHashDigits);
}

bool has_mount_of(const Json& spec, const std::string& source) {
  return std::ranges::any_of(value_at(spec, kServiceMounts), [&](const Json& mount) {
    return text_at(mount, "/Source") == source;
  });
}

struct RelativeBind {
  StackObject source;
  std::string path;         // absolute
  std::string object_name;  // of its volume; with a suffix, of its configs
  bool is_volume = false;
  bool is_kept = false;    // it stays a bind mount
  bool is_filled = false;  // a container has had the volume, and its configs stay as they are
  size_t part_count = 0;

  std::string part_name(size_t part) const { return object_name + "." + std::to_string(part); }
};

class BindResolver {
 public:
  BindResolver(EngineClient& engine, const std::string& stack) : engine_(engine), stack_(stack) {}

  Status run(const Console& console, std::vector<StackObject>& objects) {
    for (const StackObject& one : objects) {
      if (one.kind != kBindKind) continue;
      binds_.push_back({one, text_at(one.spec, "/Path"), bind_object_name(stack_, one.name),
                        text_at(one.spec, "/Use") == kBindAsVolume});
    }
    if (binds_.empty()) return {};
    ES_CHECK(read_cluster());
    std::vector<StackObject> resolved;
    for (RelativeBind& bind : binds_) {  // a directory comes before all that is in it
      ES_CHECK(decide(bind, objects));
      if (!bind.is_kept && !bind.is_filled) ES_CHECK(add_configs(bind, resolved));
    }
    for (StackObject& one : objects) {
      if (one.kind == "service") rewrite(one);
      if (one.kind != kBindKind) resolved.push_back(std::move(one));
    }
    objects = std::move(resolved);
    for (const RelativeBind& bind : binds_)
      console.out(one_line("Mounting " + bind.source.name + " " + choice_text(bind)) + "\n");
    return {};
  }

 private:
  Status read_cluster() {
    const std::string filter = query({{"filters", filters_document({stack_filter(stack_)})}});
    ES_CHECK(engine_.for_each("/services" + filter, [&](const Json& service) {
      deployed_[text_at(service, "/Spec/Name")] = value_at(service, "/Spec");
      return Status();
    }));
    return engine_.for_each("/tasks" + filter, [&](const Json& task) {
      if (text_at(task, "/Status/ContainerStatus/ContainerID").empty()) return Status();
      for (const Json& mount : value_at(task, "/Spec/ContainerSpec/Mounts"))
        opened_.insert(text_at(mount, "/Source"));
      return Status();
    });
  }

  const Json& deployed_spec(const std::string& service) const {
    return json::member(deployed_, service.c_str());
  }

  // A service that has data in the directory keeps it there, and others must see the same data.
  bool is_bound_already(const RelativeBind& bind, const std::vector<StackObject>& objects) const {
    for (const StackObject& one : objects) {
      if (!has_mount_of(deployed_spec(one.name), bind.path)) continue;
      for (const Json& mount : value_at(one.spec, kServiceMounts)) {
        if (mount.contains(compose::kRelativeMember) && text_at(mount, "/Source") == bind.path)
          return true;
      }
    }
    return false;
  }

  Status decide(RelativeBind& bind, const std::vector<StackObject>& objects) {
    const bool is_file = text_at(bind.source.spec, "/Use") == kBindAsFile;
    bool is_deployed = false;  // as a volume
    for (const Json& spec : deployed_) {
      if (is_file || !has_mount_of(spec, bind.object_name)) continue;
      is_deployed = true;
      const Json& configs = value_at(spec, "/TaskTemplate/ContainerSpec/Configs");
      const auto is_next_part = [&](const Json& config) {
        return text_at(config, "/ConfigName") == bind.part_name(bind.part_count);
      };
      while (std::ranges::any_of(configs, is_next_part)) ++bind.part_count;
    }
    // Its data must not vanish when the last service that writes is removed.
    bind.is_volume = bind.is_volume || is_deployed;
    bind.is_filled = is_deployed && opened_.contains(bind.object_name);
    bind.is_kept = !is_deployed && is_bound_already(bind, objects);
    for (const RelativeBind& outer : binds_) {
      if (is_deployed || bind.is_kept || !bind.is_volume ||
          path_below(outer.path, bind.path).empty())
        continue;
      bind.is_kept = outer.is_kept;
      if (!outer.is_filled) continue;
      return Error{Errc::kPrecondition,
                   bind.source.location + bind.source.name + " is in " + outer.source.name +
                       ", whose data is in volume " + outer.object_name +
                       "; a volume of its own would hide a part of that, so mount " +
                       outer.source.name + " instead"};
    }
    return {};
  }

  Status add_configs(RelativeBind& bind, std::vector<StackObject>& objects) const {
    const StackObject& source = bind.source;
    if (source.spec.contains("Error"))
      return invalid(source.location + text_at(source.spec, "/Error"));
    const std::string data = from_base64(text_at(source.spec, "/Data")).value_or("");
    for (bind.part_count = 0; bind.part_count * kBindPartBytes < data.size(); ++bind.part_count) {
      const std::string name = bind.part_name(bind.part_count);
      Json spec;
      spec["Name"] = name;
      spec["Labels"][kStackLabel] = stack_;
      spec["Data"] = base64(data.substr(bind.part_count * kBindPartBytes, kBindPartBytes));
      objects.push_back({"config", name, source.location + source.name + ": ", std::move(spec)});
    }
    return {};
  }

  Json volume_mount(const std::string& name, const std::string& target, bool is_read_only) const {
    Json mount;
    mount["Type"] = "volume";
    mount["Source"] = name;
    mount["Target"] = target;
    mount["ReadOnly"] = is_read_only;
    mount["VolumeOptions"]["NoCopy"] = true;  // a bind mount hides the files of the image, too
    mount["VolumeOptions"]["Labels"][kStackLabel] = stack_;
    return mount;
  }

  // `mount`: the bind mount that it replaces.
  void attach(const RelativeBind& bind, Json mount, Json& spec) const {
    const std::string target = normalized_path(text_at(mount, "/Target"));
    if (bind.is_kept) return container(spec)["Mounts"].push_back(std::move(mount));
    if (bind.is_volume)
      container(spec)["Mounts"].push_back(
          volume_mount(bind.object_name, target, flag_at(mount, "/ReadOnly")));
    const ArchiveTarget archive{bind.is_volume ? ArchiveUse::kFill : ArchiveUse::kMount, target};
    const Json& owner = value_at(bind.source.spec, "/Owner");
    const bool is_plain = owner.is_object();
    for (size_t part = 0; part < bind.part_count; ++part) {
      Json& config = container(spec)["Configs"].emplace_back();
      config["ConfigName"] = bind.part_name(part);
      config["File"] = is_plain ? owner : Json{{"UID", "0"}, {"GID", "0"}, {"Mode", 0444}};
      config["File"]["Name"] = is_plain ? target : config_target_of(archive, part);
    }
  }

  // A directory below a bound one may be a volume of its own, which must appear in both places.
  void attach_inner(const RelativeBind& outer, const Json& outer_mount,
                    std::set<std::string>& targets, StackObject& service) const {
    const std::string outer_target = normalized_path(text_at(outer_mount, "/Target"));
    for (const RelativeBind& inner : binds_) {
      const std::string rest = path_below(outer.path, inner.path);
      if (rest.empty() || !inner.is_volume || (inner.is_kept && outer.is_kept) ||
          !targets.insert(outer_target + rest).second)
        continue;
      Json mount = outer_mount;
      mount["Source"] = inner.path;
      mount["Target"] = outer_target + rest;
      attach(inner, std::move(mount), service.spec);
    }
    // It stays there when no service binds it any more.
    for (const Json& old : value_at(deployed_spec(service.name), kServiceMounts)) {
      const std::string rest = path_below(outer_target, text_at(old, "/Target"));
      const std::string name = text_at(old, "/Source");
      if (outer.is_volume && !rest.empty() &&
          name == bind_object_name(stack_, outer.source.name + rest) &&
          targets.insert(outer_target + rest).second)
        container(service.spec)["Mounts"].push_back(
            volume_mount(name, outer_target + rest, flag_at(outer_mount, "/ReadOnly")));
    }
  }

  void rewrite(StackObject& service) const {
    const Json mounts = value_at(service.spec, kServiceMounts);
    std::set<std::string> targets;
    for (const Json& mount : mounts) targets.insert(normalized_path(text_at(mount, "/Target")));
    container(service.spec).erase("Mounts");
    for (Json mount : mounts) {
      const auto bind = std::ranges::find(binds_, text_at(mount, "/Source"), &RelativeBind::path);
      if (mount.erase(compose::kRelativeMember) == 0 || bind == binds_.end()) {
        container(service.spec)["Mounts"].push_back(std::move(mount));
        continue;
      }
      attach(*bind, mount, service.spec);
      attach_inner(*bind, mount, targets, service);
    }
  }

  static std::string choice_text(const RelativeBind& bind) {
    const bool is_missing = flag_at(bind.source.spec, "/Missing");
    if (bind.is_kept)
      return "as a bind mount of " + bind.path + " on the node, which a deployed service keeps";
    if (!bind.is_volume)
      return "as a read-only " + text_at(bind.source.spec, "/Use") +
             " that travels with the stack" +
             (is_missing ? "; it does not exist, so it is empty" : "");
    return "as volume " + bind.object_name +
           (bind.is_filled ? ", which keeps its data; changes of the directory are not copied"
            : is_missing   ? ", which starts empty unless it exists"
                           : ", which is filled once from the directory unless it exists");
  }

  EngineClient& engine_;
  const std::string& stack_;
  std::vector<RelativeBind> binds_;  // by path
  Json deployed_ = Json::object();   // the specifications of the stack's services, by name
  std::set<std::string> opened_;     // the sources that its containers have mounted
};

}  // namespace

Status resolve_binds(const Console& console, EngineClient& engine, const std::string& stack,
                     std::vector<StackObject>& objects) {
  return BindResolver(engine, stack).run(console, objects);
}

}  // namespace es::cli
