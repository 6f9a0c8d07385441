#!/usr/bin/python3
"""The shop of docs/guide/redis.md, as written there: its page is right at once after each sale. And what a page takes
when its rows come by SQL, by the port for Redis clients, and from a Redis with copies of them.

`--seconds 10` measures for longer: the guide's figures are from that.
"""

import itertools
import json
import re
import statistics
import subprocess
import time

import psycopg2
import redis

from harness import run as run_module
from harness import servers
from harness.run import ROOT, check

PRODUCTS = 10_000


def blocks(language):
    text = (ROOT / "docs" / "guide" / "redis.md").read_text(encoding="utf-8")
    section = text[text.index("## A shop's product page"):]
    return re.findall(rf"```{language}\n(.*?)```", section[:section.index("\n## ")], re.S)


def page_of(port, prefix="public.products:"):
    """The guide's function, for the server at that port."""
    program = blocks("python")[0].replace("16732", str(port)).replace("public.products:", prefix)
    names = {}
    exec(program, names)  # pylint: disable=exec-used
    return names["product_page"]


def page_by_sql(url):
    connection = psycopg2.connect(url)
    connection.autocommit = True
    cursor = connection.cursor()

    def page(number):
        cursor.execute("SELECT row_to_json(p) FROM products AS p WHERE id = %s", [number])
        product = cursor.fetchone()[0]
        cursor.execute("SELECT id, name FROM products WHERE id = ANY (%s)", [product["see_also"]])
        names = dict(cursor.fetchall())
        return {**product, "see_also": [names[other] for other in product["see_also"]]}
    return page


def start_redis(run, url):
    """With a copy of each row, as an application would make them."""
    port = run.free_port_block()
    with open(run.folder / "redis.log", "wb") as log:
        # Its command line stays as it is: by the folder in it the run knows whom to end.
        subprocess.Popen(["redis-server", "--set-proc-title", "no", "--port", str(port), "--bind", "127.0.0.1",
                          "--save", "", "--dir", str(run.folder)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    copies = redis.Redis(port=port)

    def answers():
        try:
            return copies.ping()
        except redis.ConnectionError:
            return False
    run.wait_until(answers, 10, "redis-server answers")
    with psycopg2.connect(url) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT id, row_to_json(p)::text FROM products AS p")
        copies.mset({f"product:{number}": text for number, text in cursor})
    return port


def measure(run, pages):
    """Microseconds a page, median of each; the three take turns, so that all have the same machine."""
    times = {name: [] for name in pages}
    end = time.monotonic() + run.options.seconds
    for number in itertools.cycle(range(1, PRODUCTS + 1, 37)):
        if time.monotonic() > end:
            break
        for name, page in pages.items():
            begun = time.perf_counter()
            page(number)
            times[name].append(1e6 * (time.perf_counter() - begun))
    for name, of_page in times.items():
        quantiles = statistics.quantiles(of_page, n=100)
        run.say(f"{name}: a page takes {quantiles[49]:.0f} µs, one of ten {quantiles[9]:.0f} µs or less, "
                f"one of a hundred {quantiles[98]:.0f} µs or more")


def test(run):
    cluster = servers.Cluster(run)
    run.say(f"cluster ready after {cluster.up():.1f} s")
    setup, sale = blocks("sql")
    with cluster.session(1) as session:
        for statement in filter(str.strip, setup.split(";\n")):
            session.query(statement)
        pages = {number: page_of(node.port + 300) for number, node in cluster.nodes.items()}
        expected = page_by_sql(cluster.nodes[1].url)(42)
        check(expected["see_also"] == ["Product 43", "Product 295", "Product 547"], f"the page by SQL: {expected}")
        for sold in range(1, 31):
            session.query(sale)
            for number, page in pages.items():
                check(page(42) == {**expected, "pieces": 100 - sold}, f"node {number} after {sold} sales: {page(42)}")
        check(pages[1](PRODUCTS + 1) is None, "a page of nothing")
    run.say("the page is right after each sale, through each node")
    url = cluster.nodes[1].url
    copies = page_of(start_redis(run, url), "product:")
    measure(run, {"SQL": page_by_sql(url), "the port for Redis clients": pages[1], "a Redis with copies": copies})
    check(json.dumps(copies(42)) == json.dumps(pages[2](42)), "all show the same page")
    cluster.down()


def add_options(parser):
    parser.add_argument("--seconds", type=float, default=1, help="of measuring (default 1)")


run_module.main(test, "resp_shop", deadline=120, add_options=add_options)
