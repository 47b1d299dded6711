#!/usr/bin/env python3
"""Makes an image archive from Debian's busybox-static, for demos and tests.

    make_busybox_image.py OUT.tar [--arch ARCH[=BUSYBOX][,…]] [--name busybox:latest]
                          [--format oci|docker] [--compress none|gzip]

ARCH (amd64, arm64, arm/v7, …) is what the image says of itself; the program inside is BUSYBOX, or this machine's. An OCI
archive can have several. The same arguments give the same bytes.
"""
import argparse
import gzip
import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile

CREATED = "2026-01-01T00:00:00Z"
DIRECTORIES = ["bin", "etc", "home", "root", "tmp", "usr", "usr/bin", "var", "var/run", "dev", "proc", "sys"]
FILES = {
    "etc/passwd": "root:x:0:0:root:/root:/bin/sh\ndaemon:x:1:1:daemon:/:/bin/false\nnobody:x:65534:65534:nobody:/:/bin/false\n",
    "etc/group": "root:x:0:\ndaemon:x:1:\nnogroup:x:65534:\n",
    "etc/hostname": "busybox\n",
}


def busybox_path():
    for path in ("/bin/busybox", "/usr/bin/busybox"):
        if os.path.exists(path):
            return path
    sys.exit("make_busybox_image.py: no busybox here; apt-get install busybox-static")


def entry(name, kind, mode, size=0, target=""):
    info = tarfile.TarInfo(name)
    info.type, info.mode, info.size, info.linkname = kind, mode, size, target
    return info


def layer_tar(path):
    with open(path, "rb") as file:
        program = file.read()
    applets = subprocess.run([busybox_path(), "--list"], capture_output=True, text=True, check=True).stdout.split()
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for directory in DIRECTORIES:
            tar.addfile(entry(directory, tarfile.DIRTYPE, 0o1777 if directory == "tmp" else 0o755))
        tar.addfile(entry("bin/busybox", tarfile.REGTYPE, 0o755, len(program)), io.BytesIO(program))
        for applet in sorted(set(applets) - {"busybox"}):
            tar.addfile(entry("bin/" + applet, tarfile.SYMTYPE, 0o777, target="busybox"))
        for name, text in FILES.items():
            tar.addfile(entry(name, tarfile.REGTYPE, 0o644, len(text)), io.BytesIO(text.encode()))
    return out.getvalue()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def blob_path(data):
    return "blobs/sha256/" + hashlib.sha256(data).hexdigest()


def to_json(value):
    return json.dumps(value, separators=(",", ":")).encode()


def descriptor(media_type, data, **more):
    return {"mediaType": "application/vnd.oci.image." + media_type, "digest": digest(data), "size": len(data), **more}


def oci_files(name, images, layer_type):
    repository, _, tag = name.rpartition(":")
    full_name = name if "/" in repository else "docker.io/library/" + name
    annotations = {"io.containerd.image.name": full_name, "org.opencontainers.image.ref.name": tag}
    blobs, manifests = [], []
    for platform, config, layer in images:
        manifest = to_json({
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": descriptor("config.v1+json", config),
            "layers": [descriptor(layer_type, layer)],
        })
        blobs += [(blob_path(data), data) for data in (layer, config, manifest)]
        manifests.append(descriptor("manifest.v1+json", manifest, platform=platform, annotations=annotations))
    index = to_json({"schemaVersion": 2, "manifests": manifests})
    return [("oci-layout", to_json({"imageLayoutVersion": "1.0.0"})), *blobs, ("index.json", index)]


def docker_files(name, config, layer):
    config_name = hashlib.sha256(config).hexdigest() + ".json"
    layer_name = hashlib.sha256(layer).hexdigest() + "/layer.tar"
    manifest = to_json([{"Config": config_name, "RepoTags": [name], "Layers": [layer_name]}])
    return [(layer_name, layer), (config_name, config), ("manifest.json", manifest)]


def image_for(arch, settings, gzipped):
    """The platform, the configuration and the layer."""
    arch, _, program = arch.partition("=")
    architecture, _, variant = arch.partition("/")
    platform = {"architecture": architecture, "os": "linux"}
    if variant:
        platform["variant"] = variant
    tar = layer_tar(program or busybox_path())
    config = to_json({
        "created": CREATED,
        **platform,
        "config": {"Env": ["PATH=/bin:/usr/bin"], "Cmd": ["sh"], **settings},
        "rootfs": {"type": "layers", "diff_ids": [digest(tar)]},
        "history": [{"created": CREATED, "created_by": "make_busybox_image.py"}],
    })
    return platform, config, gzip.compress(tar, compresslevel=6, mtime=0) if gzipped else tar


def main():
    parser = argparse.ArgumentParser(description="makes an image archive from Debian's busybox-static")
    parser.add_argument("out")
    parser.add_argument("--arch", default="amd64", help="amd64, arm64, arm/v7, … (default: amd64)")
    parser.add_argument("--name", default="busybox:latest")
    parser.add_argument("--format", choices=["oci", "docker"], default="oci")
    parser.add_argument("--compress", choices=["none", "gzip"], default="gzip", help="of the layer")
    parser.add_argument("--config", default="{}", help="more settings of the image, in JSON")
    options = parser.parse_args()
    name = options.name if ":" in options.name.rpartition("/")[2] else options.name + ":latest"

    gzipped = options.compress == "gzip"
    images = [image_for(one, json.loads(options.config), gzipped) for one in options.arch.split(",")]
    if options.format == "oci":
        files = oci_files(name, images, "layer.v1.tar+gzip" if gzipped else "layer.v1.tar")
    else:
        ((_, config, layer),) = images
        files = docker_files(name, config, layer)
    with tarfile.open(options.out, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for path, data in files:
            archive.addfile(entry(path, tarfile.REGTYPE, 0o644, len(data)), io.BytesIO(data))


main()
