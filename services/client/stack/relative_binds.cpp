#include "services/client/stack/relative_binds.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/config_archive.h"
#include "core/model/mount.h"
#include "core/model/task_settings.h"
#include "core/model/volume.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/layer_store.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/spec/flag.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/file_image.h"
#include "services/client/stack/merge_preview.h"
#include "services/client/stack/mount_changes.h"
#include "services/client/stack/stack_objects.h"

namespace es::client {

namespace {

using compose::StackObject;

constexpr const char* kServiceMounts = "/TaskTemplate/ContainerSpec/Mounts";
constexpr size_t kMaxBindTextBytes = 48;  // the name of a config has at most 64
constexpr size_t kHashDigits = 8;

// Names the volume of a path, and its configs: "home_mosquitto-data-5f1c09ab". The hash separates
// paths that look alike.
std::string bind_object_name(const std::string& stack, const std::string& relative_path) {
  std::string text = stack + "_";
  for (const char c : relative_path) {
    if (is_alphanumeric(c))
      text += c;
    else if (is_alphanumeric(text.back()))
      text += '-';
  }
  text.resize(std::min(text.size(), kMaxBindTextBytes));
  if (is_alphanumeric(text.back())) text += '-';
  const std::string digest = layers::digest_of(stack + "/" + relative_path);
  return text + digest.substr(digest.size() - kHashDigits);
}

bool has_mount_of(const Json& spec, const std::string& source) {
  return std::ranges::any_of(value_at(spec, kServiceMounts), [&](const Json& mount) {
    return text_at(mount, "/Source") == source;
  });
}

// How the content of a path reaches the nodes: in configs, or in an image.
struct Delivery {
  ArchiveUse use = ArchiveUse::kMount;
  size_t part_count = 0;
  std::string image = {};  // its name, and once it is loaded, its digest
  uint64_t serial = 0;     // see ArchiveTarget
  ConflictChoice on_conflict = ConflictChoice::kNone;
  // Of the deployed parts. After a rollback, their names belong to later versions.
  std::vector<std::string> config_ids = {};
  std::string choices_id =
      {};                    // This is the deployed config with the MergeChoices, if there is one.
  std::string choices = {};  // These are the encoded MergeChoices that the deploy sends.
};

struct RelativeBind {
  BoundPath source;
  std::string path;         // absolute
  std::string object_name;  // with a suffix, the name of its configs and of a file's volume
  bool is_file = false;
  bool is_volume = false;
  bool is_kept = false;                             // it stays a bind mount
  bool is_opened = false;                           // a container has had the volume
  std::vector<schema::VolumeOverview> copies = {};  // see copies_with_data()
  std::optional<Delivery> deployed = {};            // as a volume
  Delivery delivery = {};
  bool is_shared = false;  // several services see it, so they need one node from the start

  std::string part_name(size_t part) const { return object_name + "." + std::to_string(part); }
  std::string choices_name() const { return object_name + ".keep"; }
  std::string volume_name() const { return is_file ? object_name + "-file" : object_name; }
  bool is_plain() const { return !is_volume && source.content.owner; }
  std::string data() const {
    const ProjectPath& content = source.content;
    return from_base64(is_volume && !content.archive.empty() ? content.archive : content.data)
        .value_or("");
  }
};

class BindResolver {
 public:
  BindResolver(const Console& console, EngineClient& engine, const std::string& stack,
               const schema::ReleaseRequest& request, std::vector<Merge>& merges)
      : console_(console), engine_(engine), stack_(stack), request_(request), merges_(merges) {}

  Status run(const std::string& endpoint, bool is_forced, std::vector<StackObject>& objects) {
    ES_TRY(std::vector<BoundPath> paths, bound_paths_of(objects));
    for (BoundPath& one : paths) {
      // The bundles of earlier versions have the user's word only here.
      is_forced = is_forced || one.content.is_forced;
      RelativeBind& bind = binds_.emplace_back();
      bind.path = one.content.path;
      bind.object_name = bind_object_name(stack_, one.name);
      bind.is_file = one.content.is_file();
      bind.is_volume = one.content.is_writable();
      bind.source = std::move(one);
    }
    ES_CHECK(read_cluster());
    std::vector<StackObject> resolved;
    for (RelativeBind& bind : binds_) {  // a directory comes before all that is in it
      ES_CHECK(decide(bind, objects));
      console_.out(one_line("Mounting " + bind.source.name + " " + choice_text(bind)) + "\n");
      if (!bind.is_kept) ES_CHECK(plan_delivery(bind, resolved));
      ES_CHECK(check_orphans(bind, objects));
    }
    // No image is sent for a deploy that is refused.
    for (StackObject one : objects) {
      const auto deployed = deployed_.find(one.name);
      if (is_forced || one.kind != "service" || deployed == deployed_.end()) continue;
      ES_CHECK(rewrite(one));
      ES_CHECK(check_keeps_data(engine_, stack_, deployed->second, one));
    }
    if (binds_.empty()) return {};
    for (RelativeBind& bind : binds_) {
      if (const Status loaded = load_image(endpoint, bind); !loaded.ok())
        return prefixed(bind.source.location + bind.source.name + ": ", loaded.error());
    }
    for (StackObject& one : objects) {
      if (one.kind == "service") ES_CHECK(rewrite(one));
      if (one.kind != kBindKind) resolved.push_back(std::move(one));
    }
    objects = std::move(resolved);
    return {};
  }

