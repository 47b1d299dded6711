"""stability.py finds each change that would break an existing site, and --add hides none."""
import hashlib
import subprocess

import pytest

import names
from compiler import CLANG, LINK_FLAGS
from declarations import ROOT, Declarations
from fields import binary_rows, json_rows, read_layouts
from stability import check_list, read_list
from test_documented_commands import faults_of

SOURCE = """
#include "core/wire/layout.h"
namespace es::shop {
namespace {
constexpr int kOffset = -3;
enum class Size : uint8_t { kSmall, kLarge = 4, kHuge };
constexpr auto enum_names(Size) { return std::array{EnumName{Size::kLarge, "large"}}; }
struct Item {
  int32_t offset = kOffset;  // field(9, "Comment", &Item::offset)
  Size size = Size::kLarge;
  static constexpr auto kFields = field_list(field(1, "Offset", &Item::offset),
                                             field(3, "Size", &Item::size, since(12)));
};
struct Order {
  Item first{.offset = 7};
  std::optional<std::string> note = "a";
  std::vector<std::variant<Item, bool, uint16_t>> rest;
  static constexpr auto kFields = field_list(field(1, "First", &Order::first), field(2, "Note", &Order::note),
                                             field(3, "Rest", &Order::rest));
};
}
const void* used = &wire::LayoutOf<Order>::value;
}
int main() { return 1; }
"""
ROWS = {"Ping 1": "Count uint32 = 3", "Ping 10": "Task string", "Task 1": "ID string", "setting dns": "",
        "state::Change 1": "Actions list<variant<Node,Task,...>>", "variant<Node,Task,...> 2": "Task"}


def test_binary_rows(tmp_path):
    program = tmp_path / "program"
    subprocess.run([*CLANG, "-w", f"-I{ROOT}", "-xc++", "-", *LINK_FLAGS, "-o", program], input=SOURCE, text=True, check=True)
    layouts = read_layouts(program)
    assert dict(binary_rows(Declarations({"a.cpp": SOURCE}), layouts)) == {
        "shop::Size 0": "kSmall", "shop::Size 4": 'kLarge "large"', "shop::Size 5": "kHuge",
        "shop::Item 1": "Offset int32 = -3", "shop::Item 3": "Size shop::Size = 4 since 12",
        "shop::Order 1": "First shop::Item = {1:7}", "shop::Order 2": "Note optional<string> = [a]",
        "shop::Order 3": "Rest list<variant<shop::Item,bool,...>>", "variant<shop::Item,bool,...> 1": "shop::Item",
        "variant<shop::Item,bool,...> 2": "bool", "variant<shop::Item,bool,...> 3": "uint16"}
    with pytest.raises(AssertionError, match="differs from the program"):
        list(binary_rows(Declarations({"a.cpp": SOURCE.replace("field(3", "field(4")}), layouts))


def test_json_rows():
    assert dict(json_rows(Declarations({"services/shared/a.h": SOURCE}), {"shop::Order"})) == {
        'shop::Item "Offset"': "int32 = kOffset", 'shop::Item "Size"': "Size = Size::kLarge", 'shop::Size "large"': ""}


@pytest.fixture
def path(tmp_path):
    path = tmp_path / "list"
    path.write_text("# A comment\nPing 2: Old bool (retired)\n")
    assert check_list(path, ROWS.items(), True) == []
    return path


@pytest.mark.parametrize("removed, added, fault", [
    ("Ping 1", {"Ping 1": "Count int32 = 3"}, "has changed"),
    ("Ping 1", {"Ping 1": "Count uint32 = 4"}, "has changed"),
    ("Ping 1", {"Ping 1": "Limit uint32 = 3"}, "has changed"),
    ("Ping 1", {"Ping 3": "Count uint32 = 3"}, "Ping 1 is gone"),
    (None, {"Ping 1": "Limit bool"}, "used twice"),
    (None, {"Ping 2": "Old bool"}, "used again"),
])
def test_broken_promise(path, removed, added, fault):
    before = path.read_text()
    rows = [*(row for row in ROWS.items() if row[0] != removed), *added.items(), ("Pong 1", "New bool")]
    for adds in (False, True):
        (found,) = check_list(path, rows, adds)
        assert fault in found and path.read_text() == before


def test_addition(path):
    before, rows = path.read_text(), [*ROWS.items(), ("Ping 3", "New bool")]
    assert "Ping 3 is new" in check_list(path, rows, False)[0]
    assert check_list(path, rows, True) == check_list(path, rows, False) == []
    assert path.read_text() == before.replace("Ping 10", "Ping 3: New bool\nPing 10")


def test_a_new_field_of_the_state_needs_its_level(path):
    assert "would halt each older manager" in check_list(path, [*ROWS.items(), ("Task 2", "New bool")], True)[0]
    assert check_list(path, [*ROWS.items(), ("Task 2", "New bool since 14"), ("Ping 3", "New bool")], True) == []


@pytest.mark.parametrize("key, is_allowed", [("Ping 10", True), ("Task 1", False), ("setting dns", False)])
def test_retirement(path, key, is_allowed):
    path.write_text("".join(line + " (retired)" * line.startswith(key) + "\n" for line in path.read_text().splitlines()))
    assert (check_list(path, [row for row in ROWS.items() if row[0] != key], False) == []) == is_allowed


def test_commands_of_shipped_units():
    """A board keeps its old units, so a command must exist even after it has been retired from ours."""
    listed, _ = read_list((ROOT / "tests/data/names.txt").read_text())
    commands = {key.removeprefix("command ") for key in listed if key.startswith("command ")}
    assert "bundle apply --scheduled" in commands & names.called_commands()
    assert [fault for command in commands for fault in faults_of(command)] == []


def test_no_frozen_site_has_changed():
    """A site that is frozen again hides each fault in opening the earlier one."""
    data = ROOT / "tests/data"
    listed = {name: digest for digest, name in map(str.split, (data / "sites.sha256").read_text().splitlines())}
    assert {name.partition("/")[0] for name in listed} >= {"site-0b7c5728", "site-d29bef3e", "site-ac887033", "site-cd7b4386"}
    assert {str(path.relative_to(data)): hashlib.sha256(path.read_bytes()).hexdigest() for path in data.glob("site-*/*")} == listed
