#!/usr/bin/python3
"""Runs the commands of the README and the guide as an ordinary user, and compares their output with the pages.

Each page runs in a new shell, and all use one cluster. A block marked `sh` runs in that shell, one marked `sql` in psql
and one marked `python` in Python. Every command must succeed. A `text` block that follows directly is the standard
output, in which … matches anything and spacing is ignored. A block after <!-- not run: REASON --> is only parsed.

In the tutorials, only the port numbers are changed. The other pages assume tables, files or machines, which
guide_fixtures.sh provides, and their blocks are pasted twice unless they show their output. The second paste may fail,
but the rest of the page and the fixture's final check must still pass.
"""

import argparse
import dataclasses
import os
import pwd
import re
import shutil
import subprocess
import textwrap

from harness.run import POSTGRES_PROGRAMS, ROOT, Run, check, main

QUICK_START, BACKUP, SECURITY, CACHE = (f"docs/guide/{name}.md"
                                        for name in ("quickstart", "backup", "security", "redis"))
TUTORIALS = ("README.md", QUICK_START, BACKUP, SECURITY, CACHE)
# These tutorials start clusters of their own, and run as separate tests.
SEPARATE = ("docs/guide/standby.md", "docs/guide/shop_tutorial.md")
SLOW = tuple(f"docs/guide/{name}.md" for name in ("api", "deploy", "disaster_recovery", "fault_suite", "move",
                                                  "operating", "simulation", "troubleshooting", "workloads"))
FENCE = re.compile(r"^(<!-- not run: [^\n]+ -->\n)? *```(\w*)\n(.*?)^ *```$", re.S | re.M)
# What the pages other than tutorials name, and what takes its place here. HOME is the test's directory.
STAND_INS = ((r"s3://(\w+)/[^']*", r"file://HOME/\1"), (r"/(etc|var/lib)/orrery|/data/", r"HOME\g<0>"),
             (r"SYSTEM TIME '-\w+'", "SYSTEM TIME '-1us'"), ("--duration 10m", "--duration 2s"),
             ("db1:5432", "localhost:15432"), ("db1:15532", "127.0.0.1:15532"), ("new1:15532", "127.0.0.1:17532"),
             ("restored:15532", "127.0.0.1:16532"),
             (r"faults run\n", "faults run --nodes 3 --faults kill --workloads set --duration 10\n"))
# These take long, and work in a new directory.
PASTED_ONCE = re.compile("dbctl (faults run|dr drill)|dbserver sim")
# The blocks of tutorials that start something or wait, and are pasted twice too.
PASTED_TWICE = re.compile(r"dbserver start|archive start|for attempt|orrery\.schedule_")
END = "--- end of block ---"
PSQL = "psql postgresql://postgres@127.0.0.1:16432/postgres -q -v ON_ERROR_STOP=1"
# Changes of repeatable blocks that the test must detect: a wrong command, a wrong statement and a wrong result.
MISTAKES = ((QUICK_START, "dbctl cluster status", "dbctl cluster state"),
            (CACHE, "orrery.cache_keys", "orrery.hot_keys"),
            (CACHE, "score DESC", "score ASC"))


@dataclasses.dataclass
class Step:
    place: str
    script: str
    output: str = "…"


def read_steps(page: str) -> list[Step]:
    text = (ROOT / page).read_text(encoding="utf-8")
    steps: list[Step] = []
    for indented in re.findall(r"\n\n((?:    .*\n)+)", FENCE.sub("", text)):
        check("-- OrreryDB:" in indented, f"{page}: no test runs this block; fence it:\n{indented}")
    for block in FENCE.finditer(text):
        skipped, language, body = block[1], block[2], textwrap.dedent(block[3])
        place = f"{page}:{len(text[:block.start()].splitlines()) + 1}"
        if skipped:
            check(subprocess.run(["bash", "-n", "-c", body], check=False).returncode == 0, f"{place}: syntax error")
        elif language == "sh":
            steps.append(Step(place, body + "(exit $?)\n"))  # the shell ignores a failure to the left of &&
        elif language in ("sql", "python"):
            program = PSQL if language == "sql" else "python3"
            steps.append(Step(place, f"{program} <<'END_OF_INPUT'\n{body}END_OF_INPUT\n"))
        elif language == "text" and (page in TUTORIALS or text[:block.start()].endswith("```\n")):
            steps[-1].output = body
        else:
            check(language in ("text", "json", "yaml", "ini"), f"{place}: mark the block with its language")
    return steps


def with_fixture(page: str, steps: list[Step], home: str) -> list[Step]:
    name = os.path.basename(page).removesuffix(".md")
    result = [Step(f"the fixture of {page}", f". ./guide_fixtures.sh\nhook before_{name}\n")]
    for step in steps:
        script = step.script
        for pattern, stand_in in STAND_INS:
            script = re.sub(pattern, stand_in.replace("HOME", home), script)
        if step.output == "…" and not PASTED_ONCE.search(script):
            script += f"(\n{script}) || true\n"
        result.append(Step(step.place, f"hook before_{name}_{len(result)}\n{script}", step.output))
    return [*result, Step(f"the final check of {page}", f"hook after_{name}\n")]


