#!/usr/bin/python3
"""Each transaction of a script goes through a random node, and the clocks of the nodes differ. All results must equal
those of the same sessions on one PostgreSQL.

Manual: docs/tests/random_sql.md.
"""

import random
import signal
import struct
import sys
import time
from typing import Any

import client
import options as option
from findings import Case, Findings
from grammar.blocks import Block, World, random_blocks
from grammar.calls import CATALOG, Call, read_catalog
from grammar.schema import random_tables, setup
from harness import processes
from pair import Pair, Statement
from random_sql import differences

CLOCK_STEP_NS = 100_000_000
SEQUENCES = ["", "CACHE 1 START 5", "INCREMENT -3 MAXVALUE 50", "MAXVALUE 40 CYCLE", "MAXVALUE 90", "AS smallint"]
SETUP = """DROP TABLE IF EXISTS log, ids, stamped
DROP SEQUENCE IF EXISTS numbers
CREATE SEQUENCE numbers {options}
CREATE TABLE log (id {key} PRIMARY KEY, step int)
CREATE TABLE ids (step int, id xid8)
CREATE TABLE stamped (id {key} PRIMARY KEY, seen int8)
CREATE OR REPLACE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.seen := lastval(); RETURN NEW; END'
CREATE TRIGGER stamp BEFORE INSERT ON stamped FOR EACH ROW EXECUTE FUNCTION stamp()"""
KEYS = ["serial", "bigserial", "int GENERATED ALWAYS AS IDENTITY"]
STATEMENTS = [
    (6, "SELECT nextval('numbers')"),
    (2, "SELECT nextval('numbers'), nextval('numbers') FROM generate_series(1, {n})"),
    (1, "SELECT nextval('numbers'), currval('numbers') FROM generate_series(1, {n})"),
    (1, "SELECT n, currval('numbers') FROM (SELECT nextval('numbers') AS n FROM generate_series(1, {n})) drawn"),
    (1, "SELECT lastval() FROM generate_series(1, {n}) g WHERE nextval('numbers') % 2 = 0"),
    (1, "SELECT current_setting('app.row') FROM generate_series(1, {n}) g, set_config('app.row', g::text, true)"),
    (1, "SELECT nextval('numbers'), pg_sequence_last_value('numbers') FROM generate_series(1, 3)"),
    (1, "SELECT nextval('numbers') FROM generate_series(1, 50) LIMIT {n}"),
    (1, "SELECT nextval('numbers') / (g - {n}) FROM generate_series(1, 30) g"),
    (1, "SELECT CASE WHEN g % 3 = 0 THEN nextval('numbers') END FROM generate_series(1, {n}) g"),
    (1, "DO $$ BEGIN FOR i IN 1..{n} * 10 LOOP PERFORM nextval('log_id_seq'); END LOOP; END $$"),
    (1, "SELECT setval('numbers', {n}, {n} % 2 = 0)"),
    (1, "SELECT currval('numbers'), lastval()"),
    (1, "ALTER SEQUENCE numbers RESTART {n}"),
    (1, "ALTER SEQUENCE numbers CYCLE"),
    (3, "SELECT last_value, is_called FROM numbers"),
    (2, "SELECT last_value FROM pg_sequences WHERE sequencename IN ('numbers', 'log_id_seq') ORDER BY sequencename"),
    (6, "INSERT INTO log (step) VALUES ({step}) RETURNING id"),
    (2, "INSERT INTO log VALUES (DEFAULT, {step}), (DEFAULT, 0) RETURNING id"),
    (2, "INSERT INTO log (step) SELECT {step} FROM generate_series(1, {n} * {n})"),
    (1, "INSERT INTO log (step) SELECT {step} FROM generate_series(1, {n}) RETURNING id, lastval()"),
    (1, "INSERT INTO log VALUES (DEFAULT, {step}), (DEFAULT, 0) RETURNING id, lastval()"),
    (2, "INSERT INTO stamped (seen) SELECT 0 FROM generate_series(1, {n}) RETURNING *"),
    (3, "SELECT * FROM log ORDER BY id DESC LIMIT 3"),
    (1, "TRUNCATE log RESTART IDENTITY"),
    (5, "INSERT INTO ids VALUES ({step}, pg_current_xact_id())"),
    (3, "SELECT step, pg_xact_status(id), pg_visible_in_snapshot(id, pg_current_snapshot()) FROM ids ORDER BY id"),
    (1, "SELECT txid_current() - txid_snapshot_xmax(txid_current_snapshot()) BETWEEN 0 AND 1000"),
    (6, "NOTIFY steps, '{step}'"),
]
LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]


