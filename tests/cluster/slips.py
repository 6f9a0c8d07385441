#!/usr/bin/python3
"""The commands that move writes from one side to another, with random slips: a wrong or swapped side, a rejected
login, a step out of order, a repetition, and a signal, a kill or a node's crash at a random step. At most one side
accepts writes, it has all acknowledged rows, a refusal changes nothing, and the doctor reports each pause."""

import json
import re

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import start_postgres
from harness.run import check
from harness.slips import CHANGE, Interrupter, Operator, Side, problems
from harness.wire import Session
from harness.zones import expect

RULES = r"E'host all stranger 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust'"


def lose(run, operator, lost, survivor):
    """Once the survivor has all rows, because replication is asynchronous."""
    run.wait_until(lambda: survivor.sql("TABLE log ORDER BY 1") == lost.sql("TABLE log ORDER BY 1"), 60, "equal rows")
    lost.sql("BEGIN; INSERT INTO log VALUES (-1); PREPARE TRANSACTION 'undecided'")
    lost.node.__exit__()
    run.wait_until(lambda: "stuck_follower" in operator.problems(), 30, "the doctor sees the loss", 0.3)


def bring_back(lost):
    lost.node.__enter__()
    check(not lost.accepts("INSERT INTO log VALUES (0)"), "the former primary commits before it is fenced")


def end_prepared(lost):
    with Session(lost.port, database=lost.database, timeout=60) as session:
        expect(session, "COMMIT PREPARED 'undecided'", "25006")
        session.query("ROLLBACK PREPARED 'undecided'")
    lost.check_fence(follows=False)


def check_owner(server, standby):
    """It can change a standby's schema, also online, but cannot lift the fence."""
    server.sql(f"CREATE ROLE keeper; ALTER DATABASE {standby.database} OWNER TO keeper")
    with Session(server.port, timeout=60) as session:
        for setting in "ALL", "default_transaction_read_only":
            expect(session, f"SET ROLE keeper; ALTER DATABASE {standby.database} RESET {setting}", "42501")
    with Session(standby.port, database=standby.database, timeout=60) as session:
        for statement in ("SET default_transaction_read_only = off", "ALTER TABLE log ADD extra int DEFAULT 1",
                          "ALTER TABLE log ALTER extra TYPE bigint", "ALTER TABLE log DROP extra"):
            session.query(statement)
        expect(session, "SET SESSION AUTHORIZATION keeper; SELECT lo_create(0)", "25006")


def check_restores(proxy, standby, location):
    words, name = ("restore", "--from", location), standby.database
    standby.node.refuses("--as-database", *words, "--table", f"{name}.public.log", "--as-table=copy")
    standby.node.dbctl(*words, "--database", name, "--as-database=copy")
    check(Side(proxy, standby.port, "copy").accepts("DELETE FROM log"), "the copy of a standby is fenced")


def migration(run, proxy, name, servers):
    def create(server, database, template="template0"):
        server.sql(f"CREATE DATABASE {database} TEMPLATE {template}")
        return Side(proxy, server.port, database, server.node)

    def migrate(origin, destination, *words):
        return ["migrate", "--from", origin, "--to", destination, "--name", name, *words]

    def slips(*words):
        pairs = ((staging.url, target.url), (target.url, source.url), (target.url, target.url),
                 (source.url, spare.url), (source.rejected, target.url), (source.url, target.rejected))
        return [migrate(*pair, *words) for pair in pairs]

    source, target = (create(server, name) for server in servers)
    operator = Operator(run, proxy, (source, target))
    staging, spare = create(servers[0], f"{name}_staging", name), create(servers[1], f"{name}_spare")
    right = migrate(source.via, target.via, "--from-for-target", source.url, "--to-for-source", target.url)
    promote = ["promote", "--to", target.via, "--name", name]
    operator.perform([*right, "--standby"], [[*right, "--back"], promote], 19, source)
    location = f"file://{run.folder}/backups"
    target.node.dbctl("backup", "create", location)
    if source.node:
        check_owner(servers[1], target)
        check_restores(proxy, target, location)
    cutover = [*right, "--cutover", "--reverse"]
    proxy.change = re.compile(rb"Q....SELECT setval", re.S)  # during the pause
    check(operator.dbctl(cutover, 1, lambda process: process.kill())[0] < 0, "the cutover was not killed")
    proxy.change = CHANGE
    run.wait_until(lambda: not operator.problems() and operator.write() is source, 60, "the nodes end the pause", 0.3)
    operator.perform(cutover, [*slips("--cutover"), slips()[0], [*right, "--back"], promote], 25, target)
    source.check_fence(follows=True)
    operator.changes_nothing(migrate(source.url, spare.url, "--cutover"))
    target.node.dbctl("restore", "--from", location, "--table", f"{name}.public.log", "--as-table=copy", "--dry-run")
    if source.node:
        lose(run, operator, target, source)
        operator.perform(["promote", "--to", source.via, "--name", f"{name}_back"], [promote], 6, source)
        bring_back(target)
        # By then the fence's job has ended the sessions that it found.
        run.wait_until(lambda: source.sql("SELECT job FROM orrery.jobs WHERE phase LIKE '%undecided%'"), 30,
                       "the fence meets the prepared transaction")
        check("stuck_follower" in problems(run, source.node.cluster.rpc_address(1)), "the doctor misses the open fence")
        end_prepared(target)
        check(target.accepts("CREATE TEMP TABLE report (a int); DROP TABLE report"), "temporary tables are fenced")
        target.sql(f"SELECT pg_drop_replication_slot('{name}_back')")
    else:
        operator.perform([*right, "--back"], [*slips("--back"), right, promote], 15, source)
        target.check_fence(follows=False)
    check(operator.write() is source and staging.accepts("DELETE FROM log"), "the wrong database is read-only")
    operator.await_health()


