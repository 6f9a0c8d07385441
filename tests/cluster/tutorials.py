#!/usr/bin/python3
"""Runs the commands of the README and of the tutorials as an ordinary user, and compares their output with the pages.

Each page runs in a new shell, and all use one cluster. Only the port numbers are changed. A block marked `sh` runs in
that shell, and one marked `sql` in psql. Every command must succeed. A `text` block is the standard output of the block
before it, in which … matches anything and spacing is ignored. A block after <!-- not run: REASON --> is skipped.
"""

import dataclasses
import os
import pwd
import re
import shutil
import subprocess

from harness.run import POSTGRES_PROGRAMS, ROOT, Run, check, main

QUICK_START, BACKUP, SECURITY, CACHE = (f"docs/guide/{name}.md"
                                        for name in ("quickstart", "backup", "security", "cache"))
FENCE = re.compile(r"^(<!-- not run: [^\n]+ -->\n)?```(\w*)\n(.*?)^```$", re.S | re.M)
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
    for block in FENCE.finditer(text):
        skipped, language, body = block.groups()
        place = f"{page}:{len(text[:block.start()].splitlines()) + 1}"
        if skipped or language in ("json", "python"):  # resp_shop.py runs the Python
            continue
        check(language in ("sh", "sql", "text"), f"{place}: mark the block as sh, sql or text")
        if language == "text":
            steps[-1].output = body
        else:
            steps.append(Step(place, body if language == "sh" else f"{PSQL} <<'END_OF_SQL'\n{body}END_OF_SQL\n"))
    check(steps, f"{page} has no commands")
    return steps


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
        self.environment = {"PATH": f"{POSTGRES_PROGRAMS}:/usr/bin:/bin", "HOME": str(self.directory),
                            "LC_ALL": "C.UTF-8", "ORRERY_BIN": str(programs)}
        self.shifts = {str(base)[:2]: run.free_port_block() - base for base in (15432, 16432, 17432)}
        up = self.directory / "tools/dev/up.sh"
        up.write_text(self.with_ports(up.read_text(encoding="utf-8")), encoding="utf-8")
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
    for page in run.options.pages or ("README.md", QUICK_START, BACKUP, SECURITY, CACHE):
        steps = read_steps(page)
        fault = checkout.first_fault(steps)
        check(not fault, fault)
        run.say(f"{page}: blocks run: {len(steps)}")
    for page, right, wrong in () if run.options.pages else MISTAKES:
        (step,) = (step for step in read_steps(page) if right in step.script)
        check(not checkout.first_fault([step]), f"{step.place} cannot be repeated")
        step.script = step.script.replace(right, wrong)
        check(checkout.first_fault([step]), f"{step.place} passes with {wrong!r}")


if __name__ == "__main__":
    main(test, "tutorials", 120, lambda parser: parser.add_argument("pages", nargs="*", help="other pages to run"))
