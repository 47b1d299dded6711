#include "services/onboard/adoption/adoption.h"

#include <sys/stat.h>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/mount.h"
#include "core/model/stack.h"
#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "services/client/console/document.h"
#include "services/client/stack/in_place.h"
#include "services/client/stack/local_engine.h"
#include "services/onboard/adoption/network_adoption.h"

namespace es::client {

namespace {

// `kind`: "container", "image" or "volume". Returns null if Docker has no such object.
Json docker_inspect(const char* kind, std::string_view name) {
  const auto text = os::output_of_program(
      {"docker", kind, "inspect", "--format", "{{json .}}", std::string(name)});
  return json::parse(text.value_or("")).value_or({});
}

std::string compose_label(const Json& container, const std::string& name) {
  return text_at(container, ("/Config/Labels/com.docker.compose." + name).c_str());
}

std::vector<Json> containers_of(const compose::Project& project) {
  std::vector<Json> found;
  const std::string ids =
      os::output_of_program({"docker", "ps", "-aq", "--filter", "label=com.docker.compose.project"})
          .value_or("");
  for (const std::string_view id : split_nonempty(ids, '\n')) {
    Json one = docker_inspect("container", id);
    // `docker` may reach this cluster, whose tasks have the labels of Compose, too.
    if (!text_at(one, "/Config/Labels/com.docker.swarm.task.id").empty()) continue;
    if (compose_label(one, "project") == project.name ||
        os::resolved_path(compose_label(one, "project.working_dir")) ==
            os::resolved_path(project.directory))
      found.push_back(std::move(one));
  }
  return found;
}

class Adoption {
 public:
  Adoption(const Console& console, const std::string& endpoint, const compose::Project& project)
      : console_(console),
        endpoint_(endpoint),
        project_(project),
        containers_(containers_of(project)) {}

  Status run(schema::ReleaseRequest& request, StackObjects& created) {
    ES_TRY(const Json info, EngineClient(endpoint_).get("/info"));
    const std::string data_dir = text_at(info, "/DockerRootDir");
    if (trimmed(os::output_of_program({"docker", "info", "--format", "{{.DockerRootDir}}"})
                    .value_or(data_dir)) == data_dir)
      return precondition(
          "`docker info` does not reach Docker's own daemon; start that, and unset DOCKER_HOST");
    Stack& stack = request.stacks[project_.name];
    for (const StackVolume& one : stack.volumes) ES_CHECK(add_named_volume(one));
    for (StackService& one : stack.services) ES_CHECK(add_service(one));
    const DiskSpace card = os::disk_space(data_dir), disk = os::disk_space(data_dir + "/volumes");
    const bool is_one_disk = disk.total_bytes == 0 || disk.total_bytes == card.total_bytes;
    Status fits = os::check_room(card, image_bytes_ + (is_one_disk ? volume_bytes_ : 0),
                                 is_one_disk ? file_count_ : 0);
    if (fits.ok()) fits = os::check_room(disk, volume_bytes_, file_count_);
    if (!fits.ok())
      return prefixed("no room for copies of " + human_size(image_bytes_ + volume_bytes_) + " in " +
                          data_dir + ": ",
                      fits.error());
    // This check is the last one, because its remedy changes Docker's networks.
    EngineClient engine(endpoint_);
    ES_CHECK(check_docker_networks(console_, engine, project_, stack.networks, containers_));
    if (!request.is_dry_run) {
      ES_TRY(Labels pins,
             ship_images(console_, endpoint_, project_, with_images_, {false, true, platforms_}));
      request.pins.merge(pins);
    }
    for (const auto& [name, source] : volumes_) {
      console_.out(one_line((request.is_dry_run ? "Would copy " : "Copying ") + source +
                            " to volume " + name) +
                   "\n");
      std::erase_if(stack.volumes, [&](const StackVolume& one) { return one.name == name; });
      if (request.is_dry_run) continue;
      ES_CHECK(copy(name, source));
      created[name] = name;
    }
    if (containers_.empty())
      console_.err(
          "Docker has no containers of this project, so no anonymous volumes are copied.\n");
    return check_compose_stopped(project_);
  }

 private:
  // The containers know the name of a project that was started with -p.
  Status add_named_volume(const StackVolume& one) {
    std::vector<std::string> names = one.is_external ? std::vector{one.name} : one.docker_names;
    if (!containers_.empty() && !one.is_external && one.name.starts_with(project_.name + "_"))
      names.insert(names.begin(), compose_label(containers_[0], "project") +
                                      one.name.substr(project_.name.size()));
    for (const std::string& name : names) {
      const Json volume = docker_inspect("volume", name);
      if (volume.is_null()) continue;
      // Another stack may have brought an external volume, and may have written to it since.
      if (one.is_external && exists(one.name)) return {};
      if (text_at(volume, "/Driver") != "local" || !value_at(volume, "/Options").empty())
        return precondition(
            one.location +
            "Docker's volume has a driver or options; create it with `edgeswarm volume create " +
            one.name + "` and the same options");
      if (!os::output_of_program({"docker", "ps", "-q", "--filter", "volume=" + name})
               .value_or("?")
               .empty())
        return precondition(one.location +
                            "a running container of Docker uses it; stop that first");
      return add_volume(one.name, text_at(volume, "/Mountpoint"));
    }
    if (one.is_external || exists(one.name)) return {};
    return precondition(one.location + "Docker has no volume " + one.name +
                        "; give the stack the name of the Compose project, or to start empty, run "
                        "`edgeswarm volume create " +
                        one.name + "`");
  }

