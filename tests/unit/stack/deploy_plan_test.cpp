// The tables of plan_deploy(), and the frozen sample of a stack in a bundle.

#include "services/client/stack/deploy_plan.h"

#include <doctest.h>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "services/client/bundles/stack_part.h"
#include "services/client/stack/bind_mounts.h"

namespace es::client {

namespace {

WantedStack stack_with(const Mount& mount, const std::string& content = "first") {
  WantedStack wanted{"shop", {}};
  StackService& service = wanted.project.stack.services.emplace_back();
  service.spec.name = "shop_app";
  service.own_container().image = "app:1";
  service.own_container().mounts = {mount};
  if (!mount.source.starts_with("/project/")) return wanted;
  service.relative_targets = {mount.target};
  ProjectPath path;
  path.path = mount.source;
  path.use = mount.read_only ? PathUse::kDirectory : PathUse::kVolume;
  path.data = base64(content);
  wanted.project.paths = {{"." + mount.source.substr(8), "", path}};
  return wanted;
}

// It answers the questions as a cluster would, in which each volume of `written` has data.
class FakeCluster {
 public:
  Result<DeployPlan> plan(const WantedStack& wanted) {
    DeployFacts facts{WallTime{seconds(++seconds_).ns}, services_};
    for (const std::string& name : written) facts.copies.push_back(copy_of(name));
    for (;;) {
      ES_TRY(DeployPlan plan, plan_deploy(wanted, facts));
      if (plan.questions.empty()) return plan;
      for (const FileId id : plan.questions.configs) facts.configs[id] = configs_.at(id);
      for (const Merge& merge : plan.questions.previews) {
        facts.previews[merge.volume] = {{"pi", preview}};
        ++preview_count;
      }
      for (const auto& [name, is_plain] : plan.questions.data) {
        std::vector<DataCopy>& copies = facts.data[name];
        if (written.contains(name)) copies.push_back({copy_of(name), is_plain});
      }
      for (const std::string& image : plan.questions.image_volumes)
        facts.image_volumes[image].emplace();
    }
  }

  Stack deploy(const WantedStack& wanted) {
    const Stack stack = plan(wanted).value().stack;
    for (StackService service : stack.services) {
      for (auto& config : service.own_container().configs) {
        config.id = FileId{{1, configs_.size() + 1}};
        configs_[config.id] =
            std::ranges::find(stack.files, config.name, &StackFile::name)->spec->data;
      }
      services_[service.name()] = {ServiceId{{1, 1}}, service.spec};
    }
    return stack;
  }

  std::set<std::string> written;
  schema::MergePreview preview;
  int preview_count = 0;

 private:
  static schema::VolumeOverview copy_of(const std::string& name) {
    schema::VolumeOverview copy;
    copy.name = name;
    copy.node = "pi";
    copy.state = CopyState::kBound;
    copy.has_options = name.starts_with('/');
    return copy;
  }