def replace_by(url):
    return ["standby", "promote", "--standby", url, "--force", "--fence"]


def standby(run, proxy, east, west):
    def command(name, primary, secondary, *words):
        return ["standby", name, "--primary", primary, "--standby", secondary, *words]

    def perform(name, primary, secondary, peer, mistakes, changes):
        pairs = (secondary.url, primary.url), (primary.url, primary.url), (primary.rejected, secondary.url)
        operator.perform(command(name, primary.via, secondary.via, "--peer-url", peer.url),
                         [*mistakes, *(command(name, *pair) for pair in pairs)], changes, peer)

    operator = Operator(run, proxy, (east, west))
    east.sql("CREATE USER stranger SUPERUSER PASSWORD 'first'")
    east.sql(f"SELECT set_authentication_rules({RULES})")
    switchover, rejoin = (command(name, east.url, west.url) for name in ("switchover", "rejoin"))
    perform("create", east, west, east, [switchover, rejoin], 1)
    for url in east.rejected.replace("wrong", "first"), east.url:
        check(operator.dbctl(command("create", url, west.url))[0] == 0, "the URL cannot be changed")
        east.sql("ALTER ROLE stranger PASSWORD 'second'")
        operator.changes_nothing(["standby", "promote", "--standby", west.url])
        if url != east.url:
            for change in "SUPERUSER", "NOSUPERUSER PASSWORD 'first'":
                east.sql(f"ALTER ROLE stranger {change}")
                check("cannot be fenced" in operator.changes_nothing(replace_by(west.url)), f"with {change}")
    perform("switchover", east, west, west, [command("rejoin", west.url, east.url)], 9)
    lose(run, operator, west, east)
    operator.perform(["standby", "promote", "--standby", east.via], [switchover, rejoin], 1, east)
    bring_back(west)
    check("'undecided'" in operator.changes_nothing(rejoin), "rejoin does not name the prepared transaction")
    end_prepared(west)
    perform("rejoin", east, west, east, [switchover, command("create", east.url, west.url)], 2)
    check(operator.dbctl(["standby", "compare", "--standby", west.url])[0] == 0, "the standby differs")
    with BackupNode(run, "north") as north:  # a standby's standby, as a second one is after a switchover
        url = north.cluster.nodes[1].url
        created = operator.dbctl(command("create", west.url, url, "--format=json"))[1]
        check(json.loads(created.splitlines()[-1])["upstream"], f"the real primary is not recorded: {created}")
        check("has replaced" in operator.changes_nothing(replace_by(url)), "the real primary would stay writable")
    status, printed = operator.dbctl(replace_by(west.via), 1, lambda process: process.terminate())
    check(status == 0 and operator.write() is west, f"a signal has stopped the promotion after its fence: {printed}")
    shown = [side.sql("SHOW in_hot_standby")[0][0] for side in (east, west)]
    check(shown == ["on", "off"], f"libpq would choose the wrong host: {shown}")


def test(run):
    proxy = Interrupter()
    with BackupNode(run, "east") as one, BackupNode(run, "west") as two:
        east, west = (Side(proxy, node.cluster.base_port, node=node, options="&application_name=mine")
                      for node in (one, two))
        if run.options.of == "standby":
            standby(run, proxy, east, west)
        elif run.options.of == "database":
            migration(run, proxy, "shop", (east, west))
        else:
            postgres = start_postgres(run)
            migration(run, proxy, "shop", (Side(proxy, postgres.base_port), west))
            postgres.down()


def add_options(parser):
    parser.add_argument("--of", choices=("postgres", "database", "standby"), required=True)


run_module.main(test, "slips", 300, add_options)
