#pragma once
// Builds image archives, valid ones as docker save and the OCI tools write them, and invalid ones.

#include <string>
#include <vector>

#include "platform/linux/layers/layer_store.h"
#include "tests/unit/linux_layers/compress.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace es::images {

using layers::as_is, layers::gzip, layers::Pack, layers::TarBuilder, layers::TextSource;

struct TestImage {
  std::string name = "busybox:latest";
  std::string architecture = "amd64";
  std::string variant = {};
  std::vector<std::string> layers = {
      TarBuilder().file("bin/sh", "shell", 0755).file("etc/passwd", "root").finish()};
  std::string more_config =
      R"("Env":["PATH=/bin"],"Cmd":["sh"],"WorkingDir":"/root","User":"1000:100","StopSignal":"SIGINT",
      "ExposedPorts":{"80/tcp":{}},"Volumes":{"/data":{}},"Labels":{"who":"me"})";

  std::string config() const {
    std::string ids;
    for (const std::string& layer : layers)
      ids += (ids.empty() ? "\"" : ",\"") + layers::digest_of(layer) + "\"";
    return R"({"created":"2026-01-02T03:04:05Z","architecture":")" + architecture +
           R"(","os":"linux","variant":")" + variant + R"(","config":{)" + more_config +
           R"(},"rootfs":{"type":"layers","diff_ids":[)" + ids + "]}}";
  }
};

inline std::string hex(const std::string& digest) { return digest.substr(7); }

// `docker save` up to version 24: the manifest is at the end, and layers are not compressed.
inline std::string docker_archive(const TestImage& image, Pack pack = as_is) {
  TarBuilder tar;
  std::string layers;
  for (const std::string& layer : image.layers) {
    const std::string path = hex(layers::digest_of(layer)) + "/layer.tar";
    tar.file(hex(layers::digest_of(layer)) + "/VERSION", "1.0").file(path, pack(layer));
    layers += (layers.empty() ? "\"" : ",\"") + path + "\"";
  }
  const std::string config = hex(layers::digest_of(image.config())) + ".json";
  tar.file(config, image.config());
  tar.file("manifest.json", R"([{"Config":")" + config + R"(","RepoTags":[")" + image.name +
                                R"("],"Layers":[)" + layers + "]}]");
  tar.file("repositories", "{}");
  return tar.finish();
}

inline std::string descriptor(const std::string& type, const std::string& bytes,
                              const std::string& more = {}) {
  return R"({"mediaType":"application/vnd.oci.image.)" + type + R"(","digest":")" +
         layers::digest_of(bytes) + R"(","size":)" + std::to_string(bytes.size()) + more + "}";
}

inline void add_blob(TarBuilder& tar, const std::string& bytes) {
  tar.file("blobs/sha256/" + hex(layers::digest_of(bytes)), bytes);
}

// Adds the image's blobs and returns its manifest.
inline std::string add_oci_image(TarBuilder& tar, const TestImage& image, Pack pack) {
  std::string layers;
  for (const std::string& layer : image.layers) {
    add_blob(tar, pack(layer));
    layers += (layers.empty() ? "" : ",") + descriptor("layer.v1.tar", pack(layer));
  }
  const std::string manifest = R"({"schemaVersion":2,"config":)" +
                               descriptor("config.v1+json", image.config()) + R"(,"layers":[)" +
                               layers + "]}";
  add_blob(tar, image.config());
  add_blob(tar, manifest);
  return manifest;
}

// An archive made with one `skopeo copy … oci:dir:NAME` for each image: it has names, but no
// platforms.
inline std::string skopeo_archive(const std::vector<TestImage>& images) {
  TarBuilder tar;
  std::string manifests;
  for (const TestImage& image : images) {
    const std::string annotations =
        R"(,"annotations":{"org.opencontainers.image.ref.name":")" + image.name + "\"}";
    manifests += (manifests.empty() ? "" : ",") +
                 descriptor("manifest.v1+json", add_oci_image(tar, image, as_is), annotations);
  }
  tar.file("oci-layout", R"({"imageLayoutVersion":"1.0.0"})");
  tar.file("index.json", R"({"schemaVersion":2,"manifests":[)" + manifests + "]}");
  return tar.finish();
}

// One image for several platforms: index.json, an index (with an attestation, too), and manifests.
// Only the first `present` manifests are in the archive.
inline void add_oci_index(TarBuilder& tar, const std::vector<TestImage>& platforms, Pack pack,
                          size_t present) {
  TarBuilder elsewhere;
  tar.file("oci-layout", R"({"imageLayoutVersion":"1.0.0"})")
      .directory("blobs")
      .directory("blobs/sha256");
  std::string manifests = descriptor(
      "manifest.v1+json", "attestation",
      R"(,"platform":{"architecture":"unknown","os":"unknown"},"annotations":{"vnd.docker.reference.type":"attestation-manifest"})");
  for (const TestImage& image : platforms) {
    const bool is_present = &image < platforms.data() + present;
    const std::string manifest = add_oci_image(is_present ? tar : elsewhere, image, pack);
    manifests +=
        "," + descriptor("manifest.v1+json", manifest,
                         R"(,"platform":{"os":"linux","architecture":")" + image.architecture +
                             R"(","variant":")" + image.variant + "\"}");
  }
  const std::string index = R"({"schemaVersion":2,"manifests":[)" + manifests + "]}";
  add_blob(tar, index);
  tar.file("index.json",
           R"({"schemaVersion":2,"manifests":[)" +
               descriptor("index.v1+json", index,
                          R"(,"annotations":{"io.containerd.image.name":"docker.io/library/)" +
                              platforms.front().name + "\"}") +
               "]}");
}

// An archive as buildx writes it.
inline std::string oci_archive(const std::vector<TestImage>& platforms, Pack pack = as_is) {
  TarBuilder tar;
  add_oci_index(tar, platforms, pack, platforms.size());
  return tar.finish();
}

// `docker save` with the containerd image store: manifest.json, for older versions, has only the
// first platform.
inline std::string containerd_archive(const std::vector<TestImage>& platforms, size_t present) {
  TarBuilder tar;
  add_oci_index(tar, platforms, as_is, present);
  const TestImage& first = platforms.front();
  const auto path = [](const std::string& blob) {
    return "\"blobs/sha256/" + hex(layers::digest_of(blob)) + "\"";
  };
  tar.file("manifest.json", "[{\"Config\":" + path(first.config()) + ",\"RepoTags\":[\"" +
                                first.name + "\"],\"Layers\":[" + path(first.layers.at(0)) + "]}]");
  return tar.finish();
}

}  // namespace es::images
