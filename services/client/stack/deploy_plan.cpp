#include "services/client/stack/deploy_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/base64.h"
#include "core/wire/codec.h"
#include "services/client/stack/bind_mounts.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/mount_changes.h"

namespace es::client {

namespace {

std::string content_to_send(const RelativeBind& bind) {
  const ProjectPath& content = bind.source.content;
  return from_base64(bind.is_volume && !content.archive.empty() ? content.archive : content.data)
      .value_or("");
}

std::string mounting_text(const RelativeBind& bind) {
  const ProjectPath& content = bind.source.content;
  if (bind.is_kept)
    return fmt::format("a bind mount of {} on the node, which a deployed service keeps",
                       bind.path());
  if (!bind.is_volume)
    return fmt::format("a read-only {} that travels with the stack{}", to_string(content.use),
                       content.is_missing ? "; it does not exist, so it is empty" : "");
  return fmt::format("volume {}, which {}", bind.volume_name(),
                     !bind.copies.empty() && !content.replaces ? "keeps its data"
                     : bind.is_file       ? "stays on its node once it is written to"
                     : content.is_missing ? "starts empty"
                                          : "starts with the files of the directory");
}

class DeployPlanner {
 public:
  DeployPlanner(const WantedStack& wanted, const DeployFacts& facts)
      : wanted_(wanted), facts_(facts) {}

  // An open question voids a refusal, which may rest on the missing answer.
  Result<DeployPlan> run() && {
    const Status decided = decide();
    if (plan_.questions.empty()) ES_CHECK(decided);
    return std::move(plan_);
  }

 private:
  Status decide() {
    for (const BoundPath& one : wanted_.project.paths)
      binds_.push_back({one, bind_object_name(wanted_.name, one.name), one.content.is_file(),
                        one.content.is_writable()});
    // A directory comes before all that is in it.
    for (RelativeBind& bind : binds_) ES_CHECK(choose_form(bind));
    // Without the deployed contents, each path would seem to need a preview.
    ask_for_deployed_contents();
    if (!plan_.questions.empty()) return {};
    plan_.stack = wanted_.project.stack;
    const std::vector<StackFile> own_files = std::exchange(plan_.stack.files, {});
    for (RelativeBind& bind : binds_) {
      plan_.lines.push_back(
          fmt::format("Mounting {} as {}", bind.source.name, mounting_text(bind)));
      if (!bind.is_kept) ES_CHECK(plan_delivery(bind));
      ES_CHECK(check_orphans(bind));
    }
    std::ranges::copy(own_files, std::back_inserter(plan_.stack.files));
    // The bundles of earlier versions have the user's word only in their paths.
    const bool is_forced =
        wanted_.is_forced || std::ranges::any_of(wanted_.project.paths, [](const BoundPath& one) {
          return one.content.is_forced;
        });
    for (StackService& service : plan_.stack.services) {
      ES_CHECK(replace_binds(wanted_.name, binds_, deployed_spec(service.name()), service));
      if (!is_forced) ES_CHECK(check_keeps_data(wanted_.name, service, facts_, plan_.questions));
    }
    return {};
  }

  const ServiceSpec& deployed_spec(const std::string& service) const {
    static const ServiceSpec kNone;
    const auto found = facts_.services.find(service);
    return found == facts_.services.end() ? kNone : found->second.spec;
  }

  size_t writer_count(const RelativeBind& bind) const {
    const auto found = facts_.writers.find(bind.volume_name());
    return found == facts_.writers.end() ? 0 : found->second;
  }

  // A service that has data in the directory keeps it there, and others must see the same data.
  bool is_bound_already(const RelativeBind& bind) const {
    return std::ranges::any_of(services_, [&](const StackService& one) {
      return has_mount_of(deployed_spec(one.name()), bind.path()) &&
             std::ranges::any_of(one.container().mounts, [&](const Mount& mount) {
               return one.is_relative(mount) && mount.source == bind.path();
             });
    });
  }

