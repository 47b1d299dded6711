#include "services/cli/bundle/packing.h"

#include <elf.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/bundle/programs.h"
#include "services/cli/client/document.h"
#include "services/cli/stack/bind_sources.h"
#include "services/cli/stack/deployment.h"
#include "services/images/image_config.h"
#include "services/json/json.h"

namespace es::cli::bundle {

namespace {

std::string file_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }

Content in_memory(PartKind kind, std::string name, std::string bytes) {
  Part part{kind, std::move(name), bytes.size(), layers::digest_of(bytes), {}, {}};
  return {std::move(part), {}, std::move(bytes)};
}

// See elf(5). All three architectures are little-endian, and have an e_machine below 256.
std::optional<Platform> platform_of_program(std::string_view program) {
  if (!program.starts_with(ELFMAG) || program.size() < sizeof(Elf32_Ehdr)) return std::nullopt;
  const auto machine = static_cast<unsigned char>(program[offsetof(Elf32_Ehdr, e_machine)]);
  if (machine == EM_X86_64) return Platform{"amd64", "linux", ""};
  if (machine == EM_AARCH64) return Platform{"arm64", "linux", ""};
  return machine == EM_ARM ? std::optional(Platform{"arm", "linux", "v7"}) : std::nullopt;
}

Status append_content(int file, const std::string& path, const Content& content) {
  std::unique_ptr<layers::ByteSource> source =
      std::make_unique<layers::StringSource>(content.bytes);
  if (!content.path.empty()) {
    ES_TRY(os::FileHandle from, os::open_file(content.path, O_RDONLY));
    source = std::make_unique<layers::FilePart>(std::move(from));
  }
  layers::VerifiedSource verified(std::move(source), content.part.digest,
                                  corrupt(content.path + " changed while it was read"));
  for (;;) {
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

Result<Content> pack_images(const std::string& path) {
  ES_TRY(os::FileHandle file, os::open_file(path, O_RDONLY));
  layers::FilePart bytes(std::move(file));
  layers::HashedSource hashed(bytes);
  std::vector<Platform> platforms;
  Status scanned =
      layers::scan_archive(hashed, images::kMaxConfigBytes, [&](const std::string& text) {
        const Platform platform = images::read_image_config(text).value_or({}).platform;
        // Attestations have the form of images, for "unknown/unknown".
        if (platform.os == "linux" && std::ranges::count(platforms, platform) == 0)
          platforms.push_back(platform);
      });
  if (scanned.ok()) scanned = layers::skip_all(hashed);
  if (!scanned.ok()) return prefixed(path + ": ", scanned.error());
  if (platforms.empty())
    return invalid(path + " contains no image for Linux; make it with `docker save` or skopeo");
  return Content{
      {PartKind::kImages, file_name(path), hashed.bytes(), hashed.digest(), platforms, {}},
      path,
      {}};
}

Result<Content> pack_program(const std::string& path) {
  ES_TRY(std::string program, os::read_file(path, kMaxProgramBytes));
  const auto platform = platform_of_program(program);
  const auto commit_time = commit_time_of(program);
  if (!platform || !commit_time)
    return invalid(
        path + " is not an edgeswarm that can apply bundles; use one from `./dev build products`");
  Content content = in_memory(PartKind::kProgram, file_name(path), std::move(program));
  content.part.platforms = {*platform};
  content.part.commit_time = *commit_time;
  return content;
}

Result<Content> pack_crun(const std::string& path, const std::vector<Content>& contents) {
  ES_TRY(std::string program, os::read_file(path, kMaxProgramBytes));
  const auto platform = platform_of_program(program);
  for (const Content& other : contents) {
    if (other.part.kind != PartKind::kProgram || other.part.platforms.front() != platform) continue;
    Content content = in_memory(PartKind::kCrun, file_name(path), std::move(program));
    content.part.platforms = other.part.platforms;
    return content;
  }
  return invalid(path + " is not a program for the processor of any --program");
}

Result<Content> pack_stack(const Console& console, const std::string& name,
                           const std::vector<std::string>& files) {
  ES_TRY(compose::Project project, compose::load_project(files, name));
  ES_TRY(const auto objects, plan_with_warnings(console, project));
  Json list = Json::array();
  for (const compose::StackObject& one : objects) {
    if (one.kind == "secret" && !one.spec.is_null())
      return invalid(one.location +
                     "a bundle is not encrypted, so it cannot contain secrets; "
                     "mark this one as external, and create it with `edgeswarm secret create`");
    if (one.kind == kBindKind && one.spec.contains("Error"))
      return invalid(one.location + text_at(one.spec, "/Error"));
    Json& packed = list.emplace_back();
    packed["Kind"] = one.kind;
    packed["Name"] = one.name;
    packed["Spec"] = one.spec;
  }
  std::string text = json::print(list);
  if (text.size() > kMaxStackBytes)
    return Error{
        Errc::kLimit,
        "stack " + name + " has more than 4 MiB with its configs and the files that it mounts"};
  return in_memory(PartKind::kStack, name, std::move(text));
}

Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key) {
  for (const Content& content : contents) manifest.parts.push_back(content.part);
  const std::string header = serialize_header(manifest, key);
  if (contents.size() > kMaxParts || header.size() > kMaxHeaderBytes)
    return Error{Errc::kLimit, "a bundle can have at most " + std::to_string(kMaxParts) + " parts"};
  const std::string temp_path = path + ".new";
  Status written = write_and_sync(temp_path, header, contents);
  if (written.ok()) return os::rename_durably(temp_path, path);
  unlink(temp_path.c_str());
  return written;
}

}  // namespace es::cli::bundle
