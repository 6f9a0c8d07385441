#!/usr/bin/python3
"""Prints a CycloneDX bill of materials: the given Debian packages, the libraries that are not Debian's, and the
console's packages."""

import argparse
import json
import pathlib
import subprocess
import urllib.parse
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
Component = dict[str, object]


def debian_components(packages: list[str]) -> Iterator[Component]:
    fields = "${Package} ${Version} ${Architecture} ${source:Package}\n"
    for line in subprocess.check_output(["dpkg-query", "-W", "-f", fields, *set(packages)], text=True).splitlines():
        name, version, architecture, source = line.split()
        qualifiers = urllib.parse.urlencode({"arch": architecture, "distro": "debian-12", "upstream": source})
        yield {"type": "library", "name": name, "version": version,
               "purl": f"pkg:deb/debian/{urllib.parse.quote(name)}@{urllib.parse.quote(version)}?{qualifiers}"}


def rocksdb_component() -> Component:
    version = subprocess.check_output([ROOT / "tools/dev/rocksdb.sh", "version"], text=True).strip()
    return {"type": "library", "name": "rocksdb", "version": version, "purl": f"pkg:github/facebook/rocksdb@v{version}"}


def pg_query_component() -> Component:
    version = subprocess.check_output([ROOT / "tools/dev/pg_query.sh", "version"], text=True).strip()
    return {"type": "library", "name": "libpg_query", "version": version,
            "purl": f"pkg:github/pganalyze/libpg_query@{version}"}


def libstdcxx_component() -> Component:
    version = subprocess.check_output(["g++", "-dumpfullversion"], text=True).strip()
    return {"type": "library", "name": "libstdc++", "version": version, "purl": f"pkg:generic/gcc@{version}"}


def npm_components() -> Iterator[Component]:
    lock = json.loads((ROOT / "console/package-lock.json").read_text(encoding="utf-8"))
    for path, package in lock["packages"].items():
        if path and not package.get("dev"):
            name = path.rpartition("node_modules/")[2]
            yield {"type": "library", "name": name, "version": package["version"],
                   "purl": f"pkg:npm/{urllib.parse.quote(name)}@{package['version']}"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("version", help="of OrreryDB")
    parser.add_argument("packages", nargs="+", help="installed Debian packages")
    options = parser.parse_args()
    components = [*debian_components(options.packages), rocksdb_component(), pg_query_component(),
                  libstdcxx_component(), *npm_components()]
    print(json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
                      "metadata": {"component": {"type": "application", "name": "orrery", "version": options.version}},
                      "components": components}, indent=2))


if __name__ == "__main__":
    main()
