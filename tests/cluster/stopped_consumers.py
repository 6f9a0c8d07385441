#!/usr/bin/python3
"""pg-logical-replication, pgjdbc and a subscribing PostgreSQL are each stopped at 50 random rows, and lose none."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from random import Random

from harness import run as run_module, servers
from harness.replicated import await_true, start_postgres
from harness.run import ROOT, check

CLIENTS = ROOT / "tests" / "clients"
STOPS, ROWS = 50, 1500


def consume(run, cluster, words, slot, rng):
    session, seen = cluster.session(1, 60), set()
    for stop in range(STOPS + 1):
        await_true(run, session, f"SELECT NOT active FROM pg_replication_slots WHERE slot_name = '{slot}'")
        arguments = [cluster.nodes[rng.randint(1, 3)].port, slot, rng.randint(1, 25) if stop < STOPS else 2 * ROWS]
        with subprocess.Popen([*words, *map(str, arguments)], stdout=subprocess.PIPE, text=True) as process:
            for line in process.stdout:
                seen.add(int(line))
                if ROWS in seen:
                    process.kill()
        check(stop == STOPS or process.returncode == 0, f"{slot} has failed")
        check(stop != STOPS - 1 or len(seen) > 100, f"{slot} confirms nothing")
    check(len(seen) == ROWS, f"{slot} has lost {ROWS - len(seen)} rows")


def test(run):
    cluster, postgres = servers.Cluster(run), start_postgres(run)
    cluster.up()
    session, subscriber = cluster.session(1, 60), postgres.session(1, 60)
    session.query("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
    session.query("SELECT pg_create_logical_replication_slot(s, 'pgoutput') FROM unnest('{npm, jdbc}'::name[]) s")
    subscriber.query(f"""
        CREATE TABLE t (id int PRIMARY KEY); CREATE SEQUENCE stopped;
        CREATE FUNCTION stop() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
          IF NEW.id = ANY (ARRAY{run.random.sample(range(2, ROWS), STOPS)})
             AND NEW.id > (SELECT last_value FROM public.stopped) THEN
            RAISE 'stopped at %', setval('public.stopped', NEW.id);
          END IF;
          RETURN NEW;
        END$$;
        CREATE TRIGGER stop BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION stop();
        ALTER TABLE t ENABLE REPLICA TRIGGER stop""")
    subscriber.query(f"CREATE SUBSCRIPTION s CONNECTION '{cluster.nodes[2].url}' PUBLICATION p WITH (copy_data = off)")
    ends = [0, *sorted(run.random.sample(range(1, ROWS), ROWS // 4)), ROWS]
    for first, last in zip(ends, ends[1:]):
        session.query(f"INSERT INTO t SELECT generate_series({first + 1}, {last})")
    os.environ["NODE_PATH"] = str(ROOT / "build" / "applications" / "node_modules")
    classes = os.pathsep.join(["/usr/share/java/postgresql.jar", str(run.folder)])
    run.command(["javac", "-cp", classes, "-d", run.folder, CLIENTS / "drivers" / "ConsumeChanges.java"])
    programs = {"npm": ["node", CLIENTS / "applications" / "consume_changes.js"],
                "jdbc": ["java", "-XX:TieredStopAtLevel=1", "-cp", classes, "ConsumeChanges"]}
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda slot: consume(run, cluster, programs[slot], slot, Random(run.random.random())), programs))
    await_true(run, subscriber, f"SELECT count(*) = {ROWS} FROM t")
    check(postgres.log(1).count("ERROR:  stopped at") == STOPS, "PostgreSQL was not stopped as often as planned")


run_module.main(test, "stopped_consumers", 400)
