#!/usr/bin/python3
"""Runs the simulations and random generators of the test suite with fresh seeds, each for an equal share of the time.

Prints a command that repeats each finding, and the marks of rare branches that no simulation has reached. The exit
status is 1 if there is a finding. While a build, a test run or a benchmark runs on the machine, the search starts no
seed and its time does not count.
"""

import argparse
import concurrent.futures
import dataclasses
import fcntl
import json
import os
import pathlib
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUN_SECONDS_MAX = 1800
# A seed that is running when a build begins continues with about a tenth of a CPU. That is not a hang.
STATEMENT_SECONDS_MAX = 240
PROGRESS_SECONDS = 30
POLL_SECONDS = 0.5
# Linux may schedule each session as a group, so that niceness alone would not yield to a build in another terminal.
AT_LOW_PRIORITY = ("sh", "-c", 'nice 2>/dev/null >/proc/self/autogroup; exec "$@"', "sh")


@dataclasses.dataclass
class Search:
    """A test without its seeds."""
    name: str
    words: list[str]
    seconds: float = 0
    runs: int = 0

    @property
    def is_simulation(self) -> bool:
        return self.name.startswith("sim_")

    def command(self, programs: pathlib.Path, seed: int) -> list[str]:
        if self.is_simulation:
            return [str(programs / "dbserver"), *self.words, f"--seed={seed}"]
        if self.name.startswith("cluster_"):  # without knobs, because these tests judge the product's own timers
            return ["env", f"ORRERY_BIN={programs}", "PYTHONDONTWRITEBYTECODE=1", *self.words, "--seed", str(seed)]
        return ["env", f"ORRERY_BIN={programs}", "PYTHONDONTWRITEBYTECODE=1", f"DBSERVER_TEST_KNOBS={seed}",
                "DBSERVER_FATAL_ASSERTIONS=1", *self.words, "--timeout", str(STATEMENT_SECONDS_MAX),
                "--seed", str(seed)]


def list_searches(build: pathlib.Path, only: str) -> list[Search]:
    listing = subprocess.check_output(["ctest", "--show-only=json-v1", "-R", "^(sim|random|cluster_slips)_"],
                                      cwd=build)
    searches: dict[str, Search] = {}
    for test in json.loads(listing)["tests"]:
        command, has_seeds = re.subn(r" --seeds[= ]\S+", "", shlex.join(test.get("command", [])))
        if (has_seeds or test["name"].startswith("cluster_")) and re.search(only, test["name"]):
            search = Search(test["name"], shlex.split(command))
            if search.is_simulation:
                search.words = search.words[search.words.index("sim"):]
            searches.setdefault(command, search)
    return list(searches.values())


def list_marks() -> set[str]:
    mark = re.compile(r'(?:ORRERY_PROBE|ORRERY_BUGGIFY|Buggify)\([^";]*"([^"]+)"[,)]')
    return {name for path in (ROOT / "src").rglob("*.cc") for name in mark.findall(path.read_text(encoding="utf-8"))}


def is_machine_busy() -> bool:
    """Whether another command holds the machine's lock (`locked` in lib.sh)."""
    path = os.environ.get("DEV_LOCK_FILE", "/tmp/orrery-dev.lock")
    if os.environ.get("DEV_LOCK_HELD") == path or not os.path.exists(path):
        return False
    with open(path, "rb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


class Hunt:
    def __init__(self, searches: list[Search], built: pathlib.Path, copied: pathlib.Path) -> None:
        self.searches, self.built, self.copied = searches, built, copied
        self.findings: list[dict[str, str]] = []
        self.unreached = list_marks()
        self.lock = threading.Lock()
        self.stop = threading.Event()
        self.may_start = threading.Event()
        self.seconds = 0.0  # while the machine was free

    def work(self) -> None:
        while self.may_start.wait() and not self.stop.is_set():
            with self.lock:
                search = min(self.searches, key=lambda one: (one.seconds, one.runs))
                search.runs += 1
            began = time.monotonic()
            self.try_seed(search, random.randrange(10**7, 10**9))
            with self.lock:
                search.seconds += time.monotonic() - began

    def try_seed(self, search: Search, seed: int) -> None:
        done = subprocess.run([*AT_LOW_PRIORITY, "timeout", "--verbose", str(RUN_SECONDS_MAX),
                               *search.command(self.copied, seed)], start_new_session=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        with self.lock:
            self.unreached -= set(re.findall(r"^  probe (.*?) +\d+$", done.stdout, re.M))
            if done.returncode == 0:
                return
            violation = re.search(r"^  violated: .*\n.*", done.stdout, re.M)
            output = violation[0] if violation else "\n".join(done.stdout.splitlines()[-20:])
            command = shlex.join(search.command(self.built, seed))
            self.findings.append({"test": search.name, "command": command, "output": output})
            print(f"{search.name} failed:\n{output}\n  again: {command}", file=sys.stderr, flush=True)

    def summary(self) -> str:
        return (f"{sum(one.runs for one in self.searches)} seeds of {sum(one.runs > 0 for one in self.searches)} of "
                f"{len(self.searches)} tests in {self.seconds / 60:.1f} minutes, {len(self.findings)} findings")

    def pass_time(self, seconds: float, workers: list[concurrent.futures.Future[None]]) -> None:
        reported = -float(PROGRESS_SECONDS)
        while self.seconds < seconds and not any(worker.done() for worker in workers):
            began, is_busy = time.monotonic(), is_machine_busy()
            if is_busy:
                self.may_start.clear()
            else:
                self.may_start.set()
            if began - reported >= PROGRESS_SECONDS:
                reported = began
                print(self.summary() + ("; waiting for the machine" if is_busy else ""), file=sys.stderr, flush=True)
            time.sleep(POLL_SECONDS)
            if not is_busy:
                self.seconds += time.monotonic() - began

    def run(self, seconds: float, jobs: int) -> None:
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            workers = [pool.submit(self.work) for _ in range(jobs)]
            try:
                self.pass_time(seconds, workers)
            except KeyboardInterrupt:
                print("Finishing the seeds that are running.", file=sys.stderr, flush=True)
            finally:
                self.stop.set()
                self.may_start.set()
            for worker in workers:
                worker.result()


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev hunt", description=__doc__)
    parser.add_argument("--minutes", type=float, default=10, help="no seed is started after this time (default: 10)")
    parser.add_argument("--only", default="", metavar="REGEX", help="only the tests whose name matches")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="default: one for each CPU")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    parser.add_argument("--build", type=pathlib.Path, required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not (options.minutes > 0 and options.jobs > 0):
        parser.error("--minutes and --jobs must be positive")
    searches = list_searches(options.build, options.only)
    if not searches:
        parser.error(f"no test with seeds matches '{options.only}'")
    random.shuffle(searches)
    # A build may replace the programs meanwhile.
    with tempfile.TemporaryDirectory(prefix="hunt-", dir=options.build) as copied:
        for program in "dbserver", "dbctl":
            shutil.copy(options.build / "bin" / program, copied)
        hunt = Hunt(searches, options.build / "bin", pathlib.Path(copied))
        hunt.run(60 * options.minutes, options.jobs)
    if options.format == "json":
        print(json.dumps({"seeds": {one.name: one.runs for one in searches}, "findings": hunt.findings,
                          "marks_not_reached": sorted(hunt.unreached)}))
    else:
        print(hunt.summary(), *(finding["command"] for finding in hunt.findings), sep="\n  ")
        print(f"{len(hunt.unreached)} marks were not reached", *sorted(hunt.unreached), sep="\n  ")
    return 1 if hunt.findings else 0


if __name__ == "__main__":
    sys.exit(main())
