"""The cost and benefit of backups: one node, backups in local directories, pgbench's simple-update with 8 clients.

cost      transactions per second and CPU time per transaction, alternately with and without archiving
loss      seconds of transactions missing from the archive after all processes and disks are lost under load
restore   time to restore and verify a backup, with its indexes, in a new cluster
"""

# mypy: allow-untyped-calls

import json
import shutil
import statistics
import time
from typing import Any

from harness import pgbench
from harness.run import check

from driver import accounting
from driver.command import names
from driver.sides import Orrery

PARTS = ("cost", "loss", "restore")
SCALE = 10
UPDATES = ("-n", "-N", "-c", 8, "-j", 2)
BRANCH_BYTES = 14_000_000  # of rows in pgbench_accounts, as a backup reads them


def add_options(parser: Any) -> Any:
    parser.add_argument("--parts", type=names(PARTS), default=list(PARTS), help="default: " + ",".join(PARTS))
    parser.add_argument("--seconds", type=int, default=20, help="duration of each cost measurement (default 20)")
    parser.add_argument("--pairs", type=int, default=5, help="cost measurements of each side (default 5)")
    parser.add_argument("--rounds", type=int, default=10, help="repetitions of the loss measurement (default 10)")
    parser.add_argument("--gib", type=float, default=1.0, help="GiB of rows to restore (default 1)")


def dbctl(run: Any, side: Any, *words: Any, timeout: Any = 3600) -> Any:
    address = side.cluster.rpc_address(1)
    return json.loads(run.command([run.bin / "dbctl", *words, "--host", address, "--format", "json"], timeout))


def start(run: Any, name: Any, scale: Any = 0) -> Any:
    side = Orrery(run, 1, name)
    side.start()
    if scale:
        pgbench.initialise(run, side.port, scale, 3600)
    return side


def start_archive(run: Any, side: Any, place: Any) -> Any:
    dbctl(run, side, "archive", "start", place)
    run.wait_until(lambda: dbctl(run, side, "archive", "status")["reached"], 600, "the archive begins", interval=0.2)


def cost(run: Any) -> Any:
    side, options = start(run, "cost", SCALE), run.options
    pgbench.bench(side.port, *UPDATES, "-T", options.seconds, timeout=options.seconds + 60)
    rates: dict[bool, list[float]] = {False: [], True: []}
    cpu: dict[bool, list[float]] = {False: [], True: []}
    for pair in range(options.pairs):
        for archived in (False, True):
            # A place of its own: in one that it knows, the archive says at once how far it was, and begins anew.
            if archived:
                start_archive(run, side, f"file://{run.folder}/cost-archive-{pair}")
            meter = accounting.Meter(side)
            report = pgbench.bench(side.port, *UPDATES, "-T", options.seconds, timeout=options.seconds + 60)
            used, _syncs = meter.read()
            check(report.clean, f"transactions failed: {report.errors[:500]}")
            rates[archived].append(report.tps)
            cpu[archived].append(used / report.processed * 1e6)
            if archived:
                dbctl(run, side, "archive", "stop")
            run.say(f"{'with' if archived else 'without'} archive: {report.tps:,.0f} tps, "
                    f"{cpu[archived][-1]:.0f} µs of CPU each")
    side.stop()
    ratios = [a / b for a, b in zip(rates[True], rates[False])]
    more = [a / b for a, b in zip(cpu[True], cpu[False])]
    return [{"figure": "rate with archive / without", "median": statistics.median(ratios), "worst": min(ratios),
             "goal": 0.9},
            {"figure": "CPU a transaction with archive / without", "median": statistics.median(more),
             "worst": max(more), "goal": 1.1}]


def lose_everything(run: Any, number: Any) -> Any:
    """Seconds from the last transaction that comes back to the end of all."""
    side, place = start(run, f"burnt-{number}", 1), f"file://{run.folder}/loss-{number}"
    start_archive(run, side, place)
    load = pgbench.start(side.port, *UPDATES, "-T", 600)
    try:
        time.sleep(run.random.uniform(12, 20))  # the load's, not a wait for something
        side.cluster.kill(1)
        end = time.time()
    finally:
        load.terminate()
        load.communicate()
    side.cluster.down()
    shutil.rmtree(run.folder / f"burnt-{number}", ignore_errors=True)
    again = start(run, f"again-{number}")
    dbctl(run, again, "restore", "--from", place)
    with again.session() as session:
        last = float(session.value("SELECT extract(epoch FROM max(mtime) AT TIME ZONE current_setting('TimeZone')) "
                                   "FROM pgbench_history"))
    again.stop()
    shutil.rmtree(run.folder / f"again-{number}", ignore_errors=True)
    run.say(f"round {number}: {end - last:.2f} s of transactions are lost")
    return end - last


def loss(run: Any) -> Any:
    lost = [lose_everything(run, number) for number in range(1, run.options.rounds + 1)]
    return [{"figure": "seconds lost when everything burns", "median": statistics.median(lost), "worst": max(lost),
             "goal": 5.0}]


def restore(run: Any) -> Any:
    scale = max(1, round(run.options.gib * 2**30 / BRANCH_BYTES))
    side, place = start(run, "source", scale), f"file://{run.folder}/restore"
    made = dbctl(run, side, "backup", "create", place)
    run.say(f"{scale * 100_000:,} accounts are backed up in {made['seconds']:.1f} s, "
            f"{made['bytes'] / 2**20:,.0f} MiB packed")
    side.stop()
    shutil.rmtree(run.folder / "source", ignore_errors=True)
    again = start(run, "restored")
    meter = accounting.Meter(again)
    report = dbctl(run, again, "restore", "--from", place)
    used, _syncs = meter.read()
    again.stop()
    rows = sum(table["rows"] for table in report["tables"])
    check(rows == scale * 100_011, f"{rows} rows came back")
    run.say(f"{rows:,} rows are back and verified after {report['seconds']:.1f} s, {used:.1f} s of CPU")
    goal = 180 * run.options.gib
    return [{"figure": f"seconds until {run.options.gib:g} GiB is back, verified", "median": report["seconds"],
             "worst": report["seconds"], "goal": goal},
            {"figure": "seconds of CPU for that", "median": used, "worst": used, "goal": None}]


def bench(run: Any) -> Any:
    results = [row for part in run.options.parts for row in {"cost": cost, "loss": loss, "restore": restore}[part](run)]
    return {"nodes": 1, "results": results, "columns": ["figure", "median", "worst", "goal"],
            "notes": [f"pgbench -N, 8 clients, scale {SCALE}; every commit waits for its sync."]}
