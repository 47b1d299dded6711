"""Makes the test's image from the boards' own Perl, which each Debian has. This needs no registry and no compiler."""
import gzip
import hashlib
import io
import json
import os
import re
import tarfile

from .board import script_text

NAME = "edgeswarm-acceptance"
PERL = "/usr/bin/perl"
PLATFORMS = {"arm64": {"architecture": "arm64"}, "armhf": {"architecture": "arm", "variant": "v7"}, "amd64": {"architecture": "amd64"}}
PADDING_BYTES = 10_000_000  # they give the image the size of a small application
MEDIA_TYPE = "application/vnd.oci.image."


def tar_of(files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for path, content in files.items():
            member = tarfile.TarInfo(path.lstrip("/"))
            member.size, member.mode = len(content), 0o755
            archive.addfile(member, io.BytesIO(content))
    return buffer.getvalue()


def libraries_in(listing):
    """The paths in the output of ldd."""
    return re.findall(r"(/\S+) \(0x", listing)


def base_layer(board):
    libraries = libraries_in(board.run("ldd", f"LD_TRACE_LOADED_OBJECTS=1 {PERL}"))
    files = {path: board.start("the copy of Perl", f"cat {path}").finish() for path in (PERL, *libraries)}
    return tar_of({**files, "padding": os.urandom(PADDING_BYTES)})


def digest_of(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def archive_of(base_layers, version):
    """An OCI archive of NAME:version. `base_layers` has a layer for each of Debian's architectures; versions differ in a second one."""
    files = {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}'}

    def add(kind, content):
        files["blobs/" + digest_of(content).replace(":", "/")] = content
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest_of(content), "size": len(content)}

    def add_document(kind, **members):
        return add(kind, json.dumps({"schemaVersion": 2, "mediaType": MEDIA_TYPE + kind, **members}).encode())

    manifests = []
    for architecture, base in base_layers.items():
        platform = {"os": "linux", **PLATFORMS[architecture]}
        layers = (base, tar_of({"workload.pl": script_text("workload.pl").encode(), "version": str(version).encode()}))
        config = {**platform, "config": {"Cmd": [PERL, "/workload.pl", "serve"], "Labels": {NAME: "yes"}},
                  "rootfs": {"type": "layers", "diff_ids": [digest_of(layer) for layer in layers]}}
        manifest = add_document("manifest.v1+json", config=add("config.v1+json", json.dumps(config).encode()),
                                layers=[add("layer.v1.tar+gzip", gzip.compress(layer, 1, mtime=0)) for layer in layers])
        manifests.append({**manifest, "platform": platform})
    index = add_document("index.v1+json", manifests=manifests)
    index["annotations"] = {"io.containerd.image.name": f"docker.io/library/{NAME}:{version}"}
    return tar_of({**files, "index.json": json.dumps({"schemaVersion": 2, "manifests": [index]}).encode()})
