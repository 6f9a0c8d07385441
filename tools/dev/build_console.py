#!/usr/bin/env python3
"""Checks the console's types, bundles it in a build directory, and writes its files to assets.cc there."""

import argparse
import gzip
import json
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TYPES = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml",
         ".txt": "text/plain"}


def bundle(project: Path) -> None:
    for name in "src", "public":
        shutil.rmtree(project / name, ignore_errors=True)
    shutil.copytree(ROOT / "console", project, dirs_exist_ok=True, ignore=shutil.ignore_patterns("node_modules"))
    runbook = project.parent / "docs/guide"
    runbook.mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "docs/guide/alerts.md", runbook)
    wanted, installed = (project / "package-lock.json").read_bytes(), project / "node_modules/installed.json"
    if not installed.exists() or installed.read_bytes() != wanted:
        subprocess.run(["npm", "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline",
                        "--loglevel=error"], cwd=project, check=True)
        installed.write_bytes(wanted)
    subprocess.run(["npm", "run", "--silent", "build"], cwd=project, check=True)
    with open(project / "dist/licenses.txt", "wb") as licenses:
        for name, package in json.loads(wanted)["packages"].items():
            for file in sorted((project / name).glob("LICEN[SC]E*")) if name and not package.get("dev") else []:
                licenses.write(f"==== {name.removeprefix('node_modules/')}\n\n".encode() + file.read_bytes() + b"\n")


def literal(data: bytes) -> str:
    return '{"' + "".join(f"\\{byte:o}" for byte in data) + f'", {len(data)}}}'


def embed(files: Path) -> str:
    entries = []
    for file in sorted(path for path in files.rglob("*") if path.is_file()):
        path, data = str(file.relative_to(files)).removesuffix("index.html"), file.read_bytes()
        entries.append(f'{{"/{path}", "{TYPES[file.suffix]}; charset=utf-8", {literal(data)}, '
                       f"{literal(gzip.compress(data, mtime=0))}}},\n")
    return ('#include "server/console/console_assets.h"\nnamespace orrery::server {\n'
            "std::span<const ConsoleAsset> ConsoleAssets() {\n"
            f"static constexpr ConsoleAsset kAssets[] = {{\n{''.join(entries)}}};\nreturn kAssets;\n}}\n}}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    directory = parser.parse_args().directory
    try:
        bundle(directory / "project")
    except subprocess.CalledProcessError as error:
        sys.exit(f"building the console failed: {' '.join(error.cmd)}")
    (directory / "assets.cc").write_text(embed(directory / "project/dist"))


if __name__ == "__main__":
    main()