  Status choose_form(RelativeBind& bind) const {
    // A fresh checkout may lack a file that was deployed before.
    if (bind.source.content.is_missing) {
      bind.is_file = true;
      bind.is_file = find_delivery(wanted_.name, bind, facts_.services).has_value();
    }
    bind.deployed = find_delivery(wanted_.name, bind, facts_.services);
    std::ranges::copy_if(facts_.copies, std::back_inserter(bind.copies),
                         [&](const auto& copy) { return copy.name == bind.volume_name(); });
    // Its data must not vanish when the last service that writes is removed, or gets `:ro`.
    const bool is_deployed = bind.deployed.has_value();
    bind.is_volume = bind.is_volume || is_deployed || !bind.copies.empty();
    const auto contains_it = [&](const RelativeBind& outer) {
      return !path_below(outer.path(), bind.path()).empty();
    };
    const auto mounts_it = [&](const StackService& one) {
      return has_mount_of(one.spec, bind.path());
    };
    bind.is_shared =
        std::ranges::count_if(services_, mounts_it) > 1 || std::ranges::any_of(binds_, contains_it);
    bind.is_opened = is_deployed && facts_.writers.contains(bind.volume_name());
    bind.is_kept = !is_deployed && is_bound_already(bind);
    for (const RelativeBind& outer : binds_) {
      if (is_deployed || bind.is_kept || !bind.is_volume || bind.is_file || !contains_it(outer))
        continue;
      bind.is_kept = outer.is_kept;
      if (!outer.is_opened) continue;
      return precondition(fmt::format(
          "{0}{1} is in {2}, whose data is in volume {3}; a volume of its own would hide a part of "
          "that, so mount {2} instead",
          bind.source.location, bind.source.name, outer.source.name, outer.object_name));
    }
    return {};
  }

  void ask_for_deployed_contents() {
    for (const RelativeBind& bind : binds_) {
      if (!bind.deployed) continue;
      std::vector<FileId> ids = bind.deployed->config_ids;
      ids.push_back(bind.deployed->choices_id);
      for (const FileId id : ids) {
        if (!id.empty() && !facts_.configs.contains(id)) plan_.questions.configs.insert(id);
      }
    }
  }

