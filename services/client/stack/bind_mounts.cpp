#include "services/client/stack/bind_mounts.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/model/volume.h"
#include "platform/linux/layers/byte_source.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/file_image.h"

namespace es::client {

namespace {

constexpr size_t kHashDigits = 8;

class BindReplacer {
 public:
  BindReplacer(const std::string& stack, const std::vector<RelativeBind>& binds,
               const ServiceSpec& deployed, ContainerSpec& container)
      : stack_(stack), binds_(binds), deployed_(deployed.task->container), container_(container) {
    for (const Mount& mount : container.mounts) targets_.insert(normalized_path(mount.target));
  }

  // `mount` is the bind mount that the path replaces.
  void attach(const RelativeBind& bind, const Mount& mount) {
    if (bind.is_kept) return keep_bind_mount(bind, mount);
    const std::string target = normalized_path(mount.target);
    const ProjectPath& content = bind.source.content;
    const Delivery& delivery = bind.delivery;
    if (bind.is_volume) {
      Labels& labels = add_volume(bind.volume_name(), target, mount.read_only).volume.labels;
      if (bind.is_file)
        labels[kSingleFileLabel] = "true";
      else if (!bind.is_shared && (delivery.part_count > 0 || !delivery.image.empty()) &&
               (!content.image.empty() || !content.files.empty()))
        labels[kProjectFilesLabel] = "true";
    }
    const ArchiveTarget archive{delivery.use, target, delivery.serial, delivery.on_conflict};
    if (!delivery.image.empty()) {
      size_t index = 0;
      while (container_.labels.contains(file_image_label(index))) ++index;
      container_.labels[file_image_label(index)] =
          delivery.image + " " + config_target_of(archive, 0);
    }
    const PlainFileOwner root{"0", "0", 0444};
    for (size_t part = 0; part < delivery.part_count; ++part) {
      if (!bind.is_volume && content.owner)
        add_config(bind.part_name(part), *content.owner, target);
      else
        add_config(bind.part_name(part), root, config_target_of(archive, part));
    }
    if (!delivery.choices.empty())
      add_config(bind.choices_name(), root, config_target_of({ArchiveUse::kChoices, target}, 0));
  }

  // A directory below a bound one may be a volume of its own, which must appear in both places.
  void attach_inner(const RelativeBind& outer, const Mount& outer_mount) {
    const std::string outer_target = normalized_path(outer_mount.target);
    for (const RelativeBind& inner : binds_) {
      const std::string rest = path_below(outer.path(), inner.path());
      // A mount point would keep a program from replacing the file in its directory.
      if (rest.empty() || !inner.is_volume || (inner.is_file && outer.is_volume) ||
          (inner.is_kept && outer.is_kept) || !targets_.insert(outer_target + rest).second)
        continue;
      Mount mount = outer_mount;
      mount.source = inner.path();
      mount.target = outer_target + rest;
      attach(inner, mount);
    }
    // It stays there when no service binds it any more.
    for (const Mount& old : deployed_.mounts) {
      const std::string rest = path_below(outer_target, old.target);
      if (outer.is_volume && !rest.empty() &&
          old.source == bind_object_name(stack_, outer.source.name + rest) &&
          targets_.insert(outer_target + rest).second)
        add_volume(old.source, outer_target + rest, outer_mount.read_only);
    }
  }

  static std::string file_image_label(size_t index) {
    return kFileImageLabelPrefix + std::to_string(index);
  }

 private:
  Mount& add_volume(const std::string& name, const std::string& target, bool is_read_only) {
    Mount& mount = container_.mounts.emplace_back(MountType::kVolume, name, target, is_read_only);
    mount.volume.no_copy = true;  // A bind mount hides the files of the image, too.
    mount.volume.labels[kStackLabel] = stack_;
    return mount;
  }

  void add_config(const std::string& name, const PlainFileOwner& owner, const std::string& path) {
    container_.configs.push_back({{path, owner.uid, owner.gid, owner.mode}, {}, name});
  }

  // The label that lets its node create the directory stays, too, so that the task is not restarted.
  void keep_bind_mount(const RelativeBind& bind, const Mount& mount) {
    container_.mounts.push_back(mount);
    const std::string created = label_value(deployed_.labels, kCreateHostPathsLabel);
    const std::vector<std::string_view> known = split_nonempty(created, ',');
    if (!std::ranges::contains(known, bind.path())) return;
    std::string& label = container_.labels[kCreateHostPathsLabel];
    const std::string wanted = std::exchange(label, created);
    for (const std::string_view path : split_nonempty(wanted, ',')) {
      if (!std::ranges::contains(known, path)) label.append(",").append(path);
    }
  }

  const std::string& stack_;
  const std::vector<RelativeBind>& binds_;
  const ContainerSpec& deployed_;
  ContainerSpec& container_;
  std::set<std::string> targets_;
};

Delivery delivery_in(const ContainerSpec& container, const std::string& stack,
                     const RelativeBind& bind) {
  Delivery found{ArchiveUse::kFill};
  for (const auto& config : container.configs) {
    if (config.name != bind.part_name(found.part_count)) continue;
    const ArchiveTarget target =
        parse_archive_target(config.target.name).value_or(ArchiveTarget{found.use, {}});
    found.use = target.use;
    found.serial = target.serial;
    found.on_conflict = target.on_conflict;
    found.config_ids.push_back(config.id);
    ++found.part_count;
  }
  for (const FileImage& image : file_images_of(container)) {
    if (image.reference.starts_with(file_image_repository(stack, bind.source.name)))
      found = {image.target.use, 0, image.reference, image.target.serial, image.target.on_conflict};
  }
  for (const auto& config : container.configs) {
    if (config.name == bind.choices_name()) found.choices_id = config.id;
  }
  return found;
}

}  // namespace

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

bool is_bind_volume_name(const std::string& stack, std::string_view name) {
  if (name.ends_with("-file")) name.remove_suffix(5);
  if (name.size() <= kHashDigits || !name.starts_with((stack + "_").substr(0, kMaxBindTextBytes)))
    return false;
  return name.find_last_not_of("0123456789abcdef") + 1 + kHashDigits == name.size();
}

bool has_mount_of(const ServiceSpec& spec, const std::string& source) {
  return std::ranges::contains(spec.task->container.mounts, source, &Mount::source);
}

std::optional<Delivery> find_delivery(const std::string& stack, const RelativeBind& bind,
                                      const DeployedServices& deployed) {
  for (const auto& [name, service] : deployed) {
    if (has_mount_of(service.spec, bind.volume_name()))
      return delivery_in(service.spec.task->container, stack, bind);
  }
  return std::nullopt;
}

Status replace_binds(const std::string& stack, const std::vector<RelativeBind>& binds,
                     const ServiceSpec& deployed, StackService& service) {
  ContainerSpec& container = service.own_container();
  BindReplacer replacer(stack, binds, deployed, container);
  for (const Mount& mount : std::exchange(container.mounts, {})) {
    const auto bind = std::ranges::find(binds, mount.source, &RelativeBind::path);
    if (!service.is_relative(mount) || bind == binds.end()) {
      container.mounts.push_back(mount);
      continue;
    }
    replacer.attach(*bind, mount);
    replacer.attach_inner(*bind, mount);
  }
  service.relative_targets.clear();
  if (!container.labels.contains(BindReplacer::file_image_label(kMaxFileImages))) return {};
  return invalid(
      fmt::format("{}it binds more than {} paths with over 1 MiB each; bind a directory that has "
                  "several of them",
                  service.location, kMaxFileImages));
}

}  // namespace es::client