  Status add_service(StackService& one) {
    std::vector<std::string> images = one.built_images.value_or(std::vector<std::string>());
    images.push_back(one.container().image);
    for (const std::string& name : images) {
      // `docker save` would lose a digest, so the nodes pull such an image.
      const Json image = name.contains('@') ? Json() : docker_inspect("image", name);
      if (image.is_null()) continue;
      StackService& sent = with_images_.emplace_back(one);
      sent.built_images.reset();
      sent.own_container().image = name;
      if (platforms_
              .emplace(name, "linux/" + text_at(image, "/Architecture") + "/" +
                                 text_at(image, "/Variant"))
              .second)
        image_bytes_ += static_cast<uint64_t>(number_at(image, "/Size"));
      break;
    }
    for (const Json& old : containers_) {
      if (project_.name + "_" + compose_label(old, "service") != one.name() ||
          compose_label(old, "container-number") != "1")
        continue;
      for (const Json& mount : value_at(old, "/Mounts")) {
        const auto has_source = [&](const Mount& own) {
          return normalized_path(own.source) == normalized_path(text_at(mount, "/Source"));
        };
        if (text_at(mount, "/Type") == "bind" && flag_at(mount, "/RW") &&
            std::ranges::none_of(one.container().mounts, has_source))
          return precondition(one.location + "under Docker it binds " + text_at(mount, "/Source") +
                              ", but not with these files and variables; name all files with -c, "
                              "and write out ~ and what sudo does not pass on");
        const std::string id = text_at(mount, "/Name");
        if (id.size() != 64 || id.find('_') != id.npos) continue;  // it is no anonymous volume
        const std::string name = one.name() + kAdoptedVolumeInfix + id.substr(0, 8);
        ES_CHECK(add_volume(name, text_at(mount, "/Source")));
        mount_adopted_volume({MountType::kVolume, name, text_at(mount, "/Destination")}, one);
      }
    }
    return {};
  }

  bool exists(const std::string& volume) const {
    return EngineClient(endpoint_).get("/volumes/" + path_escape(volume)).ok();
  }

  Status add_volume(const std::string& name, const std::string& source) {
    if (exists(name))
      return precondition("edgeswarm has a volume " + name +
                          " already; to go on with it, use --in-place instead of --adopt; to copy "
                          "Docker's, run `edgeswarm volume rm " +
                          name + "`");
    const Result<layers::RootedDir> root = layers::RootedDir::open(source);
    if (!root.ok()) return precondition(root.error().message + "; run this command as root");
    for (mirrors::TreeWalk files(*root,
                                 std::make_shared<mirrors::Spill>(os::temporary_directory()));
         ;) {
      ES_TRY(const mirrors::WalkedFile* const file, files.next());
      if (file == nullptr) break;
      const uint64_t names =
          S_ISDIR(file->info.st_mode) ? 1 : std::max<uint64_t>(file->info.st_nlink, 1);
      volume_bytes_ += static_cast<uint64_t>(file->info.st_blocks) * 512 / names;
      ++file_count_;
    }
    volumes_[name] = source;
    return {};
  }

  Status copy(const std::string& name, const std::string& source) const {
    ES_TRY(const layers::RootedDir root, layers::RootedDir::open(source));
    mirrors::VolumeArchive archive(root, [] { return Status(); });
    http::ClientRequest request;
    request.method = "PUT";
    request.target = "/edgeswarm/v1/volumes/" + path_escape(name) + "/import" +
                     query({{"labels", json::print({{kStackLabel, project_.name}})}});
    request.upload = [&] { return archive.next(); };
    ES_CHECK(EngineClient(endpoint_).request(std::move(request)));
    return {};
  }

  const Console& console_;
  const std::string& endpoint_;
  const compose::Project& project_;
  const std::vector<Json> containers_;
  const os::Cancellation never_;
  Labels volumes_;                         // Docker's directories, by the new name
  std::vector<StackService> with_images_;  // the services whose image Docker has
  Labels platforms_;                       // by image
  uint64_t image_bytes_ = 0;
  uint64_t volume_bytes_ = 0;
  uint64_t file_count_ = 0;
};

}  // namespace

Status check_compose_stopped(const compose::Project& project) {
  for (const Json& one : containers_of(project)) {
    if (flag_at(one, "/State/Running"))
      return precondition("Docker is still running service " + compose_label(one, "service") +
                          " of this project; run `docker compose stop` first");
  }
  return {};
}

Status retire_containers(const Console& console, const compose::Project& project) {
  std::vector<std::string> names;
  for (const Json& one : containers_of(project)) {
    const std::string policy = text_at(one, "/HostConfig/RestartPolicy/Name");
    const std::string name = text_at(one, "/Name");
    if (!policy.empty() && policy != "no") names.push_back(name.substr(name.rfind('/') + 1));
  }
  if (names.empty()) return {};
  std::vector<std::string> command{"docker", "update", "--restart=no"};
  command.insert(command.end(), names.begin(), names.end());
  if (!os::output_of_program(command))
    return precondition("Docker would start its containers again on the same directories; run `" +
                        joined_with(command, " ") + "`");
  console.out(one_line("Turned off the restart policy of Docker's " + joined_with(names, ", ") +
                       "; on the way back, `docker compose up -d --force-recreate` restores it") +
              "\n");
  return {};
}

Status adopt_project(const Console& console, const std::string& endpoint,
                     const compose::Project& project, schema::ReleaseRequest& request,
                     StackObjects& created) {
  return Adoption(console, endpoint, project).run(request, created);
}

}  // namespace es::client
