"""What operators are told of a fault: a line in a node's log, and a metric beside it."""

import itertools
import re
import time

from .run import PATIENCE, check

TOLD_SECONDS = 10


def event(name):
    """The metric that counts an event of the log."""
    return f'orrery_events_total{{event="{name}"'


def condition(name):
    return f'orrery_node_condition{{condition="{name}"'


class Sign:
    """`line`, a regular expression, is in the log of one of `nodes`, and one of the metrics whose names and labels
    begin with `metrics` has grown there, or is 1 if it is no total."""

    def __init__(self, nodes, line, *metrics):
        self.nodes, self.line, self.metrics = list(nodes), line, metrics

    def __str__(self):
        return f"/{self.line}/ and {' or '.join(self.metrics)} at one of nodes {self.nodes}"


def health(nodes, name):
    return Sign(nodes, f"condition={name} ", condition(name))


def _value(text, metric):
    return max((float(found) for found in re.findall(rf"^{re.escape(metric)}.* (\S+)$", text, re.M)), default=0.0)


class Before:
    """What all nodes had told before a fault."""

    def __init__(self, cluster, told_seconds=TOLD_SECONDS):
        self.cluster, self.told_seconds = cluster, told_seconds * PATIENCE
        self.at = time.monotonic()
        self.logs = {n: len(cluster.log(n)) for n in cluster.nodes}
        self.metrics = {n: cluster.http(n, "/metrics", 2.0)[1] if cluster.alive(n) else "" for n in cluster.nodes}

    def restarted(self, *numbers):
        """What these nodes count begins anew."""
        for number in numbers:
            self.metrics[number] = ""

    def is_told(self, sign):
        for number, metric in itertools.product(sign.nodes, sign.metrics):
            old, new = (_value(text, metric) for text in (self.metrics[number], self._metrics(number)))
            stood_already = "_total" not in metric and old == new == 1
            log = self.cluster.log(number)
            if (new > old or stood_already) and re.search(sign.line, log[0 if stood_already else self.logs[number]:]):
                return True
        return False

    def _metrics(self, number):
        return self.cluster.http(number, "/metrics", 2.0)[1]

    def wait_told(self, sign, since):
        """Returns after how many seconds since the fault."""
        while not self.is_told(sign):
            check(time.monotonic() - since < self.told_seconds, f"not told within {self.told_seconds} s: {sign}")
            time.sleep(0.1)
        return time.monotonic() - since
