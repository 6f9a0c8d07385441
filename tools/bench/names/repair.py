"""How long a node with an empty store takes to catch up under load, and what that costs the clients."""
# mypy: allow-untyped-calls

import argparse
import shutil
import time
from typing import Any

from harness import pgbench
from harness.run import check

from driver import large_data, pairs

EDIT = "\\set id random(0, :rows - 1)\nUPDATE documents SET edits = edits + 1 WHERE id = :id;"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--mib", type=int, default=1024, help="of data (default 1024)")
    parser.add_argument("--rates", default="default,0", help="in MiB a second; 0 is unlimited (default: default,0)")


def replace_node(run: Any, cluster: Any) -> float:
    cluster.kill(3)
    shutil.rmtree(cluster.store(3))
    begin = time.monotonic()
    cluster.start(3)
    goals: dict[int, int] = {}
    run.wait_until(lambda: cluster.readiness(3)[0] and not cluster.unwhole(goals), 3600, "the node catches up", 0.25)
    return time.monotonic() - begin


def bench(run: Any) -> Any:
    side = large_data.with_options(run, 3, "--max-memory=1024")
    side.start()
    rows = large_data.load_documents(run, side, run.options.mib, 16)
    clients = ("-n", "-M", "prepared", "-c", 8, "-D", f"rows={rows}", "-f", large_data.script(run, "edit", EDIT))
    results: list[dict[str, Any]] = []
    edits = 0
    for rate in run.options.rates.split(","):
        if results or rate != "default":
            with side.session() as session:
                session.query(f"SELECT orrery.set_repair_rate({'NULL' if rate == 'default' else int(rate)})")
        pairs.settle(side)
        usual = pgbench.bench(side.port, *clients, "-T", 8, timeout=120)
        load = pgbench.start(side.port, *clients, "-T", 86_400)
        try:
            seconds = replace_node(run, side.cluster)
        finally:
            during = pgbench.stop(load, 120)
        check(usual.clean and during.clean, f"transactions failed: {usual.errors}{during.errors}")
        edits += int(usual.processed + during.processed)
        results.append({"rate": rate, "seconds": seconds, "MiB/s": run.options.mib / seconds, "usual tps": usual.tps,
                        "tps meanwhile": during.tps, "ratio": during.tps / usual.tps})
        run.say(f"rate {rate}: {seconds:.1f} s")
    side.cluster.kill(1)
    with side.cluster.session(3, 600) as session:
        found = session.value("SELECT count(*) || ' ' || sum(edits) FROM documents")
    check(found == f"{rows} {edits}", f"rows and edits are {found}, not {rows} {edits}")
    return {"columns": list(results[0]), "results": results,
            "notes": ["seconds: from the node's start until all its replicas are current."]}
