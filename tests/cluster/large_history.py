#!/usr/bin/python3
"""`dbctl faults check` finds the one write skew among a million transactions, within a minute and 2 GiB."""

import collections
import json
import resource
import time

from harness import run as run_module, suite
from harness.run import check, check_time

TRANSACTIONS = 1_000_000


def transactions(random):
    """A serial execution in the shape of the append workload, and then the write skew."""
    lists = collections.defaultdict(list)
    for number in range(TRANSACTIONS):
        steps = []
        for element in range(5 * number, 5 * number + random.randint(1, 5)):
            key = number // 12 + random.randrange(5)
            if random.random() < 0.45:
                lists[key].append(element)
                steps.append(["append", key, element])
            else:
                steps.append(["r", key, lists[key][:]])
        yield 2 * number, steps
    yield 2 * TRANSACTIONS, [["r", -1, []], ["append", -2, 1]]
    yield 2 * TRANSACTIONS, [["r", -2, []], ["append", -1, 1]]


def test(run):
    with open(run.folder / "history.jsonl", "w", encoding="ascii") as file:
        file.write('{"type":"workload","name":"append","isolation":"serializable","expected":"serializable"}\n')
        for at, steps in transactions(run.random):
            rest = f'"workload":0,"process":{at % 60},"f":"txn","value":{json.dumps(steps)}}}\n'
            file.write(f'{{"type":"invoke","time":{at},{rest}{{"type":"ok","invoked":{at},"time":{at + 1},{rest}')
    begin = time.monotonic()
    report = suite.dbctl(run, suite.FAILED, "faults", "check", "history.jsonl", "--report=report.html")
    seconds, mib = time.monotonic() - begin, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024
    run.say(f"checked in {seconds:.1f} s and {mib} MiB")
    found = [(anomaly["kind"], sorted(anomaly["transactions"])) for anomaly in report["workloads"][0]["anomalies"]]
    check(found == [("G2", [TRANSACTIONS, TRANSACTIONS + 1])], f"found {found}")
    check(mib < 2048, "too much memory")
    check_time(seconds < 60, "more than a minute")


run_module.main(test, "large_history", deadline=180)
