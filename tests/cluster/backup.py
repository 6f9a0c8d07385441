#!/usr/bin/python3
"""Backups as operators make them: money moves while backups are made, a dropped
table comes back, and the cluster is destroyed and comes back in one of another size, exactly as it was between two
known commits. With the archive it comes back as it was at any microsecond, whatever happened to nodes and the store
meanwhile."""

import contextlib
import datetime
import json
import os
import pathlib
import signal
import subprocess
import time

from harness import history, outcome, run as run_module, servers, writers as writers_module
from harness.run import check
from harness.s3_server import S3Server
from harness.wire import ServerError, Session

PASSPHRASE = "correct horse"


def dbctl(run, cluster, *words, env=None, status=0):
    """What it prints, read as JSON; with another exit status, what it says on stderr."""
    done = subprocess.run([run.bin / "dbctl", *words, "--host", cluster.rpc_address(1), "--format", "json"],
                          capture_output=True, text=True, timeout=120, stdin=subprocess.DEVNULL,
                          env={**os.environ, **(env or {})}, check=False)
    check(done.returncode == status, f"dbctl {' '.join(words)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stderr if status else json.loads(done.stdout)


def known(writers, since=0.0, until=float("inf")):
    """Keys of transfers that were certainly committed, and begun and acknowledged, within these times."""
    return {o.key for o in writers.history.snapshot()
            if o.outcome == outcome.OK and o.invoked >= since and o.completed <= until}


def check_as_of(cluster, writers, began, ended):
    """The rows are those of one moment while the backup was made: nothing older is missing, nothing newer is there."""
    state = writers_module.State(cluster, 1)
    rows = set(state.transfers)
    lost, early = known(writers, until=began) - rows, known(writers, since=ended) & rows
    check(not lost and not early, f"{len(lost)} transfers from before are missing, {len(early)} from after are there")
    findings = history.judge_balances(state.transfers, state.balances, writers_module.INITIAL)
    check(not findings, "\n".join(findings[:10]))
    check(sum(state.balances.values()) == writers_module.ACCOUNTS * writers_module.INITIAL, "the sum is another")
    return len(rows)


def back_up_under_load(run, cluster, place):
    """Returns the writers, and of each backup (what dbctl says, when it began, when it ended)."""
    writers_module.create_tables(cluster, 1)
    writers = writers_module.Writers(cluster, list(cluster.nodes), count=4, seed=run.random.random(),
                                     pause=0.01).start()
    made = []
    for options in ((), ("--incremental",), ("--incremental",)):
        writers.wait_acknowledged(50, 30)
        began = time.monotonic()
        backup = dbctl(run, cluster, "backup", "create", place, *options)
        made.append((backup, began, time.monotonic()))
        check(backup["kind"] == ("incremental" if options else "full"), f"another kind: {backup}")
    writers.wait_acknowledged(50, 30)
    writers.stop()
    listed = dbctl(run, cluster, "backup", "list", place)["backups"]
    check([b["id"] for b in listed] == [b["id"] for b, _, _ in made], f"not in the list: {listed}")
    dbctl(run, cluster, "backup", "verify", place)
    return writers, made


def bring_back_table(run, cluster, place):
    """With all its rows and its name, beside the others; and once more under another."""
    dbctl(run, cluster, "backup", "create", place, "--incremental")
    before = writers_module.State(cluster, 1).digest
    with cluster.session(1, 60) as session:
        session.query("DROP TABLE transfers")
        report = dbctl(run, cluster, "restore", "--from", place, "--table", "transfers", "--dry-run")
        check(session.value("SELECT to_regclass('transfers')") is None, f"--dry-run restores: {report}")
        dbctl(run, cluster, "restore", "--from", place, "--table", "transfers")
        dbctl(run, cluster, "restore", "--from", place, "--table", "transfers", "--as-table", "transfers_again")
        check(writers_module.State(cluster, 1).digest == before, "the table came back with other rows")
        differences = session.value("SELECT count(*) FROM (TABLE transfers EXCEPT TABLE transfers_again) d")
        check(differences == "0", f"{differences} rows differ under the other name")
        check(session.rows("SELECT * FROM orrery.index_faults") == [], "an index is not what its table says")
    run.say("a dropped table is back")


def survive_destruction(run, node_count, new_count):
    """Everything in another cluster, as of a backup that is neither the first nor the last."""
    place = f"file://{run.folder}/backups-{node_count}"
    cluster = servers.Cluster(run, node_count, f"lost-{node_count}")
    cluster.up()
    writers, made = back_up_under_load(run, cluster, place)
    bring_back_table(run, cluster, place)
    for number in cluster.nodes:
        cluster.kill(number)
    restored = servers.Cluster(run, new_count, f"new-{new_count}")
    restored.up()
    backup, began, ended = made[1]
    report = dbctl(run, restored, "restore", "--from", place, "--to", backup["to"])
    check(report["to"] == backup["to"], f"another moment: {report}")
    rows = check_as_of(restored, writers, began, ended)
    with restored.session(1, 30) as session:  # it goes on as a cluster of its own
        session.query("CREATE TABLE later (id serial PRIMARY KEY)")
        session.query("INSERT INTO transfers VALUES (0, 0, 0, 0, 0)")
    refusal = dbctl(run, restored, "restore", "--from", place, status=1)
    check("hint" in refusal or "restore" in refusal, f"no reason: {refusal}")
    restored.down()
    run.say(f"{node_count} nodes lost, {new_count} have all of it: {rows} transfers as of {backup['to']}")


class Moment:
    """This microsecond, on the nodes' clock and on that of the history."""

    def __init__(self, place):
        self.place = place
        self.before = time.monotonic()
        now = -(-time.time_ns() // 1000)
        self.after = time.monotonic()
        date = datetime.datetime.fromtimestamp(now // 10**6, datetime.timezone.utc)
        self.text = f"{date:%Y-%m-%dT%H:%M:%S}.{now % 10**6:06}Z"


@contextlib.contextmanager
def folder_away(folder):
    """Where the folder was is a file: nobody can write there."""
    away = folder.with_name(folder.name + "-away")
    folder.rename(away)
    folder.write_text("", encoding="ascii")
    yield
    folder.unlink()
    away.rename(folder)


@contextlib.contextmanager
def server_hangs(server):
    server.process.send_signal(signal.SIGSTOP)
    yield
    server.process.send_signal(signal.SIGCONT)


def archive_under_load(run, cluster, writers, place, outage):
    """Returns moments from before, during and after the loss of the node that archives, and of the store."""
    dbctl(run, cluster, "archive", "start", place)
    run.wait_until(lambda: dbctl(run, cluster, "archive", "status")["reached"], 30, "the archive begins", interval=0.5)
    moments = []

    def go_on():
        writers.wait_acknowledged(run.random.randint(20, 60), 30)
        moments.append(Moment(place))

    go_on()
    begun = [n for n in cluster.nodes if f"the archive has begun place={place}" in cluster.log(n).replace('"', "")]
    lost = run.random.choice([n for n in begun if n != 1] or [2])  # dbctl asks the first
    cluster.kill(lost)
    go_on()
    with outage:
        go_on()
        with cluster.session(1, 30) as session:  # its rows wait for the archive
            session.query("DROP TABLE IF EXISTS short_lived")
            session.query("CREATE TABLE short_lived AS SELECT i FROM generate_series(1, 100) i")
            moments.append(Moment(place))
            session.query("DROP TABLE short_lived")
    cluster.start(lost)
    go_on()
    run.wait_until(lambda: dbctl(run, cluster, "archive", "status")["reached"] > moments[-1].text, 40,
                   "the archive catches up", interval=0.5)
    status = dbctl(run, cluster, "archive", "status")
    check(status["since"] < moments[0].text and not status["gaps"] and not status["error"], f"the archive is {status}")
    dbctl(run, cluster, "archive", "stop")
    run.say(f"archived to {place.split(':')[0]}, {status['lag_seconds']:.1f} s behind")
    return moments


def go_back(run, writers, moment, number):
    restored = servers.Cluster(run, 1, f"again-{number}")
    restored.up()
    report = dbctl(run, restored, "restore", "--from", moment.place, "--to", moment.text)
    check(report["to"] == moment.text, f"another moment: {report}")
    rows = check_as_of(restored, writers, moment.before, moment.after)
    with restored.session(1) as session:
        short_lived = session.value("SELECT to_regclass('short_lived')")
        if short_lived:
            check(session.value("SELECT count(*) FROM short_lived") == "100", "rows of a dropped table are missing")
    restored.down()
    run.say(f"as of {moment.text} there are {rows} transfers")
    return bool(short_lived)


def any_moment(run, server):
    """Of an archive in a folder, and of one in an S3-compatible store."""
    cluster = servers.Cluster(run, 3, "archived")
    cluster.up()
    writers_module.create_tables(cluster, 1)
    writers = writers_module.Writers(cluster, [1], count=4, seed=run.random.random(), pause=0.01).start()
    folder = pathlib.Path(run.folder / "archive")
    in_folder = archive_under_load(run, cluster, writers, f"file://{folder}", folder_away(folder))
    in_store = archive_under_load(run, cluster, writers, server.url("archive", "all"), server_hangs(server))
    writers.stop()
    for number in cluster.nodes:
        cluster.kill(number)
    # The one before the last is that of the dropped table.
    chosen = [moment for moments in (in_folder, in_store) for moment in (run.random.choice(moments[:-2]), moments[-2])]
    found = [go_back(run, writers, moment, number) for number, moment in enumerate(chosen)]
    check(found[1] and found[3], "a table that was dropped later is not there")


def schedule(run, cluster):
    """Made by the cluster itself, told by views and metrics; a place that cannot be is refused."""
    place = f"file://{run.folder}/scheduled"
    with cluster.session(1, 60) as session:
        session.query(f"SELECT orrery.schedule_backup('often', '{place}', every => '1 minute', keep => '1 hour')")
        run.wait_until(lambda: session.value("SELECT count(*) FROM orrery.backup_schedules WHERE runs > 0") == "1", 60,
                       "the schedule runs", interval=1)
        found = session.rows("SELECT name, every, newest_backup IS NOT NULL, failed_runs, last_error "
                             "FROM orrery.backup_schedules")
        check(found == [("often", "00:01:00", "t", "0", None)], f"the schedule is {found}")
        jobs = session.rows("SELECT kind, state, schedule, url FROM orrery.jobs")
        check(("create", "done", "often", place) in jobs, f"the jobs are {jobs}")
        run.wait_until(lambda: 'orrery_backup_age_seconds{schedule="often"}' in cluster.http(1, "/metrics")[1], 30,
                       "the metric is there", interval=1)
        session.query("SELECT orrery.drop_backup_schedule('often')")
        number = session.value(f"SELECT orrery.create_backup('{place}', incremental => true)")
        run.wait_until(lambda: session.value(f"SELECT state FROM orrery.jobs WHERE job = {number}") == "done", 60,
                       "the job ends", interval=0.2)
    check(len(dbctl(run, cluster, "backup", "list", place)["backups"]) == 2, "not two backups")
    run.say("backups by schedule and by SQL")


def rehearse(run, cluster):
    """By a schedule, which tells how long it took; other answers than expected are an alarm. Nothing is left."""
    place = f"file://{run.folder}/rehearsed"
    dbctl(run, cluster, "backup", "create", place)
    with cluster.session(1, 60) as session:
        session.query("CREATE TABLE today (a int)")  # since the backup
        for name, answer in (("right", "0"), ("wrong", "1")):
            checks = json.dumps({"SELECT count(*) FROM pg_class WHERE relname = 'today'": answer})
            session.query(f"SELECT orrery.schedule_rehearsal('{name}', '{place}', '1 day', checks => $${checks}$$)")
        run.wait_until(lambda: session.value("SELECT count(*) FROM orrery.rehearsals WHERE runs > 0") == "2", 60,
                       "the rehearsals run", interval=0.5)
        found = session.rows("SELECT name, last_success IS NULL, duration > '0', failed_runs, last_error "
                             "FROM orrery.rehearsals")
        check(found[0] == ("right", "f", "t", "0", None), f"the rehearsals are {found}")
        check(found[1][:4] == ("wrong", "t", None, "1") and '"0" instead of "1"' in found[1][4], f"and {found}")
        run.wait_until(lambda: "the rehearsal wrong has failed" in cluster.http(1, "/readyz")[1], 30, "the alarm",
                       interval=0.5)
        metrics = cluster.http(1, "/metrics")[1]
        check('orrery_rehearsal_duration_seconds{schedule="right"}' in metrics, "there is no metric of it")
        check(session.value("SELECT count(*) FROM pg_database") == "3", "a rehearsal has left its database")
        for name in ("right", "wrong"):
            session.query(f"SELECT orrery.drop_rehearsal('{name}')")
        for call in ("create_backup('ftp://x')", "rehearse_restore('ftp://x')",
                     "schedule_backup('n', 'ftp://x', '1 day', '1 day')",
                     "schedule_rehearsal('n', 'ftp://x', '1 day')"):
            try:
                session.query(f"SELECT orrery.{call}")
                check(False, f"{call} is accepted")
            except ServerError as error:
                check(error.sqlstate[:2] == "22", f"{call}: {error}")
    for words in (("backup", "create"), ("backup", "verify"), ("backup", "list"), ("backup", "rehearse"),
                  ("archive", "start"), ("restore", "--from")):
        refusal = dbctl(run, cluster, *words, "ftp://x", status=1)
        check("or file:///path" in refusal, f"{words} do not say what is wrong: {refusal}")
    run.say("restores are rehearsed")


def one_database(run, cluster):
    """Backed up alone, with a table that its parent has not; whatever is damaged is named, and can be deleted."""
    place, folder = f"file://{run.folder}/shop", run.folder / "shop"
    with cluster.session(1, 60) as session:
        session.query("CREATE DATABASE shop")
    with Session(cluster.nodes[1].port, database="shop", timeout=60) as shop:
        shop.query("CREATE TABLE goods AS SELECT i FROM generate_series(1, 10) i")
        dbctl(run, cluster, "backup", "create", place, "--database", "shop")
        shop.query("CREATE TABLE prices AS SELECT i FROM generate_series(1, 20) i")
    made = dbctl(run, cluster, "backup", "create", place, "--database", "shop", "--incremental")
    check((made["kind"], made["extent"]) == ("incremental", "shop"), f"another backup: {made}")
    report = dbctl(run, cluster, "restore", "--from", place, "--database", "shop", "--as-database", "again", "--verify")
    check({t["table"]: t["rows"] for t in report["tables"]} == {"goods": 10, "prices": 20}, f"restored: {report}")
    for path in [path for path in folder.rglob("*") if path.is_file()]:
        good = path.read_bytes()
        path.write_bytes(good[:-1] + bytes([good[-1] ^ 1]))
        refusal = dbctl(run, cluster, "backup", "verify", place, status=1)
        check(path.name in refusal, f"{path} is damaged, and this is said: {refusal}")
        path.write_bytes(good)
    (folder / "backups" / made["id"]).write_bytes(b"nothing")
    check(made["id"] in dbctl(run, cluster, "backup", "list", place, status=1), "a damaged manifest is not named")
    dbctl(run, cluster, "backup", "delete", place, made["id"], "--yes")
    check(len(dbctl(run, cluster, "backup", "list", place)["backups"]) == 1, "the other one is not there")
    run.say("one database alone")


def policies_read_their_tables(run, cluster):
    """What a policy's subquery reads has other ids in a restored database, and for a restored table."""
    place = f"file://{run.folder}/teams"
    with cluster.session(1, 60) as session:
        session.query("CREATE DATABASE teams")
        session.query("CREATE ROLE teammate")
    with Session(cluster.nodes[1].port, database="teams", timeout=60) as teams:
        teams.query("CREATE TABLE members AS SELECT 1 AS team; CREATE TABLE docs AS SELECT generate_series(1, 3) team; "
                    "GRANT SELECT ON members, docs TO teammate; ALTER TABLE docs ENABLE ROW LEVEL SECURITY; "
                    "ALTER TABLE docs ADD CHECK (team::oid <> 'pg_class'::regclass); "
                    "CREATE POLICY p ON docs USING (EXISTS (SELECT FROM members m WHERE m.team = docs.team))")
        dbctl(run, cluster, "backup", "create", place, "--database", "teams")
        teams.query("DROP TABLE members CASCADE; CREATE TABLE members AS SELECT 2 AS team; "
                    "GRANT SELECT ON members TO teammate")
    dbctl(run, cluster, "restore", "--from", place, "--database", "teams", "--as-database", "teams_again")
    dbctl(run, cluster, "restore", "--from", place, "--table", "teams.public.docs", "--as-table", "papers")
    for database, table, team in (("teams_again", "docs", "1"), ("teams", "papers", "2")):
        with Session(cluster.nodes[1].port, database=database, timeout=60) as session:
            shown = session.value("SELECT qual FROM pg_policies")
            check(f"(m.team = {table}.team)" in shown, f"the policy of {table} is {shown}")
            session.query("SET ROLE teammate")
            seen = session.rows(f"SELECT team FROM {table}")
            check(seen == [(team,)], f"{table} of {database} shows {seen}")
    run.say("restored policies read their tables")


def keep_secrets(run, cluster):
    """Encrypted with a passphrase that stands on no command line; deleted when somebody says so."""
    place, folder = f"file://{run.folder}/secret", run.folder / "secret"
    with cluster.session(1) as session:
        session.query("CREATE TABLE secrets (t text)")
        session.query("INSERT INTO secrets SELECT 'a word that is easily found' FROM generate_series(1, 100)")
    env = {"ORRERY_BACKUP_PASSPHRASE": PASSPHRASE}
    made = dbctl(run, cluster, "backup", "create", place, env=env)
    check(made["encrypted"], f"not encrypted: {made}")
    stored = b"".join(path.read_bytes() for path in folder.rglob("*") if path.is_file())
    check(stored and b"easily found" not in stored, "the rows can be read in the folder")
    dbctl(run, cluster, "backup", "verify", place, env=env)
    refusal = dbctl(run, cluster, "backup", "verify", place, env={"ORRERY_BACKUP_PASSPHRASE": "wrong"}, status=1)
    check("passphrase" in refusal, f"a wrong passphrase is told as: {refusal}")
    check("--yes" in dbctl(run, cluster, "backup", "delete", place, made["id"], env=env, status=1), "no question")
    dbctl(run, cluster, "backup", "delete", place, made["id"], "--yes", env=env)
    check(not dbctl(run, cluster, "backup", "list", place, env=env)["backups"], "it is still there")
    run.say("encrypted, and deleted")


def test(run):
    server = S3Server(run, ["archive", "backups"])
    os.environ.update(server.environment())  # the nodes' own keys
    any_moment(run, server)
    server.stop()
    survive_destruction(run, 1, 3)
    cluster = servers.Cluster(run, 1, "last")
    cluster.up()
    schedule(run, cluster)
    rehearse(run, cluster)
    one_database(run, cluster)
    policies_read_their_tables(run, cluster)
    keep_secrets(run, cluster)
    cluster.down()


run_module.main(test, "backup", deadline=300)