def with_repetitions(steps: list[Step]) -> list[Step]:
    return [Step(step.place, f"{step.script}{{\n{step.script}}} >&2 || true\n", step.output)
            if PASTED_TWICE.search(step.script) else step for step in steps]


def matches(shown: str, printed: str) -> bool:
    pattern = ".*".join(re.escape(part) for part in " ".join(shown.split()).split("…"))
    return re.fullmatch(pattern, " ".join(printed.split())) is not None


class Checkout:
    """What the pages need of a built checkout, in a directory that an unprivileged account owns."""

    def __init__(self, run: Run) -> None:
        self.directory = run.folder / "checkout"
        programs = self.directory / "build/dev/bin"
        programs.mkdir(parents=True)
        for program in ("dbserver", "dbctl"):
            shutil.copy(run.bin / program, programs)
        shutil.copy(ROOT / "dev", self.directory)
        shutil.copytree(ROOT / "tools/dev", self.directory / "tools/dev")
        shutil.copytree(ROOT / "proto", self.directory / "proto")
        self.environment = {"PATH": f"{POSTGRES_PROGRAMS}:/usr/bin:/bin", "HOME": str(self.directory),
                            "LC_ALL": "C.UTF-8", "ORRERY_BIN": str(programs)}
        self.shifts = {str(base)[:2]: run.free_port_block() - base for base in (15432, 16432, 17432)}
        up = self.directory / "tools/dev/up.sh"
        up.write_text(self.with_ports(up.read_text(encoding="utf-8")), encoding="utf-8")
        fixtures = (ROOT / "tests/cluster/guide_fixtures.sh").read_text(encoding="utf-8")
        (self.directory / "guide_fixtures.sh").write_text(self.with_ports(fixtures), encoding="utf-8")
        self.shell = ["bash", "-euo", "pipefail"]
        if os.geteuid() == 0:
            user = pwd.getpwnam("nobody")
            os.chown(self.directory, user.pw_uid, user.pw_gid)
            self.shell[:0] = ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups"]

    def with_ports(self, text: str) -> str:
        return re.sub(r"\b(1[567])[4-7]3\d\b", lambda port: str(int(port[0]) + self.shifts[port[1]]), text)

    def first_fault(self, steps: list[Step]) -> str:
        """Runs the steps in one shell. Returns an empty string if all behave as the page says."""
        script = self.directory / "page.sh"
        script.write_text("".join(f"{self.with_ports(step.script)}echo '{END}'\n" for step in steps), encoding="utf-8")
        done = subprocess.run([*self.shell, str(script)], cwd=self.directory, env=self.environment, check=False,
                              stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8")
        *outputs, rest = done.stdout.split(END)
        for step, printed in zip(steps, outputs):
            if not matches(self.with_ports(step.output), printed):
                return f"{step.place} prints\n{printed}\nbut the page shows\n{step.output}"
        if len(outputs) < len(steps):
            return f"{steps[len(outputs)].place} fails with status {done.returncode}:\n{rest}{done.stderr[-2000:]}"
        return ""


def test(run: Run) -> None:
    checkout = Checkout(run)
    guide = sorted(str(page.relative_to(ROOT)) for page in (ROOT / "docs/guide").glob("*.md"))
    groups = {"tutorials": TUTORIALS, "slow": SLOW,
              "others": [page for page in guide if read_steps(page) and page not in (*TUTORIALS, *SEPARATE, *SLOW)]}
    faults = []
    for page in run.options.pages or groups[run.options.group]:
        steps = read_steps(page)
        check(steps, f"{page} has no commands")
        is_tutorial = page in (*TUTORIALS, *SEPARATE)
        script = with_repetitions(steps) if is_tutorial else with_fixture(page, steps, str(checkout.directory))
        faults.append(checkout.first_fault(script))
        run.say(faults[-1] or f"{page}: blocks run: {len(steps)}")
    check(not any(faults), "some pages have failed")
    for page, right, wrong in () if run.options.pages or run.options.group != "tutorials" else MISTAKES:
        (step,) = (step for step in read_steps(page) if right in step.script)
        check(not checkout.first_fault([step]), f"{step.place} cannot be repeated")
        step.script = step.script.replace(right, wrong)
        check(checkout.first_fault([step]), f"{step.place} passes with {wrong!r}")


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--group", choices=("tutorials", "others", "slow"), default="tutorials", help="which pages")
    parser.add_argument("pages", nargs="*", help="pages to run instead of a group")


if __name__ == "__main__":
    main(test, "tutorials", 120, add_options)
