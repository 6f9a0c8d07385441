#!/usr/bin/python3
"""The Chinook database as published, loaded by psql, and twenty questions to it."""

import lzma
import pathlib
import subprocess
import sys

FOLDER = pathlib.Path(__file__).parent / "chinook"


def psql(script, database, *options):
    command = ["psql", "-X", "-h", "127.0.0.1", "-p", sys.argv[1], "-U", "postgres", "-d", database, *options]
    return subprocess.run(command, input=script, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)


# It makes a database of its own, and connects to that.
published = lzma.open(FOLDER / "chinook.sql.xz", "rt", encoding="utf-8").read()
loaded = psql(published, "postgres", "-q", "-v", "ON_ERROR_STOP=1")
print(loaded.returncode, loaded.stdout)
print(psql((FOLDER / "queries.sql").read_text(encoding="utf-8"), "chinook").stdout)
print(psql("DROP DATABASE chinook", "postgres", "-q").stdout)
