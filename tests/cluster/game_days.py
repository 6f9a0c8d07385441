#!/usr/bin/python3
"""Plays each fault of dbctl faults gameday: its alert is raised within two minutes, one click in the console shows the
cause, and the repair is noticed. Also checks that a webhook receives alerts after an outage of its own."""

import concurrent.futures
import http.server
import json
import re
import subprocess
import threading

from harness import servers
from harness.browser import Browser, add_screenshots_option
from harness.run import check, check_time, main

# The alert, what its page shows, and the command that repairs it.
FAULTS = {
    "dead-node": ("node_dead", "unreachable", "start {}"),
    "partition": ("network_partition", "Check firewalls", "reconnect {}"),
    "slow-disk": ("slow_disk", "Time of a synced write", "repair-disk {}"),
    "filling-disk": ("disk_filling", "Free disk space", "free-disk {}"),
    "clock-offset": ("clock_offset", "Offset of the other clocks", "set-clock {}"),
    "slow-statement": ("statement_slowdown", "orders_customer_idx", ""),
    "hot-key": ("hot_key", "visits/7", "spread visits"),
    "blocking-transaction": ("blocking_transaction", "blocks others", ""),
}


def diagnose(browser, fault, origin):
    """Returns the command to type, if the repair needs one."""
    alert, evidence, command = FAULTS[fault]
    browser.log_in(origin)
    browser.open("", "Show the cause")
    browser.inspect(f"{fault}-overview")
    browser.press("Show the cause", f"//div[@data-alert='{alert}']")
    browser.expect(evidence)
    browser.inspect(f"{fault}-cause")
    if fault == "blocking-transaction":
        browser.press("Terminate", "//tr[contains(., 'blocks others')]", confirm=True)
        browser.expect("No statement is waiting")
    elif fault == "slow-statement":
        browser.open("advice", "missing index")
        browser.press("Apply", confirm=True)
        browser.expect("Undo")
    elif fault == "hot-key":
        browser.open("advice", "The key visits/7")
    return command.format(*re.findall(r"nodes/(\d+)", browser.driver.current_url))


def play(run, browser, turn, fault):
    def await_event(name):
        event = json.loads(game.stdout.readline() or "{}")
        check(event.get("event") == name, f"{fault}: expected {name}, but got {event}")
        return event

    with turn:
        game = subprocess.Popen([run.bin / "dbctl", "faults", "gameday", "--fault", fault, "--format", "json",
                                 "--output", run.folder / fault], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                text=True, bufsize=1)
        ready = await_event("ready")
    await_event("fault")
    seconds = await_event("alert")["seconds"]
    doctor = subprocess.run([run.bin / "dbctl", "doctor", "--host", ready["host"]], capture_output=True, text=True)
    run.say(f"{fault}: after {seconds} s\n{doctor.stdout}")
    check_time(seconds <= 120, f"{fault}: the alert is late")
    check(doctor.returncode == 1 and f"runbook/{FAULTS[fault][0]}" in doctor.stdout, f"{fault}: {doctor}")
    game.stdin.write("start 99\n")
    await_event("rejected")
    with turn:
        game.stdin.write(diagnose(browser, fault, ready["console"]) + "\n")
    await_event("accepted")
    run.say(await_event("repaired")["text"])
    check(game.wait() == 0, f"{fault}: exit status {game.returncode}")


def webhook(run):
    received = []

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if body["alert"] == "node_dead":
                received.append(body["status"])
            self.send_response(503 if len(received) == 1 else 204)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cluster = servers.make(run)
    cluster.up()
    cluster.kill(1)
    cluster.start(1, f"--alert-webhook=http://127.0.0.1:{server.server_port}/token")
    cluster.wait_whole(60)
    cluster.kill(3)
    run.wait_until(lambda: received == ["firing", "firing"], 120, "the repeated notification")
    cluster.start(3)
    run.wait_until(lambda: received[2:] == ["resolved"], 120, "the resolution")
    check("/token" not in cluster.log(1), "the log shows the webhook's URL")
    cluster.down()


def test(run):
    turn, pool = threading.Lock(), concurrent.futures.ThreadPoolExecutor(len(FAULTS))
    with Browser(run) as browser:
        games = [pool.submit(play, run, browser, turn, fault) for fault in run.options.faults.split(",")]
        webhook(run)
        errors = [repr(game.exception()) for game in games if game.exception()]
        check(not errors, "\n".join(errors))


def add_options(parser):
    add_screenshots_option(parser)
    parser.add_argument("--faults", default=",".join(FAULTS))


if __name__ == "__main__":
    main(test, "game_days", deadline=900, add_options=add_options)
