#!/usr/bin/python3
"""pg_cron on three nodes: a schedule runs as its role, once for each due time, also after its node is killed."""

import subprocess

from harness import servers
from harness.pgbench import BIN
from harness.run import Run, check, main
from harness.wire import Session
from harness.zones import expect, outcome

SETUP = """
    CREATE EXTENSION pg_cron; CREATE USER ann; GRANT USAGE ON SCHEMA cron TO ann;
    CREATE TABLE ticks (name text, at timestamptz DEFAULT now(), who text DEFAULT current_user);
    GRANT INSERT ON ticks TO ann;
    SELECT cron.schedule('minute', '* * * * *', $$INSERT INTO ticks VALUES ('minute')$$);
    SELECT cron.schedule('1 second', $$INSERT INTO ticks VALUES ('second')$$)"""


def await_rows(run: Run, session: Session, query: str) -> None:
    run.wait_until(lambda: outcome(session, f"SELECT EXISTS ({query})") == "t", 150, query, 0.2)


def own_jobs(run: Run, cluster: servers.Cluster) -> None:
    ann = Session(cluster.nodes[2].port, user="ann", timeout=60)
    ann.query("SELECT cron.schedule('own', '1 second', $$INSERT INTO ticks VALUES ('own')$$)")
    ann.query("SELECT cron.schedule('denied', '1 second', 'RESET ROLE; TABLE pg_authid')")
    ann.query("SELECT cron.schedule('open', '1 second', 'BEGIN')")
    admin = cluster.session(1)
    await_rows(run, ann, "SELECT FROM cron.job_run_details WHERE command = 'BEGIN' AND status = 'failed'")
    await_rows(run, admin, "SELECT FROM ticks WHERE name = 'own' AND who = 'ann'")
    await_rows(run, ann,
               "SELECT FROM cron.job_run_details WHERE return_message = 'INSERT 0 1' AND status = 'succeeded'")
    await_rows(run, ann, "SELECT FROM cron.job_run_details WHERE return_message ~ 'denied' AND status = 'failed'")
    admin.query("ALTER ROLE ann NOLOGIN")
    await_rows(run, admin, "SELECT FROM cron.job_run_details WHERE return_message ~ 'not permitted to log in'")
    ann.query("SELECT cron.unschedule(jobid) FROM cron.job")
    expect(admin, "SELECT count(*) FROM cron.job", "2")


def reused_name(run: Run, cluster: servers.Cluster) -> None:
    admin = cluster.session(1)
    admin.query("CREATE USER deployer; GRANT USAGE ON SCHEMA cron TO deployer")
    with Session(cluster.nodes[2].port, user="deployer", timeout=60) as deployer:
        deployer.query("SELECT cron.schedule('left', '1 second', $$INSERT INTO ticks VALUES ('left')$$)")
        expect(deployer, "SELECT cron.schedule(repeat('1,', 500) || '1 * * * *', '')", "54000")
        expect(deployer, "SELECT cron.schedule('1 second', repeat(' ', 1000001))", "54000")
    admin.query("DROP OWNED BY deployer; DROP USER deployer; CREATE USER deployer SUPERUSER")
    await_rows(run, admin, "SELECT FROM cron.job_run_details WHERE return_message ~ 'not the role that had this job'")
    expect(admin, "SELECT count(*) FROM ticks WHERE name = 'left'", "0")
    admin.query("SELECT cron.alter_job(jobid, username => 'deployer') FROM cron.job WHERE jobname = 'left'")
    await_rows(run, admin, "SELECT FROM ticks WHERE name = 'left' AND who = 'deployer'")
    admin.query("DELETE FROM cron.job WHERE jobname = 'left'")


def other_servers(cluster: servers.Cluster) -> None:
    admin = cluster.session(1)
    expect(admin, "UPDATE cron.job SET nodename = 'elsewhere'", "0A000")
    expect(admin, "UPDATE cron.job SET nodeport = 5433", "0A000")
    loaded = "INSERT INTO cron.job (schedule, command, nodeport, jobname) VALUES ('0 0 1 1 *', '', 5432, 'loaded')"
    words = [f"{BIN}/psql", "-Xh", "127.0.0.1", "-p", str(cluster.nodes[1].port), "-U", "postgres", "-c", loaded]
    said = subprocess.run(words, capture_output=True, text=True, check=True).stderr
    check("not at port 5432" in said, f"a loaded job has no warning: {said}")
    admin.query("UPDATE cron.job SET active = false WHERE jobname = 'loaded'; SELECT cron.unschedule('loaded')")


def kill_scheduler(run: Run, cluster: servers.Cluster) -> None:
    owner = int(cluster.session(1).value("SELECT node FROM orrery.jobs WHERE kind = 'cron' AND state = 'running'"))
    victim = next(n for n in cluster.nodes if int(cluster.session(n).value("SELECT pg_backend_pid() >> 20")) == owner)
    cluster.kill(victim)
    survivor = cluster.session(victim % 3 + 1, 60)
    killed = survivor.value("SELECT now()")
    await_rows(run, survivor, f"SELECT FROM ticks WHERE name = 'minute' AND at > '{killed}'")
    cluster.start(victim)
    run.wait_until(lambda: cluster.readiness(victim)[0], 60, "the node is ready again")


def copied_jobs(run: Run, cluster: servers.Cluster) -> None:
    """When the copy alone has the extension, its jobs must not start to change the original."""
    original = cluster.session(1)
    original.query("DROP EXTENSION pg_cron")
    copy = Session(cluster.nodes[1].port, database="copied", timeout=60)
    await_rows(run, copy, "SELECT FROM cron.job_run_details WHERE return_message ~ 'stopped here' HAVING count(*) = 2")
    last_run = copy.value("SELECT max(runid) FROM cron.job_run_details")
    copy.query("TRUNCATE ticks; SELECT cron.alter_job(jobid, database => 'copied') FROM cron.job WHERE jobname IS NULL")
    await_rows(run, copy, "SELECT FROM ticks WHERE name = 'second' HAVING count(*) > 2")
    expect(copy, f"SELECT count(*) FROM cron.job_run_details WHERE database <> 'copied' AND runid > {last_run}", "0")
    copy.query("DROP EXTENSION pg_cron")
    copy.close()


def test(run: Run) -> None:
    cluster = servers.Cluster(run, 3)
    cluster.up()
    cluster.session(1).query(SETUP)
    cluster.session(1).query("CREATE DATABASE copied TEMPLATE postgres")  # its jobs must not run as well
    own_jobs(run, cluster)
    reused_name(run, cluster)
    other_servers(cluster)
    for _ in range(2):
        kill_scheduler(run, cluster)
    session = cluster.session(1)
    minutes = session.rows("SELECT date_trunc('minute', at), count(*) FROM ticks WHERE name = 'minute' GROUP BY 1")
    check(len(minutes) >= 2 and all(count == "1" for _, count in minutes), f"runs in each minute: {minutes}")
    copied_jobs(run, cluster)
    await_rows(run, session, "SELECT FROM orrery.jobs WHERE kind = 'cron' HAVING bool_and(state <> 'running')")
    cluster.down()


main(test, "cron", 300)
