#include "services/client/bundles/packing.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/bundles/image_packing.h"
#include "services/client/bundles/private_values.h"
#include "services/client/bundles/sealed_files.h"
#include "services/client/bundles/stack_part.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/signing_key.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/deployment.h"
#include "services/client/stack/file_image.h"
#include "services/client/stack/local_engine.h"
#include "services/shared/images/reference.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/systems.h"

namespace es::client::bundles {

namespace {

std::string file_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Content in_memory(PartKind kind, std::string name, std::string bytes) {
  Part part{kind, std::move(name), bytes.size(), layers::digest_of(bytes), {}, {}};
  return {std::move(part), {}, std::move(bytes)};
}

// See elf(5). All three architectures are little-endian, and have an e_machine below 256.
std::optional<Platform> platform_of_program(std::string_view program) {
  constexpr size_t kMachineOffset = 18;
  if (!program.starts_with("\177ELF") || program.size() <= kMachineOffset) return std::nullopt;
  switch (static_cast<unsigned char>(program[kMachineOffset])) {
    case 40:  // EM_ARM
      return Platform{"arm", "linux", "v7"};
    case 62:  // EM_X86_64
      return Platform{"amd64", "linux", ""};
    case 183:  // EM_AARCH64
      return Platform{"arm64", "linux", ""};
    default:
      return std::nullopt;
  }
}

Result<Content> pack_bind_source(const BoundPath& source, const SharedDirectory* shared) {
  ES_TRY(const auto archive, open_file_image(source.content));
  ES_TRY(os::FileHandle file, copy_to_temporary_file(*archive));
  return pack_archive(source.name, file, shared);
}

// Adds a part for each large path, and gives the paths the form that a bundle stores.
Status pack_bound_paths(const std::string& stack, const StackOptions& options,
                        std::vector<BoundPath>& paths, std::vector<Content>& contents) {
  for (BoundPath& one : paths) {
    if (!one.content.error.empty()) return invalid(one.location + one.content.error);
    if (!one.content.image.empty()) {
      Result<Content> image = options.is_sealed ? seal_files(stack, one.content)
                                                : pack_bind_source(one, options.shared);
      if (!image.ok()) return prefixed(one.location + one.name + ": ", image.error());
      contents.push_back(std::move(*image));
      // A site would fetch the long lists with each release, and only a volume has a use for them.
      if (one.content.use == PathUse::kDirectory) {
        one.content.files.clear();
        one.content.tracked_data.clear();
      }
    }
  }
  return {};
}

Labels logins_to_seal(const Console& console, const std::string& name, const Stack& stack) {
  Labels logins = logins_for(console, stack);
  std::erase_if(logins, [](const auto& one) { return one.second.empty(); });
  if (logins.empty())
    console.warn("WARNING: no image of stack " + name + " has a login; see `edgeswarm login`\n");
  return logins;
}

// Returns true if an archive has the image. Errors: see check_images_of_stacks().
Result<bool> has_image(const std::vector<Content>& contents, const std::string& image) {
  const images::RemoteName wanted = images::RemoteName::parse(image).value_or({});
  std::string other;  // an archive with the name, but without the digest
  for (const Content& content : contents) {
    if (content.images.digests.contains(wanted.digest.empty() ? image : wanted.digest)) return true;
    for (const std::string& name : content.images.names) {
      const images::RemoteName one = images::RemoteName::parse(name).value_or({});
      if (one.repository != wanted.repository || (!wanted.tag.empty() && one.tag != wanted.tag))
        continue;
      if (wanted.digest.empty()) return true;
      other = content.part.name;
    }
  }
  if (other.empty()) return false;
  return invalid("the image in " + other + " lacks the digest of " + image +
                 "; remove the digest, or make the archive with `skopeo copy --preserve-digests`");
}

Status append_content(int file, const std::string& path, const Content& content) {
  if (content.part.is_shared()) return {};
  for (layers::VerifiedSource verified = content.read();;) {
    ES_TRY(const std::string_view chunk, verified.next());
    if (chunk.empty()) return {};
    if (!os::write_all(file, chunk)) return os::os_error("cannot write " + path);
  }
}

Status write_and_sync(const std::string& path, const std::string& header,
                      const std::vector<Content>& contents) {
  ES_CHECK(os::remove_file(path));
  ES_TRY(const os::FileHandle file, os::create_file(path, header, 0644));
  for (const Content& content : contents) ES_CHECK(append_content(file.get(), path, content));
  return fsync(file.get()) == 0 ? Status() : os::os_error("cannot sync " + path);
}

}  // namespace

layers::VerifiedSource Content::read() const {
  std::unique_ptr<layers::ByteSource> source = std::make_unique<layers::StringSource>(bytes);
  if (file) {
    lseek(file.get(), 0, SEEK_SET);
    source = std::make_unique<layers::FilePart>(os::FileHandle(dup(file.get())));
  }
  return {std::move(source), part.digest, corrupt(part.name + " changed while it was read")};
}

Result<Content> pack_images(const std::string& path, const SharedDirectory* shared) {
  ES_TRY(os::FileHandle file, os::open_file(path, O_RDONLY));
  // An archive that is shared is read twice, which a pipe does not allow.
  if (shared != nullptr && lseek(file.get(), 0, SEEK_CUR) < 0) {
    layers::FilePart stream(std::move(file));
    ES_TRY(file, copy_to_temporary_file(stream));
  }
  Result<Content> content = pack_archive(file_name(path), file, shared);
  if (!content.ok()) return prefixed(path + ": ", content.error());
  if (content->part.platforms.empty())
    return invalid(path + " contains no image for Linux; make it with `docker save` or skopeo");
  return content;
}

Result<Content> pack_program(const std::string& path) {
  ES_TRY(std::string program, os::read_file(path, upgrade::kMaxProgramBytes));
  const auto platform = platform_of_program(program);
  const auto commit_time = upgrade::commit_time_of(program);
  if (!platform || !commit_time)
    return invalid(
        path + " is not an edgeswarm that can apply bundles; use one from `./dev build products`");
  Content content = in_memory(PartKind::kProgram, file_name(path), std::move(program));
  content.part.platforms = {*platform};
  content.part.commit_time = *commit_time;
  content.part.version = upgrade::version_of_program(content.bytes);
  return content;
}

Result<Content> pack_system(const std::string& path) {
  ES_TRY(os::FileHandle file, os::open_file(path, O_RDONLY));
  ES_TRY(const std::string header, os::read_rest(file.get(), path, upgrade::kSystemHeaderBytes));
  std::optional<Part> part = upgrade::parse_system_header(header);
  if (!part || lseek(file.get(), 0, SEEK_SET) != 0)
    return invalid(path + " is not a system of the card image; use a release's file *.system");
  layers::FilePart bytes{os::FileHandle(dup(file.get()))};
  layers::HashedSource hashed(bytes);
  ES_CHECK(layers::skip_all(hashed));
  if (hashed.bytes() % upgrade::kSystemBlockBytes != 0 || hashed.bytes() > upgrade::kMaxSystemBytes)
    return invalid(path + " does not have the size of a system; copy it again");
  part->name = file_name(path);
  part->size_bytes = hashed.bytes();
  part->digest = hashed.digest();
  return Content{std::move(*part), std::move(file), {}};
}

Result<Content> pack_crun(const std::string& path, const std::vector<Content>& contents) {
  ES_TRY(std::string program, os::read_file(path, upgrade::kMaxProgramBytes));
  const auto platform = platform_of_program(program);
  for (const Content& other : contents) {
    if (other.part.kind != PartKind::kProgram || other.part.platforms.front() != platform) continue;
    Content content = in_memory(PartKind::kCrun, file_name(path), std::move(program));
    content.part.platforms = other.part.platforms;
    return content;
  }
  return invalid(path + " is not a program for the processor of any --program");
}

static Status pack_stack(const Console& console, const std::string& name,
                         const StackOptions& options, const std::string& key_file,
                         std::vector<Content>& contents) {
  ES_TRY(compose::Project project,
         compose::load_project(options.files.at(name), name, options.env_files));
  const PrivateValues private_values(project);
  BindOptions binds = options.binds;
  binds.signing_key = os::read_small_file(key_file).value_or("");
  ES_TRY(ProjectStack planned, plan_with_warnings(console, project, binds));
  for (const std::string& note : project.notes) console.err(one_line(note) + "\n");
  if (!options.is_sealed && !options.has_public_values)
    ES_CHECK(private_values.check_public(planned, options.builds));
  ES_CHECK(pack_bound_paths(name, options, planned.paths, contents));
  for (const StackFile& one : planned.stack.files) {
    if (one.kind == FileKind::kSecret && one.spec && !options.is_sealed)
      return invalid(one.location +
                     "a bundle cannot contain secrets unless it is sealed; add --site SITE.pub, or "
                     "mark this one as external");
  }
  const ReleaseOrigin origin = origin_of(project.directory);
  StackSender sender{origin.user, origin.commit, options.binds.is_forced};
  if (options.with_registry_auth) sender.logins = logins_to_seal(console, name, planned.stack);
  ES_TRY(auto built, save_images(console, project, planned.stack.services, {options.builds, false},
                                 options.platforms.empty() ? std::vector<std::string>{"linux/arm64"}
                                                           : options.platforms));
  for (SavedImage& image : built) {
    ES_TRY(contents.emplace_back(), pack_archive(image.title, image.archive, options.shared));
  }
  std::string text = print_stack_part({planned, sender});
  if (text.size() > kMaxStackBytes)
    return over_limit("stack " + name +
                      " has more than 4 MiB with its configs and the files that it mounts");
  contents.push_back(in_memory(PartKind::kStack, name, std::move(text)));
  contents.back().services = std::move(planned.stack.services);
  return {};
}

Result<std::vector<Content>> pack_stacks(const Console& console, const StackOptions& options,
                                         const std::string& key_file) {
  if (!options.platforms.empty() && !options.builds)
    return invalid("--platform applies only to --build");
  if (options.with_registry_auth && (options.files.empty() || !options.is_sealed))
    return invalid("--with-registry-auth needs a sealed stack; use --stack and --site SITE.pub");
  if (options.files.empty() && (options.builds || !options.env_files.empty()))
    return invalid("--build and --env-file need a stack; use --stack NAME=FILE");
  std::vector<Content> contents;
  for (const auto& [name, files] : options.files)
    ES_CHECK(pack_stack(console, name, options, key_file, contents));
  return contents;
}

Status check_images_of_stacks(const Console& console, const std::vector<Content>& contents) {
  for (const Content& stack : contents) {
    for (const StackService& service : stack.services) {
      const std::string& image = service.container().image;
      Result<bool> is_there = has_image(contents, image);
      if (!is_there.ok()) return prefixed(service.location, is_there.error());
      for (const std::string& name : service.built_images.value_or(std::vector<std::string>()))
        *is_there = *is_there || has_image(contents, name).value_or(false);
      if (*is_there) continue;
      console.warn(one_line("WARNING: " + service.location + "the bundle does not contain " +
                            image + ", so the nodes must have it already, or reach its registry") +
                   "\n");
    }
  }
  return {};
}

Result<std::string> key_setting(const Console& console, const std::string& path) {
  if (!os::exists(path)) {
    ES_CHECK(write_signing_key(path, crypto::PrivateKey::generate()));
    console.err("Created " + one_line(path) + ". Keep it secret; it signs bundles and upgrades.\n");
  }
  ES_TRY(const crypto::PrivateKey key, read_signing_key(path));
  return "bundle-key = " + signer_of(key);
}

Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key) {
  for (const Content& content : contents) manifest.parts.push_back(content.part);
  const std::string header = serialize_header(manifest, key);
  if (contents.size() > kMaxParts || header.size() > kMaxHeaderBytes)
    return over_limit("a bundle can have at most " + std::to_string(kMaxParts) + " parts");
  const std::string temp_path = path + ".new";
  Status written = write_and_sync(temp_path, header, contents);
  if (written.ok()) return os::rename_durably(temp_path, path);
  unlink(temp_path.c_str());
  return written;
}

}  // namespace es::client::bundles
