#include "services/client/bundles/image_packing.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/layers/block_archive.h"
#include "platform/linux/layers/block_archive_writer.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/engine/archive_upload.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

namespace {

std::unique_ptr<layers::ByteSource> from_start(const os::FileHandle& file) {
  lseek(file.get(), 0, SEEK_SET);
  return std::make_unique<layers::FilePart>(os::FileHandle(dup(file.get())));
}

Result<std::string> digest_of_open_file(const os::FileHandle& file) {
  const auto bytes = from_start(file);
  layers::HashedSource hashed(*bytes);
  ES_CHECK(layers::skip_all(hashed));
  return hashed.digest();
}

// `name`: of `file`, for messages.
Result<Content> convert_archive(layers::ByteSource& archive, os::FileHandle file,
                                const std::string& name) {
  Content content{{}, std::move(file), {}};
  crypto::Sha256 hash;
  const auto write = [&](std::string_view bytes) {
    hash.add(bytes);
    content.part.size_bytes += bytes.size();
    return os::write_all(content.file.get(), bytes) ? Status()
                                                    : os::os_error("cannot write " + name);
  };
  ES_TRY(const layers::Block root, layers::write_block_archive(archive, write));
  ES_CHECK(layers::skip_all(archive));
  content.part.root = base64(root.reference());
  content.part.digest = "sha256:" + crypto::to_hex(hash.finish());
  return content;
}

// What stat(2) says of a file. Any write changes its ctime, which no program can set.
struct FileVersion {
  std::string text;  // without spaces
  // False if the file is temporary, or so new that another write could get the same ctime.
  bool is_reliable = false;

  static FileVersion of(const os::FileHandle& file) {
    struct stat info{};
    if (fstat(file.get(), &info) != 0) return {};
#ifdef __APPLE__
    const timespec changed = info.st_ctimespec;
#else
    const timespec changed = info.st_ctim;
#endif
    const WallTime changed_at{seconds(changed.tv_sec).ns + changed.tv_nsec};
    // FAT and exFAT have no ctime. Their times are multiples of 10 ms.
    const bool has_ctime = changed.tv_nsec % milliseconds(10).ns != 0;
    return {std::to_string(info.st_dev) + "-" + std::to_string(info.st_ino) + "-" +
                std::to_string(info.st_size) + "-" + std::to_string(changed_at.ns),
            info.st_nlink > 0 && has_ctime && os::wall_now() - changed_at > milliseconds(50)};
  }
};

// The cache says which shared file was made from a `source`: the digest or the FileVersion of an
// archive. An entry has the digest, size, root and FileVersion of that file, and a signature.
std::string cache_entry_path(const SharedDirectory& shared, const std::string& source) {
  return shared.path + "/.cache/" + crypto::to_hex(crypto::sha256(signer_of(*shared.key) + source));
}

// The first line keeps the signature from being valid for anything else.
std::string signed_cache_text(const std::string& source, std::string_view entry) {
  return "edgeswarm shared cache 1\n" + source + "\n" + std::string(entry);
}

Status write_cache_entry(const SharedDirectory& shared, const std::string& source,
                         const Content& content) {
  const Part& part = content.part;
  const std::string entry = part.digest + " " + std::to_string(part.size_bytes) + " " + part.root +
                            " " + FileVersion::of(content.file).text;
  const std::string signature = shared.key->sign(signed_cache_text(source, entry));
  return os::write_file_atomically(cache_entry_path(shared, source),
                                   entry + "\n" + base64(signature), 0644);
}

// Any error means that the archive must be converted.
Result<Content> read_cache_entry(const SharedDirectory& shared, const std::string& source) {
  ES_TRY(const std::string text, os::read_small_file(cache_entry_path(shared, source)));
  const auto [entry, signature] = cut_at(text, '\n');
  const std::vector<std::string_view> words = split_nonempty(entry, ' ');
  if (words.size() != 4 ||
      !crypto::verify_signature(shared.key->public_key(), signed_cache_text(source, entry),
                                from_base64(signature).value_or("")))
    return corrupt("the cache was changed");
  Content content{{}, {}, {}};
  content.part.digest = words[0];
  ES_TRY(content.part.size_bytes, parse_count(words[1]));
  content.part.root = words[2];
  ES_TRY(const std::string name, part_file_name(content.part));
  ES_TRY(content.file, os::open_file(shared.path + "/" + name, O_RDONLY));
  if (FileVersion::of(content.file).text == words[3]) return content;
  ES_TRY(const std::string digest, digest_of_open_file(content.file));
  if (digest != content.part.digest) return corrupt("the shared file was changed");
  ES_CHECK(write_cache_entry(shared, source, content));
  return content;
}

Result<Content> add_shared_file(const SharedDirectory& shared, const os::FileHandle& archive,
                                const std::string& digest) {
  const std::string scratch = shared.path + "/.cache/new";
  ES_CHECK(os::remove_file(scratch));
  ES_TRY(os::FileHandle file, os::create_file(scratch, "", 0644));
  layers::VerifiedSource bytes(from_start(archive), digest,
                               corrupt("it changed while it was read"));
  Result<Content> converted = convert_archive(bytes, std::move(file), scratch);
  if (!converted.ok()) unlink(scratch.c_str());
  ES_TRY(Content content, std::move(converted));
  if (fsync(content.file.get()) != 0) return os::os_error("cannot sync " + scratch);
  ES_TRY(const std::string name, part_file_name(content.part));
  ES_CHECK(os::rename_durably(scratch, shared.path + "/" + name));
  ES_TRY(content.file, os::open_file(shared.path + "/" + name, O_RDONLY));
  ES_CHECK(write_cache_entry(shared, digest, content));
  return content;
}

Result<Content> share_archive(const SharedDirectory& shared, const os::FileHandle& archive) {
  // The files of several sites may be made at once.
  ES_TRY(const os::FileHandle lock, os::open_file(shared.path, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX) != 0) return os::os_error("cannot lock " + shared.path);
  const FileVersion version = FileVersion::of(archive);
  if (auto known = read_cache_entry(shared, version.text); known.ok()) return known;
  ES_TRY(const std::string digest, digest_of_open_file(archive));
  auto content = read_cache_entry(shared, digest);
  // The conversion verifies the digest, so it suffices that the file has not changed since now.
  const bool is_reliable =
      version.is_reliable || (!content.ok() && FileVersion::of(archive).is_reliable);
  if (!content.ok()) content = add_shared_file(shared, archive, digest);
  if (content.ok() && is_reliable && FileVersion::of(archive).text == version.text)
    ES_CHECK(write_cache_entry(shared, version.text, *content));
  return content;
}

Result<Content> embed_archive(const os::FileHandle& archive) {
  ES_TRY(os::FileHandle file, open_temporary_file());
  return convert_archive(*from_start(archive), std::move(file), "a temporary file (see TMPDIR)");
}

}  // namespace

