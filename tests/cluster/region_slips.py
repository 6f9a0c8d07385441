#!/usr/bin/python3
"""Strict tables meet the operator's commands: standbys, splits, merges, a forgotten locality, a region given up."""

# mypy: allow-untyped-calls

import itertools
from typing import Any

from harness import run as run_module
from harness import suite
from harness.lone_node import LoneNode, attempt, fails, succeeds
from harness.run import check
from harness.slips import doctor
from harness.wire import Session
from harness.zones import ZonedCluster, expect, outcome

STRICT = "CREATE TABLE {} (a int) WITH (residency = strict, regions = '{}')"
TIERS = "eu", "a", "b", "c", "d", "e"
DATA_START = r"\x08\x05{}\x00\x00\x00\x01"


def standby(run: Any, primary: LoneNode, session: Any) -> None:
    """A standby cannot copy a strict table, so whichever of the two comes second is refused."""
    copy = LoneNode(run, "standby")
    copy.start("--locality=region=eu")
    urls = [f"postgresql://postgres@127.0.0.1:{node.port}/postgres" for node in (primary, copy)]
    create = [run.bin / "dbctl", "standby", "create", "--primary", urls[0], "--standby", urls[1]]
    session.query(STRICT.format("first", "eu"))
    for words in create, [*create, "--dry-run"]:
        fails(attempt(words), 'strict table "first"')
    check(succeeds(copy.psql("SELECT pg_is_in_recovery()")) == "f", "the refused standby is read-only")
    session.query("DROP TABLE first; CREATE TABLE plain (a int)")
    succeeds(attempt(create))
    expect(session, STRICT.format("second", "eu"), "55000")
    expect(session, "ALTER TABLE plain SET (residency = strict, regions = 'eu')", "55000")
    name = suite.dbctl(run, 0, "standby", "status", "--standby", urls[1])["cluster"]
    suite.dbctl(run, 0, "standby", "promote", "--force", "--no-fence", "--standby", urls[1])
    succeeds(copy.psql(STRICT.format("promoted", "eu")))
    rejoin = [run.bin / "dbctl", "standby", "rejoin", "--primary", urls[1], "--standby", urls[0]]
    fails(attempt([*rejoin, "--dry-run"]), 'strict table "promoted"')
    copy.stop()
    suite.dbctl(run, 0, "standby", "forget", name, "--force", "--primary", urls[0])
    session.query(STRICT.format("second", "eu"))


def borders(node: LoneNode, session: Any) -> None:
    """The keys may come from the list of another cluster's ranges."""
    fails(node.dbctl("range", "split", r"\x08\x05\x02\x00\x00\x00\x00"), "no strict table")
    succeeds(node.dbctl("range", "split", DATA_START.format(r"\x01")))
    first = "SELECT {} FROM orrery.ranges WHERE 'second'::regclass = ANY (relations)"
    fails(node.dbctl("range", "merge", session.value(first.format("range"))), "different residency")
    expect(session, first.format("pinned"), "t")


def many_lists(session: Any) -> None:
    """Residences outlast a rollback."""
    lists = (",".join(tiers) for size in range(1, 6) for tiers in itertools.combinations(TIERS, size))
    session.query("CREATE ROLE ann; GRANT CREATE ON SCHEMA public TO ann; SET ROLE ann")
    for regions in itertools.islice(lists, 32):
        session.query(f"BEGIN; {STRICT.format('undone', regions)}; ROLLBACK")
    another = next(lists)
    expect(session, STRICT.format("refused", another), "54000")
    session.query(STRICT.format("known", "eu"))
    session.query(f"RESET ROLE; {STRICT.format('added', another)}; SET ROLE ann; {STRICT.format('own', another)}")


def forgotten_locality(run: Any, node: LoneNode) -> None:
    node.start()
    fails(node.psql("INSERT INTO second VALUES (1)"), "outside the table's regions")
    check("Strict tables refuse writes" in str(doctor(run, node.rpc)["alerts"]), "the doctor misses the cause")
    node.stop()


def give_up_region(run: Any) -> None:
    def decommission(status: int, *words: Any) -> Any:
        return suite.dbctl(run, status, "node", "decommission", *words, "--host", cluster.rpc(1))

    cluster = ZonedCluster(run)
    for number in range(1, 7):
        cluster.add(f"--locality=region={'us' if number <= 3 else 'eu'},zone=z{number}")
    with cluster.session(1) as session:
        session.query(STRICT.format("dropped", "eu"))
        session.query("DROP TABLE dropped")
    for force in [], ["--force"]:
        check("locality of three other nodes" in decommission(1, 4, 5, 6, *force), "the refusal names no way out")
    succeeds(attempt([run.bin / "dbctl", "node", "decommission", 6, "--force", "--no-wait", "--host", cluster.rpc(1)]),
             "wait for a node")
    for number in 1, 2, 3:
        cluster.stop(number)
        cluster.nodes[number].options = (f"--locality=region=us,zone=z{number},former=eu",)
        cluster.start(number)
        cluster.await_ready(number)
    remove = [run.bin / "dbctl", "node", "decommission", 4, 5, 6, "--no-wait", "--host", cluster.rpc(1)]
    run.wait_until(lambda: attempt(remove)[1].count("holds nothing") == 3, 60, "the region is empty", 0.5)
    cluster.stop(4, 5, 6)
    with cluster.session(1) as session:
        run.wait_until(lambda: outcome(session, "SELECT max(node) FROM orrery.ranges, unnest(replicas) node") == "3",
                       30, "all ranges are on the remaining nodes", 0.3)
    cluster.stop(1, 2, 3)


def test(run: Any) -> None:
    node = LoneNode(run, "alone")
    node.start("--locality=" + ",".join(f"tier{number}={name}" for number, name in enumerate(TIERS)))
    with Session(node.port, timeout=60) as session:
        standby(run, node, session)
        borders(node, session)
        many_lists(session)
    node.stop()
    forgotten_locality(run, node)
    give_up_region(run)


run_module.main(test, "region_slips", deadline=240)
