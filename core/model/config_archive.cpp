#include "core/model/config_archive.h"

#include "core/base/text.h"
#include "core/model/stored_image.h"

#include "core/model/container_spec.h"

namespace es {

namespace {

std::string_view target_prefix_of(ArchiveUse use) {
  if (use == ArchiveUse::kReplace) return "/.edgeswarm/replace/";
  if (use == ArchiveUse::kChoices) return "/.edgeswarm/choices/";
  return use == ArchiveUse::kMount ? "/.edgeswarm/mount/" : "/.edgeswarm/fill/";
}

}  // namespace

std::string config_target_of(const ArchiveTarget& archive, size_t part) {
  return std::string(target_prefix_of(archive.use)) + std::to_string(part) +
         (archive.serial == 0 ? "" : "-" + std::to_string(archive.serial)) +
         (archive.on_conflict == ConflictChoice::kNone ? "" : "-") +
         std::string(to_string(archive.on_conflict)) + archive.path;
}

std::optional<ArchiveTarget> parse_archive_target(std::string_view config_target) {
  for (const ArchiveUse use :
       {ArchiveUse::kMount, ArchiveUse::kFill, ArchiveUse::kReplace, ArchiveUse::kChoices}) {
    const std::string_view prefix = target_prefix_of(use);
    if (!config_target.starts_with(prefix)) continue;
    const size_t slash = config_target.find('/', prefix.size());
    if (slash == config_target.npos) continue;
    const auto [serial, choice] = cut_at(cut_at(config_target.substr(0, slash), '-').second, '-');
    ArchiveTarget target{use, std::string(config_target.substr(slash)),
                         leading_number<uint64_t>(serial)};
    static_cast<void>(from_string(choice, target.on_conflict));
    return target;
  }
  return std::nullopt;
}

std::optional<FileImage> parse_file_image(std::string_view label_value) {
  const auto [reference, target] = cut_at(label_value, ' ');
  const std::optional<ArchiveTarget> archive = parse_archive_target(target);
  if (!archive || ImagePin::parse(reference).digest.empty()) return std::nullopt;
  return FileImage{std::string(reference), *archive};
}

std::vector<FileImage> file_images_of(const ContainerSpec& container) {
  std::vector<FileImage> images;
  const Labels& labels = container.labels;
  if (labels.empty()) return images;
  for (auto label = labels.lower_bound(kFileImageLabelPrefix);
       label != labels.end() && label->first.starts_with(kFileImageLabelPrefix); ++label) {
    if (auto image = parse_file_image(label->second); image && images.size() < kMaxFileImages)
      images.push_back(std::move(*image));
  }
  return images;
}

std::vector<std::string> images_of(const ContainerSpec& container) {
  std::vector<std::string> references{container.image};
  for (FileImage& one : file_images_of(container)) references.push_back(std::move(one.reference));
  return references;
}

}  // namespace es
