#!/usr/bin/python3
"""`dbctl faults run` passes on a cluster of its own, and its history yields the same verdict again."""

import itertools
import json
import re

from harness import run as run_module, suite
from harness.run import check, check_seconds

OUTAGE_SECONDS_MAX = 6  # G16, G17
ZONE_OUTAGE_SECONDS_MAX = 5


def longest_outage(lines, fault):
    writes = [line["time"] for line in lines if line["type"] == "ok" and fault["start"] < line["time"] < fault["end"]
              and any(step[0] in ("add", "append") for step in line["value"])]
    return max(b - a for a, b in itertools.pairwise([fault["start"], *writes, fault["end"]])) / 1e9


def test(run):
    faults = ["--faults", run.options.faults] if run.options.faults else []
    workloads = ["--workloads", run.options.workloads] if run.options.workloads else []
    report = suite.dbctl(run, suite.PASSED, "faults", "run", "--seed", run.seed, "--nodes", run.options.nodes, *faults,
                         *workloads)
    verified = {fault["name"] for fault in report["faults"] if fault["verified"]}
    check(not faults or verified == set(run.options.faults.split(",")), f"only {verified} took effect")
    for workload in report["workloads"]:
        check(workload["verdict"] == "passed", f"not passed: {workload}")
    results = run.folder / "faults-1"
    again = suite.dbctl(run, suite.PASSED, "faults", "check", results / "history.jsonl", "--report", "again.html")
    check(again == report, "the history is judged differently")
    check((run.folder / "again.html").read_bytes() == (results / "report.html").read_bytes(), "the reports differ")
    check(not list(results.glob("*/store")), "stores were left behind")
    lines = [json.loads(line) for line in (results / "history.jsonl").read_text(encoding="utf-8").splitlines()]
    for fault in lines:
        if fault["type"] == "fault" and fault["name"] in ("kill", "pause", "isolate"):
            check_seconds(longest_outage(lines, fault), OUTAGE_SECONDS_MAX, f"a long outage during {fault}")
        if fault["type"] == "fault" and fault["name"].endswith("-zone") and workloads:
            zone = int(re.search(r"\d+", fault["target"])[0]) % 3
            outage = max(longest_outage([line for line in lines if line.get("node") == node], fault)
                         for node in range(1, run.options.nodes + 1) if node % 3 != zone)
            run.say(f"{fault['name']} for {(fault['end'] - fault['start']) / 1e9:.1f} s: a pause of {outage:.1f} s")
            check_seconds(outage, ZONE_OUTAGE_SECONDS_MAX, f"a long outage during {fault}")


def add_options(parser):
    parser.add_argument("--faults", default="", help="separated by commas (default: all)")
    parser.add_argument("--workloads", default="", help="separated by commas (default: all)")
    parser.add_argument("--nodes", type=int, default=5)


run_module.main(test, "fault_suite", deadline=400, add_options=add_options)