Result<SharedDirectory> SharedDirectory::open(const std::string& path,
                                              const std::string& bundle_path,
                                              const crypto::PrivateKey& key) {
  ES_CHECK(os::make_directories(path + "/.cache", 0755));
  const std::string from =
      os::resolved_path(bundle_path.substr(0, bundle_path.rfind('/') + 1) + ".");
  if (from.empty()) return os::os_error("cannot create " + bundle_path);
  const std::string to = os::resolved_path(path);
  const auto from_names = split_nonempty(from, '/');
  const auto to_names = split_nonempty(to, '/');
  const auto [up, down] = std::ranges::mismatch(from_names, to_names);
  std::vector<std::string> steps(static_cast<size_t>(from_names.end() - up), "..");
  for (auto name = down; name != to_names.end(); ++name) steps.emplace_back(*name);
  Part example;
  example.digest = layers::digest_of("");
  example.directory = steps.empty() ? "." : joined_with(steps, "/");
  ES_CHECK(shared_path(example));
  return SharedDirectory{path, example.directory, &key};
}

Result<Content> pack_archive(const std::string& name, const os::FileHandle& archive,
                             const SharedDirectory* shared) {
  ES_TRY(Content content,
         shared != nullptr ? share_archive(*shared, archive) : embed_archive(archive));
  Part& part = content.part;
  part.name = name;
  if (shared != nullptr) part.directory = shared->relative_path;
  ES_TRY(const layers::Block root, root_block(part));
  auto blocks = blocks_in_file(os::FileHandle(dup(content.file.get())), 0,
                               corrupt("its converted copy has changed on the disk"));
  ES_TRY(const auto converted, layers::BlockArchive::open(std::move(blocks), root));
  for (const std::string_view text : converted.documents())
    add_document(std::string(text), content.images);
  part.platforms = content.images.platforms;
  return content;
}

}  // namespace es::client::bundles