 private:
  Status read_cluster() {
    const std::string filter = query({{"filters", filters_document({stack_filter(stack_)})}});
    ES_CHECK(engine_.for_each("/services" + filter, [&](const Json& service) {
      deployed_[text_at(service, "/Spec/Name")] = {
          ServiceId::parse(text_at(service, "/ID")).value_or(ServiceId()),
          value_at(service, "/Spec")};
      return Status();
    }));
    if (binds_.empty()) return {};
    ES_TRY(copies_, copies_with_data(engine_, stack_.substr(0, kMaxBindTextBytes)));
    return engine_.for_each("/tasks" + filter, [&](const Json& task) {
      if (text_at(task, "/Status/ContainerStatus/ContainerID").empty()) return Status();
      for (const Json& mount : value_at(task, "/Spec/ContainerSpec/Mounts"))
        writers_[text_at(mount, "/Source")] +=
            text_at(task, "/Status/State") == "running" && !flag_at(mount, "/ReadOnly");
      return Status();
    });
  }

  const Json& deployed_spec(const std::string& service) const {
    static const Json kNone;
    const auto found = deployed_.find(service);
    return found == deployed_.end() ? kNone : found->second.spec;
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

  // Returns what a deployed service merges into the volume; nothing if none mounts that.
  std::optional<Delivery> find_delivery(const RelativeBind& bind) const {
    for (const auto& [name, service] : deployed_) {
      const Json& spec = service.spec;
      if (!has_mount_of(spec, bind.volume_name())) continue;
      Delivery found{ArchiveUse::kFill};
      for (const Json& config : value_at(spec, "/TaskTemplate/ContainerSpec/Configs")) {
        if (text_at(config, "/ConfigName") != bind.part_name(found.part_count)) continue;
        const ArchiveTarget target = parse_archive_target(text_at(config, "/File/Name"))
                                         .value_or(ArchiveTarget{found.use, {}});
        found.use = target.use;
        found.serial = target.serial;
        found.on_conflict = target.on_conflict;
        found.config_ids.push_back(text_at(config, "/ConfigID"));
        ++found.part_count;
      }
      for (const Json& label : value_at(spec, "/TaskTemplate/ContainerSpec/Labels")) {
        const std::optional<FileImage> image = parse_file_image(text_of(label));
        if (image && image->reference.starts_with(file_image_repository(stack_, bind.source.name)))
          found = {image->target.use, 0, image->reference, image->target.serial,
                   image->target.on_conflict};
      }
      for (const Json& config : value_at(spec, "/TaskTemplate/ContainerSpec/Configs")) {
        if (text_at(config, "/ConfigName") == bind.choices_name())
          found.choices_id = text_at(config, "/ConfigID");
      }
      return found;
    }
    return std::nullopt;
  }

  Status decide(RelativeBind& bind, const std::vector<StackObject>& objects) {
    // A fresh checkout may lack a file that was deployed before.
    if (bind.source.content.is_missing) {
      bind.is_file = true;
      bind.is_file = find_delivery(bind).has_value();
    }
    bind.deployed = find_delivery(bind);
    std::ranges::copy_if(copies_, std::back_inserter(bind.copies),
                         [&](const auto& copy) { return copy.name == bind.volume_name(); });
    // Its data must not vanish when the last service that writes is removed, or gets `:ro`.
    const bool is_deployed = bind.deployed.has_value();
    bind.is_volume = bind.is_volume || is_deployed || !bind.copies.empty();
    bind.is_shared = std::ranges::count_if(objects,
                                           [&](const StackObject& one) {
                                             return has_mount_of(one.spec, bind.path);
                                           }) > 1 ||
                     std::ranges::any_of(binds_, [&](const RelativeBind& outer) {
                       return !path_below(outer.path, bind.path).empty();
                     });
    bind.is_opened = is_deployed && writers_.contains(bind.volume_name());
    bind.is_kept = !is_deployed && is_bound_already(bind, objects);
    for (const RelativeBind& outer : binds_) {
      if (is_deployed || bind.is_kept || !bind.is_volume || bind.is_file ||
          path_below(outer.path, bind.path).empty())
        continue;
      bind.is_kept = outer.is_kept;
      if (!outer.is_opened) continue;
      return precondition(bind.source.location + bind.source.name + " is in " + outer.source.name +
                          ", whose data is in volume " + outer.object_name +
                          "; a volume of its own would hide a part of that, so mount " +
                          outer.source.name + " instead");
    }
    return {};
  }

  Status read_deployed_configs() {
    std::vector<std::string> ids;
    for (const RelativeBind& one : binds_) {
      const Delivery delivery = find_delivery(one).value_or(Delivery());
      for (const std::string& id : delivery.config_ids) ids.push_back("id=" + id);
      if (!delivery.choices_id.empty()) ids.push_back("id=" + delivery.choices_id);
    }
    return engine_.for_each(
        "/configs" + query({{"filters", filters_document(ids)}}), [&](const Json& one) {
          configs_[text_at(one, "/ID")] = from_base64(text_at(one, "/Spec/Data")).value_or("");
          return Status();
        });
  }

  // Returns the joined contents of deployed configs. An empty ID has none.
  Result<std::string> content_of(const std::vector<std::string>& ids) {
    std::string data;
    for (const std::string& id : ids) {
      if (!id.empty() && !configs_.contains(id)) ES_CHECK(read_deployed_configs());
      data += configs_[id];
    }
    return data;
  }

  // The same content is merged again if the last merge has left something to the user's word.
  bool needs_new_merge(const RelativeBind& bind, const Delivery& deployed,
                       const std::string& old_data) const {
    const ProjectPath& source = bind.source.content;
    const bool has_choice = source.on_conflict != ConflictChoice::kNone;
    const bool has_conflict =
        std::ranges::any_of(bind.copies, [](const auto& one) { return one.conflict.has_value(); });
    const bool has_new_word = has_choice && source.on_conflict != deployed.on_conflict;
    return source.replaces || (has_conflict && (has_choice || !request_.origin.bundle)) ||
           (has_new_word && !deployed.choices_id.empty()) ||
           (source.image.empty() ? old_data != bind.data()
                                 : !deployed.image.starts_with(source.image + "@"));
  }

  Status plan_merge(RelativeBind& bind) {
    const ProjectPath& source = bind.source.content;
    if (source.replaces && writers_[bind.volume_name()] > 1)
      return precondition(bind.source.location + "several tasks write to " + bind.source.name +
                          ", and one would go on while it is replaced; run `edgeswarm stack stop " +
                          stack_ + "` first");
    Delivery& delivery = bind.delivery;
    delivery.use = source.replaces ? ArchiveUse::kReplace : ArchiveUse::kFill;
    // The time keeps the number rising after a rollback, and after `stack rm`.
    delivery.serial = std::max(bind.deployed.value_or(Delivery()).serial + 1,
                               static_cast<uint64_t>(console_.now().ns / milliseconds(1).ns));
    delivery.on_conflict = source.on_conflict;
    const std::string old_copy =
        bind.volume_name() + ".replaced-" + std::to_string(delivery.serial);
    if (bind.copies.empty()) return {};
    if (source.replaces) {
      console_.out("  the old data becomes volume " + old_copy +
                   "; `volume restore --from-volume` brings it back\n");
      return {};
    }
    merges_.push_back(
        {{bind.source, old_copy, !request_.origin.bundle, bind.deployed.has_value()}, bind.copies});
    ES_TRY(std::optional<MergeChoices> choices, describe_merge(console_, engine_, merges_.back()));
    if (!choices) return {};
    choices->serial = delivery.serial;
    delivery.choices = wire::encode(*choices);
    return {};
  }

  Status plan_delivery(RelativeBind& bind, std::vector<StackObject>& objects) {
    const ProjectPath& source = bind.source.content;
    const Delivery deployed = bind.deployed.value_or(Delivery());
    ES_TRY(const std::string old_data, content_of(deployed.config_ids));
    const bool is_absent = bind.deployed && source.is_missing;
    if (!is_absent && !source.error.empty()) return invalid(bind.source.location + source.error);
    if (bind.deployed && (is_absent || !needs_new_merge(bind, deployed, old_data))) {
      bind.delivery = deployed;
      ES_TRY(bind.delivery.choices, content_of({deployed.choices_id}));
    } else if (bind.is_volume) {
      ES_CHECK(plan_merge(bind));
    }
    if (!is_absent) bind.delivery.image = source.image;
    add_configs(bind, is_absent ? old_data : bind.data(), objects);
    return {};
  }

  // At its next start, a service that the deploy does not update would bring the old files back.
  Status check_orphans(const RelativeBind& bind, const std::vector<StackObject>& objects) const {
    if (!bind.deployed || bind.deployed->serial == bind.delivery.serial) return {};
    for (const auto& [name, service] : deployed_) {
      const Json& spec = service.spec;
      const bool is_pruned = request_.prunes && std::ranges::count(request_.spared, name) == 0;
      if (has_mount_of(spec, bind.volume_name()) && !is_pruned &&
          std::ranges::count(objects, name, &StackObject::name) == 0 &&
          !value_at(spec, "/TaskTemplate/ContainerSpec/Labels").contains(kOneOffLabel))
        return precondition(
            bind.source.location + "service " + name + " binds " + bind.source.name +
            ", too, but is not in this deploy; enable its profile, or remove the service");
    }
    return {};
  }

  // A dry run has no endpoint, and gets a digest that no image has.
  Status load_image(const std::string& endpoint, RelativeBind& bind) {
    std::string& image = bind.delivery.image;
    if (image.empty() || image.find('@') != image.npos) return {};
    ES_TRY(auto loaded, list_loaded_images(engine_, {image}));
    if (loaded.empty() && !endpoint.empty()) {
      if (bind.source.content.sealed)
        return not_found("its image " + image + " is gone; try again");
      console_.out(one_line("Sending " + bind.source.name) + "\n");
      ES_TRY(const auto archive, open_file_image(bind.source.content));
      ES_TRY(const http::Response response, upload_archive(endpoint, *archive, load_request(true)));
      ES_CHECK(print_load_response(console_, response.body, true));
      ES_TRY(loaded, list_loaded_images(engine_, {image}));
      if (loaded.empty()) return not_found("its image " + image + " is gone; try again");
    }
    image += "@" + (loaded.empty() ? layers::digest_of(image) : loaded[0].digest);
    return {};
  }

  void add_configs(RelativeBind& bind, const std::string& data,
                   std::vector<StackObject>& objects) const {
    const auto add = [&](const std::string& name, const std::string& content) {
      Json spec;
      spec["Name"] = name;
      spec["Labels"][kStackLabel] = stack_;
      spec["Data"] = base64(content);
      objects.push_back(
          {"config", name, bind.source.location + bind.source.name + ": ", std::move(spec)});
    };
    for (size_t& part = bind.delivery.part_count = 0; part * kBindPartBytes < data.size(); ++part)
      add(bind.part_name(part), data.substr(part * kBindPartBytes, kBindPartBytes));
    if (!bind.delivery.choices.empty()) add(bind.choices_name(), bind.delivery.choices);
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

  // The label that lets its node create the directory stays, too, so that the task is not restarted.
  void keep_bind_mount(const RelativeBind& bind, Json mount, Json& spec) const {
    container(spec)["Mounts"].push_back(std::move(mount));
    const std::string created = text_of(json::member(
        value_at(deployed_spec(text_at(spec, "/Name")), "/TaskTemplate/ContainerSpec/Labels"),
        kCreateHostPathsLabel));
    if (std::ranges::count(split_nonempty(created, ','), bind.path) == 0) return;
    Json& label = container(spec)["Labels"][kCreateHostPathsLabel];
    std::string paths = created;
    const std::string wanted = text_of(label);
    for (const std::string_view path : split_nonempty(wanted, ',')) {
      if (std::ranges::count(split_nonempty(created, ','), path) == 0)
        paths.append(",").append(path);
    }
    label = paths;
  }

  // `mount`: the bind mount that it replaces.
  void attach(const RelativeBind& bind, Json mount, Json& spec) const {
    const std::string target = normalized_path(text_at(mount, "/Target"));
    if (bind.is_kept) return keep_bind_mount(bind, std::move(mount), spec);
    if (bind.is_volume) {
      Json volume = volume_mount(bind.volume_name(), target, flag_at(mount, "/ReadOnly"));
      if (bind.is_file)
        volume["VolumeOptions"]["Labels"][kSingleFileLabel] = "true";
      else if (!bind.is_shared && (bind.delivery.part_count > 0 || !bind.delivery.image.empty()) &&
               (!bind.source.content.image.empty() || !bind.source.content.files.empty()))
        volume["VolumeOptions"]["Labels"][kProjectFilesLabel] = "true";
      container(spec)["Mounts"].push_back(std::move(volume));
    }
    const ArchiveTarget archive{bind.delivery.use, target, bind.delivery.serial,
                                bind.delivery.on_conflict};
    if (!bind.delivery.image.empty()) {
      Json& labels = container(spec)["Labels"];
      size_t index = 0;
      while (labels.contains(kFileImageLabelPrefix + std::to_string(index))) ++index;
      labels[kFileImageLabelPrefix + std::to_string(index)] =
          bind.delivery.image + " " + config_target_of(archive, 0);
    }
    const PlainFileOwner root{"0", "0", 0444};
    const auto add_config = [&](const std::string& name, const PlainFileOwner& owner,
                                const std::string& path) {
      Json& config = container(spec)["Configs"].emplace_back();
      config["ConfigName"] = name;
      config["File"] = {
          {"UID", owner.uid}, {"GID", owner.gid}, {"Mode", owner.mode}, {"Name", path}};
    };
    for (size_t part = 0; part < bind.delivery.part_count; ++part) {
      if (bind.is_plain())
        add_config(bind.part_name(part), bind.source.content.owner.value_or(root), target);
      else
        add_config(bind.part_name(part), root, config_target_of(archive, part));
    }
    if (!bind.delivery.choices.empty())
      add_config(bind.choices_name(), root, config_target_of({ArchiveUse::kChoices, target}, 0));
  }

  // A directory below a bound one may be a volume of its own, which must appear in both places.
  void attach_inner(const RelativeBind& outer, const Json& outer_mount,
                    std::set<std::string>& targets, StackObject& service) const {
    const std::string outer_target = normalized_path(text_at(outer_mount, "/Target"));
    for (const RelativeBind& inner : binds_) {
      const std::string rest = path_below(outer.path, inner.path);
      // A mount point would keep a program from replacing the file in its directory.
      if (rest.empty() || !inner.is_volume || (inner.is_file && outer.is_volume) ||
          (inner.is_kept && outer.is_kept) || !targets.insert(outer_target + rest).second)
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

  Status rewrite(StackObject& service) const {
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
    if (!value_at(service.spec, "/TaskTemplate/ContainerSpec/Labels")
             .contains(kFileImageLabelPrefix + std::to_string(kMaxFileImages)))
      return {};
    return invalid(service.location + "it binds more than " + std::to_string(kMaxFileImages) +
                   " paths with over 1 MiB each; bind a directory that has several of them");
  }

  static std::string choice_text(const RelativeBind& bind) {
    const bool is_missing = bind.source.content.is_missing;
    if (bind.is_kept)
      return "as a bind mount of " + bind.path + " on the node, which a deployed service keeps";
    if (!bind.is_volume)
      return "as a read-only " + std::string(to_string(bind.source.content.use)) +
             " that travels with the stack" +
             (is_missing ? "; it does not exist, so it is empty" : "");
    return "as volume " + bind.volume_name() +
           (!bind.copies.empty() && !bind.source.content.replaces ? ", which keeps its data"
            : bind.is_file ? ", which stays on its node once it is written to"
            : is_missing   ? ", which starts empty"
                           : ", which starts with the files of the directory");
  }

  const Console& console_;
  EngineClient& engine_;
  const std::string& stack_;
  const schema::ReleaseRequest& request_;
  std::vector<Merge>& merges_;
  std::vector<RelativeBind> binds_;                  // by path
  std::map<std::string, DeployedService> deployed_;  // the stack's services, by name
  std::vector<schema::VolumeOverview> copies_;       // of the stack's volumes
  Labels configs_;  // the content of its configs, by ID; read when it is needed
  // The sources that its containers have mounted, with the number of those that can write now.
  std::map<std::string, size_t> writers_;
};

}  // namespace

bool is_bind_volume_name(const std::string& stack, std::string_view name) {
  if (name.ends_with("-file")) name.remove_suffix(5);
  if (name.size() <= kHashDigits || !name.starts_with((stack + "_").substr(0, kMaxBindTextBytes)))
    return false;
  return name.find_last_not_of("0123456789abcdef") + 1 + kHashDigits == name.size();
}

Status resolve_binds(const Console& console, EngineClient& engine, const std::string& endpoint,
                     const std::string& stack, const schema::ReleaseRequest& request,
                     bool is_forced, std::vector<StackObject>& objects,
                     std::vector<Merge>& merges) {
  return BindResolver(console, engine, stack, request, merges).run(endpoint, is_forced, objects);
}

}  // namespace es::client
