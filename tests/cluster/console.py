#!/usr/bin/python3
"""Every page of the console in Chromium, against three nodes: empty, loaded, narrow and dark, for an ordinary role,
and failing. With --tables, also with that many tables and ranges."""

import concurrent.futures
import time

from selenium.webdriver.common.keys import Keys

from harness import servers
from harness.browser import Browser, add_screenshots_option
from harness.run import LONG, check, check_seconds, main
from harness.zones import ZonedCluster

MARKUP = "<img src=x onerror=alert(1)>"
TABLE = f'"{MARKUP}"'
# What each page shows on a new cluster, and after load().
PAGES = {
    "": ("Node 3", "Statements per second"),
    "alerts": ("None since the nodes started", "node ready"),
    "capacity": ("Node 3", "GiB"),
    "nodes/2": ("Node 2", "LSM levels"),
    "runbook/hot_key": ("More nodes cannot", "More nodes cannot"),
    "statements": ("No execution was slow", MARKUP),
    "history": ("No lock wait", "Slowest period"),
    "standby": ("No standby", "primary"),
    "connections": ("No client is connected", f"blocks others on public.{TABLE}"),
    "traces": ("SET orrery.trace", MARKUP),
    "advice": ("There is no advice", MARKUP),
    "sql": ("Ctrl+Enter", "Ctrl+Enter"),
    "tables": ("has no tables", MARKUP),
    "ranges": ("(start)", f"{MARKUP}/secret"),
    "regions": ("No node has a region", "No node has a region"),
    "jobs": ("No jobs", MARKUP),
    "verification": ("There are no tables", MARKUP),
    "backups": ("No backup is scheduled", MARKUP),
    "replication": ("No change feed", "following"),
    "heat": ("Load over keys", f"{MARKUP}/secret"),
}
REPORT = f"SELECT count(*) AS secret FROM {TABLE} a JOIN {TABLE} b ON b.k = a.note WHERE a.v = 7"


def visit(browser, state, expected, may_fail=False):
    for page, texts in PAGES.items():
        browser.open(page, expected(texts))
        check(may_fail or not browser.find(".failure"), f"{page}: {browser.text()}")
        browser.inspect(f"{state}-{page.split('/')[0] or 'overview'}")
        check(state != "role" or "secret" not in browser.text(), f"{page} shows too much: {browser.text()}")


def load(run, session):
    for statement in (f"CREATE TABLE {TABLE} (k text PRIMARY KEY, v int, note text)", "CREATE ROLE ann LOGIN",
                      f"CREATE INDEX CONCURRENTLY ON {TABLE} (lower(note))",
                      f"INSERT INTO {TABLE} SELECT 'secret' || g, g, 'secret' || g / 2 FROM generate_series(1, 9000) g",
                      f"ALTER TABLE {TABLE} SPLIT AT VALUES ('secret3'), ('secret5'), ('secret8')", f"ANALYZE {TABLE}",
                      f"SELECT orrery.schedule_backup('{MARKUP}', 'file://{run.folder}/backups', '1 day', '7 days')",
                      "SET orrery.slow_statement_threshold = 0; SET orrery.trace = on", REPORT, REPORT, "RESET ALL"):
        session.query(statement)
    session.query("CREATE TABLE days (d int) PARTITION BY LIST (d); CREATE TABLE leftover PARTITION OF days DEFAULT;"
                  "CREATE TABLE frozen (); SELECT lo_create(0)")
    session.query(f"SELECT orrery.create_change_feed('{{days}}', 'file://{run.folder}/feed'), "
                  f"orrery.move_to_cold('frozen', 'file://{run.folder}/cold'), "
                  "pg_create_logical_replication_slot('unread', 'pgoutput')")

    def is_sampled():
        for _ in range(5):
            session.query(f"UPDATE {TABLE} SET v = v WHERE k = 'secret{run.random.randrange(9000)}'")
        return session.rows("SELECT FROM orrery.range_load_history WHERE start_key LIKE '%secret%'")

    run.wait_until(is_sampled, 60, "a sample of the load")


def type_script(browser, script):
    editor = browser.driver.execute_script("return document.querySelector('.editor').shadowRoot"
                                           ".querySelector('.cm-content')")
    editor.send_keys(Keys.CONTROL, "a", Keys.NULL, script, Keys.CONTROL, Keys.ENTER)


