"""Image archives, most of them invalid."""
import gzip
import hashlib
import io
import json
import os
import pathlib
import tarfile
import zlib


def member(name, kind=tarfile.REGTYPE, data=b"", target="", mode=0o644, device=(0, 0)):
    info = tarfile.TarInfo(name)
    info.type, info.size, info.linkname, info.mode = kind, len(data), target, mode
    info.devmajor, info.devminor = device
    return info, data


def tar_of(members):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for info, data in members:
            tar.addfile(info, io.BytesIO(data) if info.isreg() else None)
    return out.getvalue()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def blob(data):
    return member("blobs/sha256/" + hashlib.sha256(data).hexdigest(), data=data)


def to_json(value):
    return json.dumps(value).encode()


def config_and_manifest(layers, settings=None, architecture="amd64"):
    """The configuration and the manifest of an image. `layers`: pairs of stored bytes and diff ID."""
    def descriptor(kind, data):
        return {"mediaType": "application/vnd.oci.image." + kind, "digest": digest(data), "size": len(data)}
    config = to_json({"architecture": architecture, "os": "linux", "config": {"Cmd": ["sh"], **(settings or {})},
                      "rootfs": {"type": "layers", "diff_ids": [diff_id for _, diff_id in layers]}})
    return config, to_json({
        "schemaVersion": 2, "config": descriptor("config.v1+json", config),
        "layers": [descriptor("layer.v1.tar" + ("+gzip" if stored.startswith(b"\x1f\x8b") else ""), stored)
                   for stored, _ in layers]})


def gzip_layer(tar):
    return gzip.compress(tar, 1, mtime=0), digest(tar)


def random_layer(size):
    return gzip_layer(tar_of([member("noise", data=os.urandom(size))]))


def busybox_layer(lab):
    with tarfile.open(lab.image(compress="none")) as archive:
        return gzip_layer(archive.extractfile(max(archive, key=lambda one: one.size)).read())


def archive_of(layer, name="hostile:latest", diff_id=None, compressed=None, labels=None):
    """An OCI archive with one layer.

    `compressed`: the stored bytes of the layer. `diff_id`: the layer's digest in the configuration.
    `labels`: those of the image.
    """
    stored = compressed if compressed is not None else layer
    return archive_of_layers([(stored, diff_id or digest(layer))], name, {"Labels": labels or {}})


def archive_of_layers(layers, name="layers:latest", settings=None, architecture="amd64"):
    config, manifest = config_and_manifest(layers, settings, architecture)
    has_registry = "." in name.rpartition("/")[0]
    index = to_json({"schemaVersion": 2, "manifests": [{
        "mediaType": "application/vnd.oci.image.manifest.v1+json", "digest": digest(manifest),
        "size": len(manifest),
        "annotations": {"io.containerd.image.name": name if has_registry else f"docker.io/library/{name}",
                        "org.opencontainers.image.ref.name": "latest"}}]})
    return tar_of([member("oci-layout", data=to_json({"imageLayoutVersion": "1.0.0"})),
                   *(blob(stored) for stored, _ in layers), blob(config), blob(manifest),
                   member("index.json", data=index)])


def with_layer(*members):
    return archive_of(tar_of(members))


def bomb(unpacked_bytes):
    """A layer that is far larger than its archive: zeros, compressed with gzip.

    After a full flush all chunks are equal, so making it takes no time.
    """
    info = tarfile.TarInfo("zeros")
    info.size = unpacked_bytes
    deflate = zlib.compressobj(9, zlib.DEFLATED, 31)
    begin = deflate.compress(info.tobuf(tarfile.GNU_FORMAT)) + deflate.flush(zlib.Z_FULL_FLUSH)
    chunks = [deflate.compress(bytes(1 << 20)) + deflate.flush(zlib.Z_FULL_FLUSH) for _ in range(2)]
    stored = begin + chunks[0] + chunks[1] * ((unpacked_bytes >> 20) - 1) + deflate.flush()
    return archive_of(b"", diff_id=digest(b"of a bomb"), compressed=stored)


def bad_archives(good, outside):
    """Name -> bytes. `good`: a valid archive; `outside`: a path that none of the archives may
    touch."""
    path = outside.lstrip("/")
    half = len(good) // 2
    layout = member("oci-layout", data=b'{"imageLayoutVersion":"1.0.0"}')
    up = "../" * 40
    gzipped = gzip.compress(os.urandom(100_000))
    directory, name = os.path.split(outside)
    return {
        "nothing at all": b"",
        "random bytes": os.urandom(4096),
        "half of a good archive": good[:half],
        "a good archive without its index": tar_of([layout]),
        "a flipped byte in the middle": good[:half] + bytes([good[half] ^ 1]) + good[half + 1:],
        "an index that is not JSON": tar_of([layout, member("index.json", data=b"{[")]),
        "an index of 100,000 brackets": tar_of([layout, member("index.json", data=b"[" * 100_000)]),
        "a layer that is not what its digest says":
            archive_of(tar_of([member("a", data=b"x")]), diff_id=digest(b"other")),
        "a layer that climbs out with ..": with_layer(member(up + path, data=b"owned")),
        "a layer that writes through a link":
            with_layer(member("way", tarfile.SYMTYPE, target=directory),
                       member("way/" + name, data=b"owned")),
        "a layer with a hard link to the host":
            with_layer(member("host", tarfile.LNKTYPE, target=up + "etc/passwd")),
        "a layer with an absolute hard link":
            with_layer(member("host", tarfile.LNKTYPE, target="/etc/passwd"),
                       member("host", data=b"owned")),
        "a layer that ends in the middle of a file":
            archive_of(tar_of([member("a", data=bytes(100_000))])[:50_000]),
        "a gzip stream that breaks off":
            archive_of(b"", diff_id=digest(b""), compressed=gzipped[:5_000]),
        "an archive that climbs out itself": tar_of([member(up + path, data=b"owned")]),
    }


def damage_pack(board, content):
    """Changes a byte of `content` in the pack of a layer, as a worn card does. It must be noise, which is stored as it is."""
    (path,) = (one for one in pathlib.Path(board.data_dir, "images/packs").iterdir() if content[:32] in one.read_bytes())
    with open(path, "r+b") as pack:
        pack.seek(pack.read().index(content[:32]) + 9)
        pack.write(bytes([content[9] ^ 1]))
        os.fsync(pack)
