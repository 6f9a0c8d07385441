#!/usr/bin/python3
"""Divides the sources of a target into groups that are compiled as one unit (docs/design/build.md).

cmake/unity_groups.txt lists the groups by file name. The sources that it does not list form additional groups, so that
adding or moving a file changes no other group. The sources that cmake/cold_sources.txt selects are grouped separately,
as the target TARGET_cold.
"""
import argparse
import fnmatch
import functools
import json
import math
import pathlib
import re
import textwrap

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIST = ROOT / "cmake" / "unity_groups.txt"
LIST_HEADER = "# TARGET: the sources that are compiled as one unit. See docs/design/build.md.\n"
GROUP_BYTES = 260_000

PRIVATE_BLOCK = re.compile(r"^namespace \{\n(.*?)^\}  // namespace$", re.MULTILINE | re.DOTALL)
STATIC_LINE = re.compile(r"^static .*", re.MULTILINE)
TYPE_NAME = re.compile(r"(?:struct|class|union|enum class|enum|using) (\w+)(?: [{:=]| final|;)")
OTHER_NAME = re.compile(r"(\w+) ?(?:\(|=|\{|\[|;)")
TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")

Group = list[pathlib.Path]


def declared_name(line: str) -> str | None:
    """Returns the name that an unindented line declares."""
    if line.startswith(" "):
        return None
    while TEMPLATE_ARGUMENTS.search(line):
        line = TEMPLATE_ARGUMENTS.sub("", line)
    line = re.sub(r"^template +|\[\[.*?\]\] *", "", line)
    if not line[:1].isalpha() or line.startswith(("TEST", "static_assert")) or re.match(r"using \w*::", line):
        return None
    match = TYPE_NAME.match(line) or OTHER_NAME.search(line)
    return match.group(1) if match else None


def private_names(source: pathlib.Path) -> set[str]:
    text = source.read_text(encoding="utf-8", errors="replace")
    lines = [line for block in PRIVATE_BLOCK.findall(text) for line in block.splitlines()] + STATIC_LINE.findall(text)
    return {name for name in map(declared_name, lines) if name}


def size_of(group: Group) -> int:
    return sum(source.stat().st_size for source in group)


def divide(sources: Group) -> list[Group]:
    """Forms groups of similar size, in which no two sources declare the same file-private name."""
    count = max(1, math.ceil(size_of(sources) / GROUP_BYTES))
    share = size_of(sources) / count
    groups: list[tuple[Group, set[str]]] = [([], set()) for _ in range(count)]
    for source in sources:
        names = private_names(source)
        candidates = [group for group in groups if group[1].isdisjoint(names)]
        if not candidates:
            groups.append(([], set()))
            candidates = groups[-1:]
        # The first group that has space, because neighbours share headers; otherwise the smallest.
        members, declared = min(candidates, key=lambda group: max(size_of(group[0]), share))
        members.append(source)
        declared |= names
    return [members for members, _ in groups if members]


def listed_groups(target: str) -> list[list[str]]:
    entries = LIST.read_text(encoding="utf-8").replace("\n ", " ").splitlines()
    return [entry.split()[1:] for entry in entries if entry.startswith(f"{target}:")]


def groups_of(target: str, sources: Group) -> list[Group]:
    by_name = {source.stem: source for source in sources}
    groups = [[by_name.pop(name) for name in names if name in by_name] for names in listed_groups(target)]
    listed = {source for group in groups for source in group}
    return [group for group in groups if group] + divide([source for source in sources if source not in listed])


@functools.cache
def lines_of(name: str) -> list[str]:
    return [line for line in (ROOT / name).read_text(encoding="utf-8").splitlines() if not line.startswith("#")]


def is_cold(source: pathlib.Path) -> bool:
    matching = [pattern for pattern in lines_of("cmake/cold_sources.txt")
                if fnmatch.fnmatchcase(str(source.relative_to(ROOT)), f"src/{pattern.removeprefix('!')}")]
    return bool(matching) and not matching[-1].startswith("!")


def generate(build: pathlib.Path, target: str, sources: Group) -> list[str]:
    units = {}
    for directory in ("merged", "groups"):
        (build / directory).mkdir(exist_ok=True)
    for number, group in enumerate(groups_of(target, sources), 1):
        unit = build / "merged" / f"{target}_{number}.cc"
        # Paths are relative to src/ or tests/, so that the text is the same in every checkout.
        text = "".join(f"#include <{'/'.join(path.relative_to(ROOT).parts[1:])}>\n" for path in group)
        if not unit.exists() or unit.read_text(encoding="utf-8") != text:
            unit.write_text(text, encoding="utf-8")
        units[str(unit)] = [str(source) for source in group]
    (build / "groups" / f"{target}.json").write_text(json.dumps(units), encoding="utf-8")
    return list(units)


def configured_units(build: pathlib.Path) -> dict[str, dict[str, list[str]]]:
    """Returns the sources of each generated file of each target."""
    return {path.stem: json.loads(path.read_text(encoding="utf-8")) for path in sorted(build.glob("groups/*.json"))}


def regroup(build: pathlib.Path, targets: list[str]) -> None:
    entries = []
    for target, units in configured_units(build).items():
        groups = listed_groups(target)
        if target in targets or not targets:
            sources = sorted(pathlib.Path(source) for group in units.values() for source in group)
            groups = [[source.stem for source in group] for group in divide(sources)]
        entries += [textwrap.fill(f"{target}: {' '.join(names)}", 120, subsequent_indent="  ") for names in groups]
    LIST.write_text(LIST_HEADER + "\n".join(entries) + "\n", encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    generating = commands.add_parser("generate", help="for CMake: write a target's units and print their paths")
    regrouping = commands.add_parser("regroup", help="divide the sources again and rewrite the list")
    for command in (generating, regrouping):
        command.add_argument("build", type=pathlib.Path, help="a build directory")
    generating.add_argument("target")
    generating.add_argument("sources", nargs="+", type=pathlib.Path)
    regrouping.add_argument("targets", nargs="*", help="default: all")
    options = parser.parse_args()
    if options.command == "generate":
        sources = [source.resolve() for source in options.sources]
        hot = generate(options.build, options.target, [source for source in sources if not is_cold(source)])
        cold = generate(options.build, f"{options.target}_cold", list(filter(is_cold, sources)))
        print(";".join(hot + cold))
    else:
        regroup(options.build, options.targets)


if __name__ == "__main__":
    main()