def act(run, browser, session):
    browser.open("advice", "missing index")
    browser.press("Apply", confirm=True)
    browser.expect("Undo")
    session.query(REPORT)
    browser.open("statements", "AS secret")
    browser.press("AS secret")
    browser.expect("Latest plan", "Earlier plan", "Seq Scan", "_v_idx")
    browser.inspect("loaded-statement")
    browser.open("statements", "AS secret")
    browser.press("Count from now")
    browser.expect("No statement has run")
    browser.open("tables", "days", "Cold tables")
    check("leftover" not in browser.text() and "pg_large" not in browser.text(), browser.text())
    browser.press("days")
    browser.expect("leftover")
    browser.open("replication", "unread", "inactive")
    browser.open("backups", "Archiving is off")
    browser.open("tables", MARKUP)
    browser.press(MARKUP)
    browser.expect("_v_idx", "secret5")
    browser.inspect("loaded-table")
    browser.open("sql", "Ctrl+Enter")
    type_script(browser, f"SELECT '{MARKUP}', NULL, 6 * 7; SELECT 1 / 0")
    browser.expect(MARKUP, "NULL", "42", "division by zero (22012)")
    browser.inspect("loaded-result")
    type_script(browser, "SELECT pg_sleep(600)")
    run.wait_until(lambda: session.rows("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 20, "the sleep")
    browser.press("Cancel")
    browser.expect("57014")


def grow(run, browser, session):
    count = run.options.tables
    session.query("CREATE TABLE many0 (id int PRIMARY KEY)")
    keys = run.random.sample(range(count), count)
    for first in range(0, count, 500):
        session.query("ALTER TABLE many0 SPLIT AT VALUES " + ",".join(f"({n})" for n in keys[first:first + 500]))
    run.say(f"created {count} ranges")
    for first in range(1, count, 200):
        session.query(";".join(f"CREATE TABLE many{n} (id int PRIMARY KEY)" for n in range(first, first + 200)))
    run.say(f"created {count} tables")
    for page in PAGES:
        start = time.monotonic()
        browser.open(page)
        run.say(f"/{page}: {time.monotonic() - start:.1f} s")
        check_seconds(time.monotonic() - start, 5, f"{page} is slow")
        check(not browser.find(".failure"), browser.text())
        if page in ("tables", "ranges"):
            browser.find("[type=search]")[0].send_keys(str(count - 1))
            browser.expect(f"many{'0/' if page == 'ranges' else ''}{count - 1}")


def regions(run, browser):
    cluster = ZonedCluster(run, "regions")
    for region in "eu", "us", "ap":
        cluster.add(f"--locality=region={region},zone=a")
    with cluster.session(1) as session:
        session.query("CREATE TABLE shop (id int PRIMARY KEY) WITH (lease_region = 'us')")
    for number in cluster.nodes:
        with cluster.session(number) as session:
            session.query("TABLE shop")
    browser.log_in(f"http://127.0.0.1:{cluster.nodes[1].port + 200}")
    browser.open("regions", "Round trip to us", "lease_region=us", "ap, eu, us")
    # A region of one node has no round trip to itself.
    run.wait_until(lambda: browser.text().count("–") == len(cluster.nodes), 30, "all latencies are shown", 0.5)
    browser.inspect("regions")
    cluster.stop(*cluster.nodes)


def test(run):
    cluster = servers.make(run)
    cluster.up()
    with Browser(run) as browser:
        browser.log_in(cluster.nodes[1].http)
        if LONG:
            visit(browser, "empty", lambda texts: texts[0])
        session, holder = cluster.session(2, 300), cluster.session(3)
        load(run, session)
        update = f"UPDATE {TABLE} SET v = 1 WHERE k = 'secret1'"
        holder.query(f"SET application_name = '{MARKUP}'; BEGIN; {update}")
        with concurrent.futures.ThreadPoolExecutor(1) as pool, holder:
            waiter = pool.submit(session.query, update)
            visit(browser, "loaded", lambda texts: texts[1])
            run.wait_until(lambda: holder.rows("SELECT FROM orrery.metrics WHERE value > 0 AND name = "
                                               "'orrery_sql_waiting_statements'"), 30, "the wait is counted", 0.5)
            if LONG:
                browser.resize(390)
                browser.press("Dark")
                visit(browser, "narrow", lambda texts: texts[1])
                browser.resize(1400)
            browser.press("Log out")
            browser.log_in(browser.origin, "ann")
            visit(browser, "role", lambda _: "ann", may_fail=True)
            browser.press("Log out")
            browser.log_in(browser.origin)
            browser.open("connections", "blocks others")
            browser.press("Terminate", "//tr[contains(., 'blocks others')]", confirm=True)
            waiter.result(30)
        act(run, browser, session)
        if run.options.tables:
            grow(run, browser, session)
        cluster.kill(2)
        cluster.kill(3)
        browser.open("", "unreachable", "Statements per second")
        browser.inspect("failing-quorum")
        cluster.kill(1)
        visit(browser, "failing", lambda _: "This node does not respond", may_fail=True)
        regions(run, browser)


def add_options(parser):
    add_screenshots_option(parser)
    parser.add_argument("--tables", type=int, default=0)


if __name__ == "__main__":
    main(test, "console", deadline=300, add_options=add_options)
