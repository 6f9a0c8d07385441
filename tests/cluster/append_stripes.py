#!/usr/bin/python3
"""Busy appends to a table without a primary key move into ranges of their own, and remain ordinary rows."""

import itertools

from harness import run as run_module
from harness.zones import ZonedCluster, expect

MERGEABLE = "SELECT count(*) FROM orrery.ranges WHERE start_key LIKE 'log/%' AND NOT pinned"


def test(run):
    cluster = ZonedCluster(run)
    for _ in range(4):
        cluster.add()
    admin = cluster.session(1)
    admin.query("CREATE TABLE log (n int, account int); CREATE TABLE own (n int);"
                "CREATE TABLE accounts (id int PRIMARY KEY, total int); INSERT INTO accounts VALUES (0, 0), (1, 0);"
                "CREATE ROLE clerk LOGIN; GRANT ALL ON log, own, accounts TO clerk")
    admin.query("ALTER TABLE accounts SPLIT AT VALUES (0), (1)")
    clerks = [cluster.session(1, "clerk") for _ in range(2)]
    numbers = itertools.count()

    def append():
        """Returns whether both accounts have a stripe. Those precede the first row."""
        for account, clerk in enumerate(clerks):
            clerk.query(f"BEGIN; UPDATE accounts SET total = total + 1 WHERE id = {account}")
        for _ in range(20):
            for account, clerk in enumerate(clerks):
                clerk.query(f"INSERT INTO log VALUES ({next(numbers)}, {account})")
            clerks[0].query(f"INSERT INTO own VALUES ({next(numbers)})")
        for clerk in clerks:
            clerk.query("COMMIT")
        return admin.value("SELECT count(DISTINCT account) FROM log "
                           "WHERE ctid < (SELECT ctid FROM log WHERE n = 0)") == "2"

    run.wait_until(append, 60, "the appends are striped", 0.1)
    run.wait_until(lambda: int(admin.value(MERGEABLE)) >= 3, 60, "the stripes have ranges that can be merged again")
    expect(admin, "SELECT count(DISTINCT n) = 20 * (SELECT sum(total) FROM accounts) FROM log", "t")
    expect(admin, "SELECT array_agg(n ORDER BY ctid) = array_agg(n ORDER BY n) FROM own", "t")
    address, number = admin.rows("SELECT ctid, n FROM log ORDER BY ctid LIMIT 1")[0]
    expect(admin, f"UPDATE log SET account = 7 WHERE ctid = '{address}' RETURNING n", number)
    admin.query("CREATE INDEX ON log (account)")
    admin.query("ALTER TABLE log ADD PRIMARY KEY (n)")
    expect(admin, "SELECT n FROM log WHERE account = 7", number)
    cluster.stop(*cluster.nodes)


run_module.main(test, "append_stripes", deadline=120)
