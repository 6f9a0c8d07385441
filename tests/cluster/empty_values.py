#!/usr/bin/python3
"""An unset variable of a script selects no default, such as no passphrase, the latest time or the whole cluster."""

# mypy: allow-untyped-calls

import re

from harness.lone_node import attempt, fails, succeeds
from harness.run import Run, check, main
from references import commands

MAY_BE_EMPTY = "--certs", "--check", "--null", "--password-file"


def test(run: Run) -> None:
    """Values are validated before --help is noticed, so no command runs."""
    cells = [(command, option) for command, text in commands(run, [])
             for option in re.findall(r"^  (--[a-z-]+) [A-Z]{2}", text, re.M) if option not in MAY_BE_EMPTY]
    check(("restore", "--to") in cells, "the options were not found in the help texts")
    for command, option in cells:
        status, printed = attempt([run.bin / "dbctl", *command.split(), option, "", "--help"])
        check(status == 2 and printed.startswith(option), f"{command} {option} '': {printed}")
    fails(attempt([run.bin / "dbctl", "backup", "verify", "file:///backups", "", "--help"]), "must not be empty")
    for words in (("sql", "SELECT $1", ""), ("settings", "set", "search_path", ""), ("node", "status", "--certs", ""),
                  ("backup", "rehearse", "--check", "SELECT NULL", ""), ("import", "--null", "")):
        succeeds(attempt([run.bin / "dbctl", *words, "--help"]), "Usage")


main(test, "empty_values", 60)
