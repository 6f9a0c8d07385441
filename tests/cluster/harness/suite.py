"""Runs `dbctl faults` and `dbctl workload` for the tests."""

import json
import subprocess

from .run import check

PASSED, FAILED, INCONCLUSIVE = 0, 1, 3


def dbctl(run, status, *words):
    """Checks the exit status, and returns the JSON output or, if there is none, the error message."""
    done = subprocess.run([run.bin / "dbctl", *map(str, words), "--format=json"], cwd=run.folder, capture_output=True,
                          text=True)
    check(done.returncode == status, f"dbctl {words}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
    return json.loads(done.stdout) if done.stdout else done.stderr


def anomalies(report):
    return {anomaly["kind"] for workload in report["workloads"] for anomaly in workload["anomalies"]}
