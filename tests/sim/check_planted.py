#!/usr/bin/python3
"""Checks that the simulation detects each planted bug of planted.txt (docs/design/simulation.md).

For each bug it tries the cached seed and then the seeds from 1 to the budget, until one violates the bug's rule.
That seed must pass without the bug.
"""

import argparse
import dataclasses
import json
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
# The rarest bugs show in about one of 600 seeds, and a seed takes about 0.15 CPU seconds.
BUDGET = 6000


class Failure(Exception):
    pass


@dataclasses.dataclass
class Bug:
    name: str
    rule: str  # or the path of the unit test that detects the bug, if there are no options
    options: str = ""

    @property
    def key(self) -> str:
        return f"{self.name} {self.options}"


def read_bugs() -> list[Bug]:
    lines = (HERE / "planted.txt").read_text(encoding="utf-8").splitlines()
    return [Bug(*map(str.strip, line.split(";"))) for line in lines if line.strip() and not line.startswith("#")]


def read_cache(path: pathlib.Path) -> dict[str, int]:
    """A line is SEED NAME OPTIONS. Concurrent parts append to the file, and the last line for a bug counts."""
    text = path.read_text(encoding="utf-8") if path.exists() else ""
    return {key: int(seed) for seed, key in re.findall(r"^([1-9]\d*) (.+)$", text, re.MULTILINE)}


def simulate(server: str, bug: Bug, seed: int, *options: str) -> subprocess.CompletedProcess[str]:
    command = [server, "sim", f"--seed={seed}", *bug.options.split(), *options]
    return subprocess.run(command, capture_output=True, text=True, errors="replace")


def detects(server: str, bug: Bug, seed: int) -> bool:
    result = simulate(server, bug, seed, f"--plant={bug.name}", "--format=json")
    if result.returncode == 0:
        return False
    # A planted bug may also trip an assertion or violate another rule. The search then continues.
    if result.returncode < 0:
        print(f"{bug.name}: seed {seed} ended with signal {-result.returncode}", flush=True)
        return False
    if result.returncode != 1 or not result.stdout.startswith("{"):
        raise Failure(f"the simulation exited with code {result.returncode}:\n{result.stdout}{result.stderr}")
    violations = json.loads(result.stdout.splitlines()[0])["violations"]
    return any(re.match(bug.rule, violation["rule"]) for violation in violations)


def search(bug: Bug, options: argparse.Namespace) -> None:
    cached = read_cache(options.cache).get(bug.key)
    seeds = dict.fromkeys([cached or 1, *range(1, options.budget + 1)])
    seed = next((seed for seed in seeds if detects(options.server, bug, seed)), None)
    if seed is None:
        raise Failure(f"no seed up to {options.budget} violates '{bug.rule}' with {bug.options}")
    print(f"{bug.name}: dbserver sim --seed={seed} {bug.options} --plant={bug.name}", flush=True)
    if seed != cached:
        with options.cache.open("a", encoding="utf-8") as cache:
            cache.write(f"{seed} {bug.key}\n")
    result = simulate(options.server, bug, seed)
    if result.returncode != 0:
        raise Failure(f"seed {seed} also fails without the bug:\n{result.stdout}{result.stderr}")


def check_list(server: str, bugs: list[Bug]) -> list[str]:
    """Returns the server's bugs that are not listed, and the listed unit tests that do not plant their bug."""
    choices = re.search(r"--plant TEXT:\{(.+?)\}", subprocess.check_output([server, "sim", "--help"], text=True))
    if not choices:
        return ["dbserver sim --help names no planted bugs"]
    unlisted = set(choices.group(1).split(",")) - {bug.name for bug in bugs}
    problems = [f"{name}: not listed in planted.txt" for name in sorted(unlisted)]
    for bug in bugs:
        if not bug.options:
            constant = "k" + bug.name.title().replace("-", "")
            text = (HERE.parents[1] / bug.rule).read_text(encoding="utf-8")
            if not re.search(rf'::{constant}\b|"{bug.name}"', text):
                problems.append(f"{bug.name}: {bug.rule} does not plant it")
    return problems


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", help="the path of dbserver")
    parser.add_argument("cache", type=pathlib.Path, help="the file that caches the detecting seeds")
    parser.add_argument("names", nargs="*", metavar="NAME", help="search only for these bugs")
    parser.add_argument("--part", type=int, nargs=2, default=(1, 1), metavar=("K", "N"),
                        help="search for every Nth bug, beginning with the Kth")
    parser.add_argument("--budget", type=int, default=BUDGET, help="the last seed to try (default: %(default)s)")
    options = parser.parse_args()
    bugs = read_bugs()
    simulated = [bug for bug in bugs if bug.options and (not options.names or bug.name in options.names)]
    if unknown := set(options.names) - {bug.name for bug in simulated}:
        parser.error(f"planted.txt has no simulation for {', '.join(sorted(unknown))}")
    problems = check_list(options.server, bugs)
    part, parts = options.part
    for bug in simulated[part - 1::parts]:
        try:
            search(bug, options)
        except Failure as failure:
            problems.append(f"{bug.name}: {failure}")
    print("\n".join(problems) or "all selected bugs were detected")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
