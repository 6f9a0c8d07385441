#!/usr/bin/python3
"""Random commands and scripts get the replies of a real Redis 7, through each of three nodes."""

import itertools
import random
import time

from harness import run as run_module
from harness import same_as_redis, servers
from harness.run import check
from harness.script_requests import VOCABULARIES, script_of_commands, script_of_libraries

ROUNDS, AT_ONCE = 8, 20
CASES = [*itertools.product(VOCABULARIES, (same_as_redis.request, script_of_commands)),
         *[("strings", script_of_libraries)] * 3]


def test(run):
    cluster = servers.Cluster(run)
    cluster.up()
    oracle = same_as_redis.start_redis(run)
    end, count = time.monotonic() + run.options.seconds, 0
    for seed in itertools.count(run.seed):
        rng = random.Random(seed)
        for (name, generate), protocol in itertools.product(CASES, (2, 3)):
            port = cluster.nodes[rng.randint(1, 3)].port + 300
            found = same_as_redis.differences(port, oracle, rng, protocol, ROUNDS, VOCABULARIES[name], AT_ONCE,
                                              generate)
            check(not found, f"seed {seed}, {name}, RESP{protocol}: {found}")
            count += ROUNDS * AT_ONCE
        if time.monotonic() >= end:
            break
    run.say(f"{count} requests of seeds {run.seed} to {seed} got the same replies")
    cluster.down()


def add_options(parser):
    parser.add_argument("--seconds", type=float, default=0, help="continue with the next seeds for so long")


run_module.main(test, "resp_random", deadline=300, add_options=add_options)
