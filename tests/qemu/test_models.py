"""What the files of a card say about each model, also about those that QEMU cannot emulate. Nothing boots here."""
import glob
import pathlib
import re
import struct
import subprocess
import tempfile

import pytest

from guests import systems
from guests.card import Card
from guests.device_tree import DeviceTree
from guests.drivers import Drivers
from lib.lab import ROOT

MODELS = {"arm64": {"3-b", "3-b-plus", "3-a-plus", "zero-2-w", "4-b", "400", "cm4-io"},
          "armhf": {"3-b", "3-b-plus", "3-a-plus", "zero-2-w", "2-b"}}


class Image:
    """A card whose system has the real kernel and initramfs, and an empty root."""
    def __init__(self, architecture, directory):
        self.architecture, self.debian, self.root = architecture, systems.debian_of(architecture), directory / "root"
        self.root.mkdir()
        self.system = systems.pack(architecture, self.debian, self.root, directory / "system")
        systems.run(f"{ROOT}/toolchains/image/build-card", architecture, self.system, directory / "image")
        card = Card(directory / "image", directory / "card")
        self.trees = {name.split("-rpi-")[1].removesuffix(".dtb"): card.extract(name)
                      for name in card.boot_files() if name.endswith(".dtb")}
        assert MODELS[architecture] <= self.trees.keys()
        self.overlays = {name.removesuffix(".dtbo"): card.extract(f"overlays/{name}") for name in card.boot_files("overlays")}
        self.drivers = Drivers(self.system, self.debian)


@pytest.fixture(scope="module")
def image(preset):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        yield Image({"aarch64": "arm64", "armv7": "armhf"}[preset], pathlib.Path(directory))


def lacking_drivers(image, file, without=None):
    """The devices on the way to the card that have no driver before the root is mounted. `without`: a module to leave out."""
    tree = DeviceTree(file)
    return {tree.compatible(path)[0] for path in tree.needed_by(tree.card_controller())
            if not image.drivers.can_drive(tree.compatible(path), image.drivers.in_initramfs - {without})}


def test_drivers_on_the_way_to_the_root(image):
    assert {model: lacking_drivers(image, tree) for model, tree in image.trees.items()} == {model: set() for model in image.trees}
    assert {"mmc_block", "ext4", "loop", "squashfs", "bcm2835_wdt"} <= image.drivers.built_in | image.drivers.in_initramfs


@pytest.mark.parametrize("preset", ["aarch64"], indirect=True)
def test_lacking_drivers_are_noticed(image):
    """These are the controls: an initramfs that lacks a module, and the Pi 5, for which there is no image."""
    assert lacking_drivers(image, image.trees["3-b"], without="bcm2835") == {"brcm,bcm2835-sdhost"}
    assert lacking_drivers(image, image.trees["4-b"], without="sdhci_iproc") == {"brcm,bcm2711-emmc2"}
    assert lacking_drivers(image, image.trees["4-b"], without="gpio_regulator") == {"regulator-gpio"}
    (pi_5,) = glob.glob(f"{image.debian}/usr/lib/linux-image-*/broadcom/bcm2712-rpi-5-b.dtb")
    assert "brcm,bcm2712-sdhci" in lacking_drivers(image, pi_5)


def test_kernel_fits(image):
    """Each file fits its area, and the areas fit side by side into the smallest model."""
    script = systems.read_file(image.system, "slot.scr").decode(errors="replace")
    values = {name: int(value, 16) for name, value in re.findall(r"^setenv (\w+) ([0-9a-f]+)$", script, re.M)}
    sizes = {"kernel": len(systems.read_file(image.system, "uImage")), "initramfs": len(systems.read_file(image.system, "uInitrd"))}
    if image.architecture == "arm64":
        sizes["unpacked"] = max(len(image.drivers.kernel), *struct.unpack_from("<Q", image.drivers.kernel, 16))
    end = 0x1300000  # The memory below belongs to the fixed script.
    for name, size in sizes.items():
        assert end <= values[f"{name}_addr"] and size <= values[f"{name}_room"], name
        end = values[f"{name}_addr"] + values[f"{name}_room"]
    # The initramfs is moved to the top. Of 512 MiB, the firmware and U-Boot keep less than 128.
    assert end + values["initramfs_room"] < values["bootm_size"] <= (512 - 128) << 20


def test_too_large_a_kernel_is_refused(image, capfd):
    size = {"arm64": 128 << 20, "armhf": (64 << 20) - 64}[image.architecture] + 1
    debian = systems.debian_with_kernel_of(size, image.architecture, image.root.with_name("large.debian"))
    with pytest.raises(subprocess.CalledProcessError):
        systems.pack(image.architecture, debian, image.root, image.root.with_name("large"))
    assert re.fullmatch(r"dev: the \w+ kernel needs \d+ bytes, but .*\n", capfd.readouterr().err)


def test_i2c_1_is_the_header(image):
    for model in MODELS[image.architecture]:
        tree = DeviceTree(image.trees[model])
        (bus,) = tree.strings("/aliases", "i2c1")
        assert tree.is_enabled(bus), model
        assert [tree.cells(group, "brcm,pins") for group in tree.targets(bus, "pinctrl-0")] == [[2, 3]], model


def test_overlays_apply_to_each_tree(image, tmp_path):
    """Alone and together. They take no pin that the tree has given to another device."""
    overlays = image.overlays
    expected = {"spi": ("/soc/spi@7e204000", "status", "okay"), "1-wire": ("/onewire", "compatible", "w1-gpio"),
                "pwm": ("/soc/gpio@7e200000/header-pwm-pins", "brcm,pins", "18 19"), "poe-fan": ("/poe-fan", "compatible", "pwm-fan")}
    assert overlays.keys() == expected.keys()
    merged = tmp_path / "merged"
    for tree in image.trees.values():
        for names in (*([name] for name in overlays), overlays):
            systems.run("fdtoverlay", "-i", tree, "-o", merged, *(overlays[name] for name in names))
            for node, key, value in map(expected.get, names):
                assert systems.run("fdtget", merged, node, key, text=True).strip() == value, tree
        assert not pins_in_use(tree) & {4, 7, 8, 9, 10, 11, 18, 19}, tree
        assert {9, 10, 11, 18, 19} <= pins_in_use(merged), tree


def test_poe_fan(image, tmp_path):
    """The fan and all that it needs have drivers, and it reaches its full speed before the processor is throttled."""
    for model in MODELS[image.architecture] & {"3-b-plus", "4-b"}:
        systems.run("fdtoverlay", "-i", image.trees[model], "-o", tmp_path / model, image.overlays["poe-fan"])
        tree = DeviceTree(tmp_path / model)
        assert "/soc/firmware" in tree.needed_by("/poe-fan")
        for path in tree.needed_by("/poe-fan"):
            assert image.drivers.can_drive(tree.compatible(path), {"pwm_fan", "pwm_raspberrypi_poe"}), path
        levels = tree.cells("/poe-fan", "cooling-levels")
        curve = {tree.cells(trip, "temperature")[0]: levels[tree.cells(path, "cooling-device")[2]]
                 for path in tree.nodes for trip in tree.targets(path, "trip")}
        assert [curve[temperature] for temperature in sorted(curve)] == levels[1:] and max(curve) < 80_000


def pins_in_use(file):
    """Those in the default pin groups of the enabled devices."""
    tree = DeviceTree(file)
    return {pin for path in tree.nodes if tree.is_enabled(path)
            for group in tree.targets(path, "pinctrl-0") for pin in tree.cells(group, "brcm,pins")}