  DeployedServices services_;
  std::map<FileId, std::string> configs_;
  int64_t seconds_ = 0;
};

Mount project_data() { return {MountType::kBind, "/project/data", "/data"}; }
std::string project_volume() { return bind_object_name("shop", "./data"); }

TEST_CASE("the same files give the same request, and no node reads a volume for it") {
  FakeCluster cluster;
  const Stack first = cluster.deploy(stack_with(project_data()));
  CHECK(first.services.at(0).container().mounts.at(0).source == project_volume());
  cluster.written = {project_volume()};
  CHECK(cluster.deploy(stack_with(project_data())) == first);
  CHECK(cluster.preview_count == 0);
  CHECK(cluster.deploy(stack_with(project_data(), "second")) != first);
  CHECK(cluster.preview_count == 1);
}

TEST_CASE("a conflict refuses a deploy, and only warns in a bundle") {
  FakeCluster cluster;
  cluster.deploy(stack_with(project_data()));
  cluster.written = {project_volume()};
  cluster.preview.left_out = {"/flows.json"};
  cluster.preview.left_out_count = cluster.preview.conflict_count = 1;
  WantedStack edited = stack_with(project_data(), "second");
  CHECK(cluster.plan(edited).error().code == Errc::kConflict);
  edited.is_from_bundle = true;
  CHECK(cluster.plan(edited).value().warnings.at(0).contains("./data/flows.json"));
}

TEST_CASE("each change between two kinds of mount keeps the data, or is refused") {
  const std::pair<Mount, std::string> kinds[] = {
      {project_data(), project_volume()},
      {{MountType::kVolume, "db", "/data"}, "db"},
      {{MountType::kBind, "/srv/db", "/data"}, "/srv/db"},
      {{MountType::kBind, "/mnt/db", "/data"}, "/mnt/db"}};
  for (const auto& [before, old_data] : kinds) {
    for (const auto& [after, new_data] : kinds) {
      CAPTURE(old_data + " to " + new_data);
      FakeCluster cluster;
      cluster.deploy(stack_with(before));
      cluster.written = {old_data};
      WantedStack wanted = stack_with(after);
      CHECK(cluster.plan(wanted).ok() == (before == after));
      CHECK(cluster.plan(stack_with({MountType::kTmpfs, "", "/data"})).ok());
      wanted.is_forced = true;
      CHECK(cluster.plan(wanted).ok());
      cluster.written.insert(new_data);
      CHECK(cluster.plan(stack_with(after)).ok());
    }
  }
}

TEST_CASE("a large path is an upload until the facts have the digest of its image") {
  WantedStack wanted = stack_with({MountType::kBind, "/project/site", "/site", true}, "");
  wanted.project.paths[0].content.image = "files:1";
  DeployFacts facts;
  CHECK(plan_deploy(wanted, facts).value().uploads.at(0).name == "./site");
  facts.file_images["files:1"] = "sha256:" + std::string(64, 'a');
  const DeployPlan plan = plan_deploy(wanted, facts).value();
  CHECK(plan.uploads.empty());
  CHECK(plan.stack.services.at(0)
            .container()
            .labels.at("edgeswarm.files.0")
            .starts_with("files:1@sha256:a"));
}

TEST_CASE("the stack of a bundle keeps the meaning of each added member") {
  const char* const text = R"([
    {"Kind": "network", "Name": "outer", "Spec": null, "User": "anna", "Commit": "c", "Forced": true,
     "Logins": {"app:1": "e30="}},
    {"Kind": "network", "Name": "n", "Spec": {"Name": "n", "Options": {"encrypted": "false"},
     "IPAM": {"Config": [{"Subnet": "10.1.0.0/24", "Gateway": "10.1.0.9"}, {"Subnet": "fd00:1::/64"}]}}},
    {"Kind": "volume", "Name": "v", "Spec": {"DockerNames": ["old_v"]}},
    {"Kind": "volume", "Name": "outer", "Spec": null},
    {"Kind": "config", "Name": "c", "Spec": {"Name": "c", "Digest": "sha256:1"}},
    {"Kind": "secret", "Name": "s", "Spec": {"Name": "s", "Data": "YQ==", "Templating": {"Name": "golang"}}},
    {"Kind": "service", "Name": "app", "Spec": {"Name": "app", "BuiltImages": [], "PullsAlways": true,
     "Spreads": true, "UpdateConfig": {"FailureAction": "pause"}, "RollbackConfig": {"Parallelism": 1},
     "TaskTemplate": {"ContainerSpec": {"Image": "app:1", "Mounts": [
       {"Type": "bind", "Source": "/p/a", "Target": "/a", "Relative": true},
       {"Type": "bind", "Source": "/p/a", "Target": "/b"}]}}}},
    {"Kind": "bind", "Name": "./a", "Spec": {"Path": "/p/a", "Use": "volume"}}])";
  const bundles::StackPart part = bundles::parse_stack_part(text).value();
  const Stack& stack = part.project.stack;
  CHECK((part.sender.user == "anna" && part.sender.commit == "c" && part.sender.is_forced));
  CHECK(part.sender.logins == Labels{{"app:1", "e30="}});
  CHECK(!stack.networks.at(0).spec);
  CHECK(stack.networks.at(1).spec->default_encryption == DefaultEncryption::kDeclined);
  CHECK(stack.volumes == std::vector<StackVolume>{{"v", "volume v: ", false, {"old_v"}},
                                                  {"outer", "volume outer: ", true}});
  CHECK(stack.files.at(0).digest == "sha256:1");
  CHECK(stack.files.at(1).spec == FileSpec{FileKind::kSecret, "s", {}, "a", true});
  const StackService& service = stack.services.at(0);
  CHECK(service.built_images == std::vector<std::string>());
  CHECK((service.pulls_always && service.spreads && service.unknown_fields.empty()));
  CHECK(
      (service.sets_failure_action && !service.sets_update_order && !service.sets_rollback_order));
  CHECK(service.relative_targets == std::vector<std::string>{"/a"});
  CHECK(part.project.paths.at(0).content.use == PathUse::kVolume);

  const bundles::StackPart again = bundles::parse_stack_part(print_stack_part(part)).value();
  CHECK(again.project.stack == stack);
  CHECK(print_stack_part(again) == print_stack_part(part));
}

}  // namespace

}  // namespace es::client
