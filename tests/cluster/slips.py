#!/usr/bin/python3
"""The commands that move writes from one side to another, with random slips: a wrong or swapped side, a rejected
login, a step out of order, a repetition, and a signal, a kill or a node's crash at a random step. At most one side
accepts writes, it has all acknowledged rows, a refusal changes nothing, and the doctor reports each pause."""

from harness import run as run_module
from harness.backup_node import BackupNode
from harness.replicated import start_postgres
from harness.run import check
from harness.slips import Interrupter, Operator, Side

RULES = r"E'host all stranger 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust'"


def lose(run, operator, lost, survivor):
    """Once the survivor has all rows, because replication is asynchronous."""
    run.wait_until(lambda: survivor.sql("TABLE log ORDER BY 1") == lost.sql("TABLE log ORDER BY 1"), 60, "equal rows")
    lost.node.__exit__()
    run.wait_until(lambda: "stuck_follower" in operator.problems(), 30, "the doctor sees the loss", 0.3)


def bring_back(run, lost):
    lost.node.__enter__()
    run.wait_until(lambda: not lost.accepts("DELETE FROM log WHERE false"), 60, "the former primary is fenced", 0.2)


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
    operator.perform([*right, "--standby"], [[*right, "--back"], promote], 16, source)
    location = f"file://{run.folder}/backups"
    target.node.dbctl("backup", "create", location)
    cutover = [*right, "--cutover", "--reverse"]
    operator.dbctl(cutover, 9, lambda process: process.kill())
    run.wait_until(lambda: not operator.problems() and operator.write() is source, 60, "the nodes end the pause", 0.3)
    operator.perform(cutover, [*slips("--cutover"), slips()[0], [*right, "--back"], promote], 20, target)
    operator.changes_nothing(migrate(source.url, spare.url, "--cutover"))
    target.node.dbctl("restore", "--from", location, "--table", f"{name}.public.log", "--as-table=copy", "--dry-run")
    if source.node:
        lose(run, operator, target, source)
        operator.perform(["promote", "--to", source.via, "--name", f"{name}_back"], [promote], 5, source)
        bring_back(run, target)
    else:
        check(not source.accepts("TRUNCATE log"), "the source can be emptied")
        operator.perform([*right, "--back"], [*slips("--back"), right, promote], 13, source)
    check(operator.write() is source and staging.accepts("DELETE FROM log"), "the wrong database is read-only")
    operator.await_health()


def standby(run, proxy, east, west):
    def command(name, primary, secondary, *words):
        return ["standby", name, "--primary", primary, "--standby", secondary, *words]

    def perform(name, primary, secondary, peer, mistakes, changes):
        pairs = (secondary.url, primary.url), (primary.url, primary.url), (primary.rejected, secondary.url)
        operator.perform(command(name, primary.via, secondary.via, "--peer-url", peer.url),
                         [*mistakes, *(command(name, *pair) for pair in pairs)], changes, peer)
        operator.await_health()

    operator = Operator(run, proxy, (east, west))
    east.sql("CREATE USER stranger SUPERUSER PASSWORD 'first'")
    east.sql(f"SELECT set_authentication_rules({RULES})")
    switchover, rejoin = (command(name, east.url, west.url) for name in ("switchover", "rejoin"))
    perform("create", east, west, east, [switchover, rejoin], 1)
    for url in east.rejected.replace("wrong", "first"), east.url:
        check(operator.dbctl(command("create", url, west.url))[0] == 0, "the URL cannot be changed")
        east.sql("ALTER ROLE stranger PASSWORD 'second'")
        operator.changes_nothing(["standby", "promote", "--standby", west.url])
    perform("switchover", east, west, west, [command("rejoin", west.url, east.url)], 9)
    lose(run, operator, west, east)
    operator.perform(["standby", "promote", "--standby", east.via], [switchover, rejoin], 1, east)
    bring_back(run, west)
    perform("rejoin", east, west, east, [switchover, command("create", east.url, west.url)], 2)
    check(operator.dbctl(["standby", "compare", "--standby", west.url])[0] == 0, "the standby differs")


def test(run):
    proxy = Interrupter()
    with BackupNode(run, "east") as one, BackupNode(run, "west") as two:
        east, west = (Side(proxy, node.cluster.base_port, node=node) for node in (one, two))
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
