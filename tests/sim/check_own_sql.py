#!/usr/bin/python3
"""The simulator finds write skew in a user's SQL, replays the seed exactly, and rejects malformed files."""

import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

EXAMPLE = pathlib.Path(__file__).resolve().parent / "own_sql"
QUOTING = r"""
\transaction quote
\set id unique()
\set n random(-5, -1)
SELECT 'it''s; :n @x' AS a, $q$;\gset$q$ || E'\';' AS b, NULL AS c /* ; /* ' */ */ \gset
INSERT INTO t VALUES (:id, :a::text || :b, :c, 0-:n); -- ;'
\invariant values arrive unchanged
SELECT * FROM t WHERE a <> 'it''s; :n @x;\gset'';' OR c IS NOT NULL OR n < 1
"""
TRIVIAL = "\\transaction t\nSELECT 1;\n\\invariant i\nSELECT true;"
# Schema, workload, exit status, and a part of the output.
CASES = [
    ("CREATE TABLE t (id int PRIMARY KEY, a text, c text, n int)", QUOTING, 0, '"quote" committed'),
    ("CREATE TABEL t ()", TRIVIAL, 2, "syntax error"),
    ("", "SELECT 1;", 2, "line 1: expected \\transaction"),
    ("", "\\transaction t\nSELECT 'x;", 2, "line 2: unterminated"),
    ("", "\\transaction t\n\\set a random(2, 1)", 2, "line 2: expected \\set"),
    ("", "\\transaction t\nSELECT 1;", 2, "one \\invariant"),
    ("", TRIVIAL.replace("true", "NULL::boolean"), 1, "does not hold"),
    ("", TRIVIAL.replace("true", "missing"), 1, "42703"),
    ("", TRIVIAL + "\n\\transaction open\nBEGIN;", 1, "has no COMMIT"),
]


def simulate(status, *words):
    done = subprocess.run([sys.argv[1], "sim", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == status, f"{words}: exit status {done.returncode}\n{done.stdout}"
    return done.stdout


def main():
    example = [f"--schema={EXAMPLE}/schema.sql", f"--workload={EXAMPLE}/workload.sql", "--duration=3"]
    simulate(0, *example, "--seeds=1..3", "--isolation=serializable")
    found = simulate(1, *example, "--seeds=1..50", "--isolation=repeatable-read", "--stop-at-failure")
    again = simulate(1, *shlex.split(re.search("again: dbserver sim (.*)", found)[1]))
    for pattern in (r"trace \w+", '"a doctor is on call" does not hold.*\n.*'):
        assert re.search(pattern, found)[0] == re.search(pattern, again)[0], found + again
    with tempfile.TemporaryDirectory() as directory:
        for schema, workload, status, text in CASES:
            pathlib.Path(directory, "s").write_text(schema)
            pathlib.Path(directory, "w").write_text(workload)
            output = simulate(status, f"--schema={directory}/s", f"--workload={directory}/w", "--seed=1",
                              "--duration=0.1", "--nemesis=none")
            assert text in output, output


main()
