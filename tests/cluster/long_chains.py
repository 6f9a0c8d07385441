#!/usr/bin/python3
"""Chains of operators and of WITH queries, as query builders write them, work; what is too deep fails with 54001."""

from harness import run as run_module, servers
from harness.run import check
from harness.wire import ServerError


def total(count, term="n"):
    return " + ".join([term] * count)


def ctes(count, step, how=""):
    """Each query reads the one before it, which `step` calls {0}."""
    chain = "".join(f", c{i} AS {how} ({step.format(f'c{i - 1}')})" for i in range(1, count + 1))
    return f"WITH c0 AS (SELECT id, n FROM t){chain} SELECT n FROM c{count} WHERE n > 0 ORDER BY n"


def expect(session, sql, wanted):
    got = session.value(sql)
    check(got == str(wanted), f"{sql[:70]}…{sql[-50:]}: {str(got)[:50]}; expected: {str(wanted)[:50]}")


def everywhere(session, query, wanted):
    expect(session, query, wanted)
    session.query(f"CREATE VIEW v AS {query}; PREPARE p AS {query}; EXPLAIN {query}")
    expect(session, "SELECT * FROM v", wanted)
    expect(session, "EXECUTE p", wanted)
    expect(session, session.value("SELECT pg_get_viewdef('v')"), wanted)
    session.query("DROP VIEW v; DEALLOCATE p")


def operators(session):
    everywhere(session, "SELECT " + " || ".join(["s"] * 500) + " FROM t", "x" * 500)
    everywhere(session, f"SELECT {total(1000)} FROM t", 1000)
    everywhere(session, "SELECT " + "coalesce(" * 500 + "n" + ", 0)" * 500 + " FROM t", 1)
    expect(session, f"SELECT {total(3000)} FROM t GROUP BY n HAVING {total(3000)} > 0", 3000)
    session.query(f"CREATE TABLE stored (n int CHECK ({total(1000)} < 1500), g int GENERATED ALWAYS AS ({total(1000)})"
                  f" STORED); INSERT INTO stored VALUES (1); CREATE INDEX ON stored (({total(1000)}))")
    expect(session, f"SELECT g FROM stored WHERE {total(1000)} = 1000", 1000)
    session.query("SELECT pg_get_constraintdef(oid, true) FROM pg_constraint; DROP TABLE stored")


def with_queries(session):
    step = "SELECT id, n + 1 AS n FROM {0} WHERE n > 0"
    everywhere(session, ctes(200, step), 201)
    for how in ("", "MATERIALIZED", "NOT MATERIALIZED"):
        expect(session, ctes(1000, "SELECT id, n + 1 AS n FROM {0}", how), 1001)
    expect(session, ctes(200, "SELECT id, n + n - n AS n FROM {0}"), 1)  # substituted, it has 3^200 terms
    expect(session, ctes(200, "SELECT t.id, c.n + t.n AS n FROM {0} c JOIN t USING (id)"), 201)
    expect(session, ctes(200, "SELECT t.id, c.n + c.n - c.n AS n FROM {0} c LEFT JOIN t USING (id)"), 1)
    expect(session, ctes(200, "SELECT id, sum(n)::int AS n FROM {0} GROUP BY id"), 1)


def too_deep(session):
    """Each of these is answered or refused, depending on the size of the build's stack frames."""
    for sql in (f"SELECT {total(5990)} FROM t", f"SELECT {total(100_000)} FROM t",
                "SELECT n" + "::text::int" * 2990 + " FROM t",
                ctes(8, "SELECT id, (SELECT n FROM {0}) + " + total(4000, "id") + " AS n FROM t"),
                ctes(10_000, "SELECT id, n FROM {0}", "MATERIALIZED")):
        try:
            session.query(sql)
        except ServerError as error:
            check(error.sqlstate == "54001", f"{sql[:70]}: {error}")
        expect(session, "SELECT 1", 1)


def test(run):
    cluster = servers.make(run)
    cluster.up()
    with cluster.session(1, timeout=120) as session:
        session.query("CREATE TABLE t (id int PRIMARY KEY, n int, s text); INSERT INTO t VALUES (1, 1, 'x')")
        operators(session)
        with_queries(session)
        too_deep(session)
    run.say("long chains work, and what is too deep is refused")
    cluster.down()


run_module.main(test, "long_chains", deadline=300)
