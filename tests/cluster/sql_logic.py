#!/usr/bin/python3
"""The SQL logic files against one node, three nodes or PostgreSQL 15, by the simple and the extended protocol."""

import os
import random
import re
import zlib

from harness import run as run_module, servers
from harness.run import ROOT, check


FILES_AT_ONCE = 8  # a program for each file costs as much as some of the files; a hang still tells where to look


def add_options(parser):
    parser.add_argument("--against", choices=("1", "3", "postgres"), default="1")
    parser.add_argument("--protocols", default="simple,extended", help="which protocols, by commas")
    parser.add_argument("--turn", type=int, choices=(0, 1), help="each file by one of them only: the first has the even files, "
                        "or with 1 the odd ones")
    parser.add_argument("--only", default=os.environ.get("SQL_LOGIC_FILES", ""),
                        help="regular expression on file names")
    parser.add_argument("--sample", type=int, default=1, metavar="N", help="unless ORRERY_TEST_LONG is set, only the "
                        "files in which a session waits for another, and one in N of the others")
    parser.add_argument("--split", action="store_true", help="ranges begin at random keys of each table and its indexes")
    parser.add_argument("--paths", type=int, metavar="SEED", help="take the paths that otherwise need large data, as "
                        "chosen by SEED; 0: by the seed of the run")
    parser.add_argument("--records-min", type=int, default=1500, help="fail if fewer records ran")


def path_settings(seed, group):
    """PGOPTIONS for a group of files. Each group has other settings, so that one run covers many combinations."""
    chooser = random.Random(f"{seed} {group}")
    settings = {"orrery.execution_seed": chooser.randrange(1, 10**6),
                "orrery_test.seeded_storage": "on",
                "orrery.result_cache": chooser.choice(("on", "off")),
                "orrery.columnar": chooser.choice(("on", "on", "off"))}
    return " ".join(f"-c {name}={value}" for name, value in settings.items())


def test(run):
    options = run.options
    if options.against == "postgres":
        server = servers.PostgresServer(run, 1, settings=("timezone=UTC", "datestyle=ISO,MDY", "fsync=off",
                                                           "max_prepared_transactions=100"))
    else:
        server = servers.Cluster(run, int(options.against))
    server.up()
    files = sorted(f for f in (ROOT / "tests" / "sql" / "cases").rglob("*.sqltest") if re.search(options.only, f.name))
    if not run_module.LONG and "SQL_LOGIC_FILES" not in os.environ:
        files = [f for f in files if zlib.crc32(f.name.encode()) % options.sample == 0 or b" async " in f.read_bytes()]
    check(bool(files), "no SQL logic files")
    urls = [word for node in server.nodes.values() for word in ("--url", node.url)]
    split = ["--split", f"{run.bin}/dbctl range split --from - --host {server.rpc_address(1)}"] if options.split else []
    failures = []
    for number, protocol in enumerate(options.protocols.split(",")):
        passed = skipped = debts = 0
        mine = files if options.turn is None or options.only else files[(number + options.turn) % 2::2]
        for first in range(0, len(mine), FILES_AT_ONCE):
            words = [run.bin / "sqllogic", *urls, *split, "--protocol", protocol, "--show", 5,
                     "--known", ROOT / "tests" / "sql" / "known_failures.txt", *mine[first:first + FILES_AT_ONCE]]
            settings = "" if options.paths is None else path_settings(options.paths or run.seed, first)
            try:
                # libpq would look for Kerberos tickets with each connection.
                output = run.command(words, 300, env={"PGGSSENCMODE": "disable", "PGOPTIONS": settings})
            except run_module.Failure as failure:
                output = str(failure)
                failures.append(f"{protocol} protocol, {output.split(chr(10), 1)[-1].rstrip() or output}")
                print(failures[-1] + (f"\nwith PGOPTIONS='{settings}'" if settings else ""), flush=True)
                if not any(server.alive(n) for n in server.nodes):
                    raise run_module.Failure("every node has died") from failure
            counts = re.search(r"(\d+) passed, (\d+) failed, (\d+) skipped\s*$", output)
            known = re.search(r"^(\d+) records failed as known", output, re.MULTILINE)
            debts += int(known[1]) if known else 0
            if counts:
                passed += int(counts[1])
                skipped += int(counts[3])
        run.say(f"{protocol}: {passed} records passed, {debts} failed as known, {skipped} skipped, in {len(mine)} files")
        if not options.only:
            check(failures or passed + debts >= options.records_min,
                  f"only {passed + debts} records ran, {options.records_min} are wanted")
    check(not failures, f"{len(failures)} files with failures, see above")
    server.down()


run_module.main(test, "sql_logic", deadline=420, add_options=add_options)