def counter_block(rng: random.Random, step: int) -> Block:
    """A transaction whose result shows in which order the earlier ones ran."""
    weights, templates = zip(*STATEMENTS)
    chosen = rng.choices(templates, weights, k=rng.choice([1, 1, 1, 2, 3]))
    texts = [template.format(n=rng.randint(1, 40), step=step) for template in chosen]
    if len(texts) > 1:
        texts = [f"BEGIN ISOLATION LEVEL {rng.choice(LEVELS)}", *texts, rng.choice(["COMMIT", "COMMIT", "ROLLBACK"])]
    return Block(tuple(Statement(text, ordered=True) for text in texts), changes=True)


def skew_clocks(cluster: Any, rng: random.Random) -> None:
    for rank, node in enumerate(rng.sample(sorted(cluster.nodes), len(cluster.nodes))):
        clock = cluster.folder / f"clock{node}"
        clock.write_bytes(struct.pack("<q", rank % 3 * CLOCK_STEP_NS))
        cluster.signal(node, signal.SIGTERM)
        processes.wait_gone([cluster.nodes[node].pid], 60)
        cluster.start(node, f"--test-clock={clock}")
        cluster.run.wait_until(lambda n=node: cluster.readiness(n)[0], 60, f"node {node} is ready")


class Gateway:
    """A session and a listener on one node, each with its counterpart on PostgreSQL."""

    def __init__(self, url: str, control: Pair) -> None:
        self.session, self.listener = (Pair(url, control.urls[1], seconds=control.seconds) for _ in range(2))
        self.listener.run(["LISTEN steps"])
        self.heard: tuple[list[bytes], list[bytes]] = ([], [])

    def hears_the_same(self) -> bool:
        for heard, (reply,) in zip(self.heard, client.converse(self.listener.connections, [client.query("SELECT")])):
            heard += [body[4:] for letter, body in reply.messages if letter == "A"]
        return self.heard[0] == self.heard[1]

    def close(self) -> None:
        for connection in self.session.connections + self.listener.connections:
            connection.close()


def run_seed(gateways: list[Gateway], findings: Findings, calls: list[Call], seed: int) -> None:
    rng = random.Random(seed)
    tables = random_tables(rng)
    count = findings.chosen.statements
    blocks = random_blocks(rng, World(tables, calls), count // 2) + [counter_block(rng, step) for step in range(count)]
    rng.shuffle(blocks)
    first = setup(tables) + SETUP.format(options=rng.choice(SEQUENCES), key=rng.choice(KEYS)).split("\n")
    gateways[0].session.clean([table.name for table in tables])
    script: list[str] = []
    for block in [*(Block((Statement(text),), changes=True) for text in first), *blocks]:
        gateway = rng.choice(gateways)
        texts = [statement.text for statement in block.statements]
        script.append(f"-- through node {gateways.index(gateway) + 1}")
        answers = gateway.session.run(texts)
        findings.pair.statements += len(texts)
        if differences(findings, block, answers, Case(seed, [], script, block.statements)) and block.changes:
            return
        script += texts if block.changes else []
        # A node has delivered all earlier notifications once it has committed one itself.
        if texts[0].startswith("NOTIFY steps") and not gateway.hears_the_same():
            findings.write("notifications", "notifications", seed, ";\n".join([*script, f"-- {gateway.heard}\n"]))
            return


def main() -> int:
    parser = option.parser(__doc__ or "", statements=80)
    parser.set_defaults(nodes=3)
    chosen = parser.parse_args()
    chosen.shrink = 0  # shrinking uses one session
    with option.servers(chosen, "random_gateways") as pair:
        findings = Findings(pair, chosen)
        calls = read_catalog(pair.ask(CATALOG))
        urls = [node.url for node in pair.cluster.nodes.values()] if pair.cluster else [chosen.ours] * chosen.nodes
        if pair.cluster and not chosen.restless:
            skew_clocks(pair.cluster, random.Random(chosen.seeds[0]))
            pair.connect()
        begin = time.monotonic()
        for seed in chosen.seeds:
            gateways = [Gateway(url, pair) for url in urls]
            run_seed(gateways, findings, calls, seed)
            for gateway in gateways:
                gateway.close()
            findings.seeds += 1
            if chosen.seconds and time.monotonic() - begin > chosen.seconds:
                break
        return findings.finish(time.monotonic() - begin)


if __name__ == "__main__":
    sys.exit(main())
