"""Options that both random tests have, and the servers they name."""

import argparse
import contextlib
import pathlib
import shlex
import subprocess
import sys
from typing import Iterator

from pair import Pair
from splits import Splits

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "cluster"))

from harness import run as harness_run  # noqa: E402
from harness import servers as harness_servers  # noqa: E402


def _seeds(text: str) -> range:
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


def parser(description: str, statements: int) -> argparse.ArgumentParser:
    found = argparse.ArgumentParser(description=description, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = found.add_argument
    add(
        "--seed",
        "--seeds",
        dest="seeds",
        type=_seeds,
        default=range(1, 21),
        metavar="A[..B]",
        help="which runs (default: 1..20)",
    )
    add("--statements", type=int, default=statements, help="statements of each seed")
    add("--ours", metavar="URL", help="the server under test; without it one node of OrreryDB is started")
    add("--theirs", metavar="URL", help="the PostgreSQL 15 that knows; without it one is started")
    add("--nodes", type=int, default=1, help="of the cluster that is started without --ours")
    add("--splits", type=int, default=0, metavar="N", help="ranges begin at N random keys of each seed's tables")
    add("--restless", action="store_true", help="ranges and leases change all the time, and clocks differ")
    add("--restart", metavar="COMMAND", help="starts the server of --ours again after a crash")
    add("--known", type=pathlib.Path, default=HERE / "known_differences.txt", help="differences that are no findings")
    add("--without", metavar="REGEX", help="leave out statements that match, while a fault of theirs is being mended")
    add("--unmet", action="store_true", help="also report known differences that were not met")
    add("--findings", type=pathlib.Path, metavar="DIR", help="write each finding into a file of its own there")
    add(
        "--shrink",
        type=float,
        default=20.0,
        metavar="SECONDS",
        help="time to make a finding small; 0: show it as it was met",
    )
    add("--same", type=int, default=3, help="findings of one look that are made small; the others are counted")
    add("--seconds", type=float, default=0.0, help="start no further seed after so long; 0: no limit")
    add("--timeout", type=float, default=5.0, help="seconds a statement may take")
    add("--format", choices=("text", "json"), default="text", help="of the summary")
    add(
        "--base-port",
        type=int,
        default=0,
        help="where servers that are started look for free ports of the machine; without it root has its own network",
    )
    add("--keep", action="store_true", help="keep the folder of the servers that were started")
    return found


def run_command(words: list[str]) -> None:
    subprocess.run(words, check=True, stdin=subprocess.DEVNULL)


@contextlib.contextmanager
def servers(chosen: argparse.Namespace, name: str) -> Iterator[Pair]:
    """The pair the options ask for; what was started here ends with it."""
    if chosen.ours and chosen.splits:
        raise SystemExit("--splits is for a cluster that is started here: leave out --ours")
    if chosen.ours and chosen.theirs:
        words = shlex.split(chosen.restart or "")
        restart = (lambda: run_command(words)) if words else None
        yield Pair(chosen.ours, chosen.theirs, restart, chosen.timeout)
        return
    chosen.seed = chosen.seeds[0]
    if not chosen.ours and not chosen.theirs:
        harness_run.own_ports(chosen)
    chosen.base_port = chosen.base_port or harness_run.FIRST_PORT
    run = harness_run.Run(name, chosen)
    done = False
    try:
        restart = cluster = None
        if not chosen.theirs:
            postgres = harness_servers.PostgresServer(
                run,
                settings=("timezone=UTC", "datestyle=ISO,MDY", "fsync=off", "jit=off", "autovacuum=off",
                          "max_prepared_transactions=100"),
            )
            postgres.up()
            chosen.theirs = postgres.nodes[1].url
        if not chosen.ours:
            cluster = harness_servers.Cluster(run, chosen.nodes)
            cluster.up()
            chosen.ours, restart = cluster.nodes[1].url, cluster.up
        pair = Pair(chosen.ours, chosen.theirs, restart, chosen.timeout)
        pair.cluster = cluster
        if cluster and chosen.splits:
            pair.splits = Splits(cluster.split, chosen.splits)
        yield pair
        done = True
    finally:
        run.finish(done)