  // Returns the joined contents of deployed configs.
  std::string content_of(const std::vector<FileId>& ids) const {
    std::string data;
    for (const FileId id : ids) {
      if (!id.empty()) data += facts_.configs.at(id);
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
    return source.replaces || (has_conflict && (has_choice || !wanted_.is_from_bundle)) ||
           (has_new_word && !deployed.choices_id.empty()) ||
           (source.image.empty() ? old_data != content_to_send(bind)
                                 : !deployed.image.starts_with(source.image + "@"));
  }

  Status plan_merge(RelativeBind& bind) {
    const ProjectPath& source = bind.source.content;
    if (source.replaces && writer_count(bind) > 1)
      return precondition(
          fmt::format("{}several tasks write to {}, and one would go on while it is replaced; run "
                      "`edgeswarm stack stop {}` first",
                      bind.source.location, bind.source.name, wanted_.name));
    Delivery& delivery = bind.delivery;
    delivery.use = source.replaces ? ArchiveUse::kReplace : ArchiveUse::kFill;
    // The time keeps the number rising after a rollback, and after `stack rm`.
    delivery.serial = std::max(bind.deployed.value_or(Delivery()).serial + 1,
                               static_cast<uint64_t>(facts_.now.ns / milliseconds(1).ns));
    delivery.on_conflict = source.on_conflict;
    if (bind.copies.empty()) return {};
    const std::string old_copy = fmt::format("{}.replaced-{}", bind.volume_name(), delivery.serial);
    if (source.replaces) {
      plan_.lines.push_back(fmt::format(
          "  the old data becomes volume {}; `volume restore --from-volume` brings it back",
          old_copy));
      return {};
    }
    Merge merge{bind.volume_name(),
                {bind.source, old_copy, !wanted_.is_from_bundle, bind.deployed.has_value()},
                bind.copies};
    const auto previews = facts_.previews.find(merge.volume);
    if (previews == facts_.previews.end()) {
      plan_.questions.previews.push_back(std::move(merge));
      return {};
    }
    ES_TRY(MergeDecision decision, decide_merge(merge.question, previews->second));
    for (const std::string& line : decision.lines) plan_.lines.push_back("  " + line);
    for (const std::string& warning : decision.warnings) {
      if (merge.warnings.insert(warning).second) plan_.warnings.push_back(warning);
    }
    plan_.merges.push_back(std::move(merge));
    if (!decision.choices) return {};
    decision.choices->serial = delivery.serial;
    delivery.choices = wire::encode(*decision.choices);
    return {};
  }

  Status plan_delivery(RelativeBind& bind) {
    const ProjectPath& source = bind.source.content;
    const Delivery deployed = bind.deployed.value_or(Delivery());
    const std::string old_data = content_of(deployed.config_ids);
    const bool is_absent = bind.deployed && source.is_missing;
    if (!is_absent && !source.error.empty()) return invalid(bind.source.location + source.error);
    if (bind.deployed && (is_absent || !needs_new_merge(bind, deployed, old_data))) {
      bind.delivery = deployed;
      bind.delivery.choices = content_of({deployed.choices_id});
    } else if (bind.is_volume) {
      ES_CHECK(plan_merge(bind));
    }
    if (!is_absent) choose_image(bind);
    add_configs(bind, is_absent ? old_data : content_to_send(bind));
    return {};
  }

  void choose_image(RelativeBind& bind) {
    std::string& image = bind.delivery.image = bind.source.content.image;
    if (image.empty()) return;
    const auto digest = facts_.file_images.find(image);
    if (digest == facts_.file_images.end())
      plan_.uploads.push_back(bind.source);
    else
      image += "@" + digest->second;
  }

  void add_configs(RelativeBind& bind, const std::string& data) {
    const auto add = [&](const std::string& name, std::string content) {
      plan_.stack.files.push_back(
          {FileKind::kConfig, name, bind.source.location + bind.source.name + ": ",
           FileSpec{FileKind::kConfig, name, {{kStackLabel, wanted_.name}}, std::move(content)}});
    };
    for (size_t& part = bind.delivery.part_count = 0; part * kBindPartBytes < data.size(); ++part)
      add(bind.part_name(part), data.substr(part * kBindPartBytes, kBindPartBytes));
    if (!bind.delivery.choices.empty()) add(bind.choices_name(), bind.delivery.choices);
  }

  // At its next start, a service that the deploy does not update would bring the old files back.
  Status check_orphans(const RelativeBind& bind) const {
    if (!bind.deployed || bind.deployed->serial == bind.delivery.serial) return {};
    for (const auto& [name, service] : facts_.services) {
      const bool is_pruned = wanted_.prunes && !std::ranges::contains(wanted_.spared, name);
      if (has_mount_of(service.spec, bind.volume_name()) && !is_pruned &&
          !std::ranges::contains(services_, name, &StackService::name) &&
          !is_one_off(*service.spec.task))
        return precondition(
            fmt::format("{}service {} binds {}, too, but is not in this deploy; enable its "
                        "profile, or remove the service",
                        bind.source.location, name, bind.source.name));
    }
    return {};
  }

  const WantedStack& wanted_;
  const DeployFacts& facts_;
  const std::vector<StackService>& services_ = wanted_.project.stack.services;
  std::vector<RelativeBind> binds_;  // They are sorted by path.
  DeployPlan plan_;
};

}  // namespace

Result<DeployPlan> plan_deploy(const WantedStack& wanted, const DeployFacts& facts) {
  return DeployPlanner(wanted, facts).run();
}

}  // namespace es::client
