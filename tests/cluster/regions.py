#!/usr/bin/python3
"""A shop in three regions: local work stays local, global tables are never stale, and a region may be cut off."""

import functools
import itertools
import os
import re
from concurrent.futures import ThreadPoolExecutor

from harness import run as run_module
from harness import suite
from harness.regions import KEYS_OF_REGION, ORDER, REGIONS, RegionalCluster, create_shop, distant_requests
from harness.run import check
from harness.wire import NotConnected, ServerError
from harness.zones import expect, outcome

LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
ORDERS = itertools.count()
PRODUCTS_LEASEHOLDER = ("SELECT leaseholder FROM orrery.ranges WHERE 'products'::regclass = ANY (relations) "
                        "AND leaseholder IS NOT NULL")
ROLE_CACHE_SECONDS = 6  # kAccessHoldDuration


def order_of(region):
    values = {"region": region, "key": REGIONS.index(region) * KEYS_OF_REGION + 1, "order": next(ORDERS)}
    return [statement.format(**values) for statement in ORDER]


def place_order(session, region, level):
    for statement in f"BEGIN ISOLATION LEVEL {level}", *order_of(region), "COMMIT":
        session.query(statement)


def distant_requests_of_order(session, region, level):
    """As one statement, so that the count includes the snapshot and the commit."""
    _, order, items, customer = order_of(region)
    session.query(f"SET default_transaction_isolation = '{level}'")
    count = distant_requests(session, f"WITH o AS ({order}), i AS ({items}) {customer}")
    session.query("RESET default_transaction_isolation")
    return count


def stays_local(run, cluster):
    """The first statements of a node fetch descriptors and locations, and a lease can lapse on a busy machine."""
    for number in cluster.nodes:
        region = cluster.region_of(number)
        email = f"{REGIONS.index(region) * KEYS_OF_REGION}@example.com"
        with cluster.session(number) as session:
            expect(session, "SHOW orrery.gateway_region", region)
            for level in LEVELS:
                run.wait_until(lambda: distant_requests_of_order(session, region, level) == 0, 30,
                               f"an order at {level} through node {number} stays in {region}")
            for query in ("SELECT sum(price) FROM products", "SELECT id FROM products WHERE name = 'p7'",
                          f"SELECT id FROM customers WHERE email = '{email}' LIMIT 1",
                          f"SELECT * FROM orders WHERE region = '{region}' FOR UPDATE"):
                run.wait_until(lambda: distant_requests(session, query) == 0, 30, f"{query} stays in {region}")
            check(distant_requests(session, "SELECT count(*) FROM customers") > 0, "distant requests are not counted")


def distant_requests_during(work, *sessions):
    def total():
        return sum(int(session.value("SHOW orrery.distant_requests")) for session in sessions)

    before = total()
    work(*sessions)
    return total() - before


def read_cursors(region, session):
    for hold in "WITHOUT", "WITH":
        session.query(f"BEGIN; DECLARE c CURSOR {hold} HOLD FOR SELECT * FROM customers JOIN products USING (id) "
                      f"WHERE region = '{region}'; FETCH 5 FROM c")
        check(len(session.rows("FETCH ALL FROM c")) == KEYS_OF_REGION - 5, "a cursor has lost rows")
        session.query("COMMIT; CLOSE ALL")


def copy_out(region, session):
    for source in f"customers_{region}", "products", f"(SELECT * FROM customers WHERE region = '{region}')":
        check(len(session.rows(f"COPY {source} TO STDOUT")) >= KEYS_OF_REGION, f"COPY {source} has lost rows")


def copy_in(region, session):
    key, order = REGIONS.index(region) * KEYS_OF_REGION + 1, next(ORDERS)
    session.copy_in("COPY orders FROM STDIN", [f"{region}\t{order}\t{key}\tc{order}\n".encode()])
    session.copy_in(f"COPY items_{region} FROM STDIN", [f"{region}\t{order}\t{key + i}\n".encode() for i in range(3)])
    session.query(f"UPDATE customers SET orders = orders + 1 WHERE region = '{region}' AND id = {key}")


def deadlock(region, *sessions):
    first = REGIONS.index(region) * KEYS_OF_REGION + 10
    updates = [f"UPDATE customers SET orders = orders WHERE region = '{region}' AND id = {first + i}" for i in (0, 1)]
    for session, update in zip(sessions, updates):
        session.query(f"BEGIN; {update}")

    def finish(session, update):
        result = outcome(session, update)
        session.query("ROLLBACK")
        return result

    with ThreadPoolExecutor(2) as pool:
        results = set(pool.map(finish, sessions, reversed(updates)))
    check(results == {None, "40P01"}, f"a deadlock in {region} ends with {results}")


def other_work_stays_local(run, cluster):
    for number, region in enumerate(REGIONS, 1):
        with cluster.session(number) as one, cluster.session(number + len(REGIONS)) as other:
            for work, *sessions in (read_cursors, one), (copy_out, one), (copy_in, one), (deadlock, one, other):
                run.wait_until(lambda: distant_requests_during(functools.partial(work, region), *sessions) == 0, 30,
                               f"{work.__name__} stays in {region}")
            check(distant_requests_during(functools.partial(copy_out, REGIONS[number % 3]), one) > 0,
                  "the distant requests of a session are not counted")


def sequence_stays_local(run, cluster):
    """The counter is in us, and node 1 in eu draws beyond its first block."""
    def draw(session):
        expect(session, "SELECT max(nextval('tickets_id_seq')) FROM generate_series(1, 50)", "110")

    def is_local():
        drawer.query("ALTER SEQUENCE tickets_id_seq RESTART")
        cluster.await_placement(observer)
        expect(drawer, "SELECT max(nextval('tickets_id_seq')) FROM generate_series(1, 60)", "60")
        run.wait_until(lambda: int(observer.value("SELECT last_value FROM tickets_id_seq")) > 100, 30,
                       "the next block is reserved ahead")
        return distant_requests_during(draw, drawer) == 0

    with cluster.session(1) as drawer, cluster.session(2) as observer:
        drawer.query("CREATE TABLE tickets (id bigint GENERATED ALWAYS AS IDENTITY (CACHE 100)) "
                     "WITH (lease_region = 'us')")
        run.wait_until(is_local, 30, "a cached sequence stays in its region")


def logins_stay_local(run, cluster):
    """Each attempt finds the last node idle for longer than an unused cache of roles lasts."""
    number = max(cluster.nodes)

    def is_local():
        before = cluster.metric(number, "orrery_login_requests_total")
        cluster.session(number).close()
        return cluster.metric(number, "orrery_login_requests_total") == before

    run.wait_until(is_local, 30, "a login on an idle node reads no catalog", 2 * ROLE_CACHE_SECONDS)
    with cluster.session(1) as session:
        session.query("CREATE ROLE clerk LOGIN")
        cluster.session(number, user="clerk").close()
        session.query("ALTER ROLE clerk NOLOGIN")
    try:
        cluster.session(number, user="clerk").close()
    except NotConnected as error:
        check("not permitted to log in" in str(error), f"a revoked login fails with {error}")
    else:
        check(False, "a distant node accepts a revoked login")


def never_stale(sessions):
    for price, writer in enumerate(sessions * 2):
        writer.query(f"BEGIN ISOLATION LEVEL {LEVELS[price // 2]}; SELECT FROM products WHERE id = 5;"
                     f"UPDATE products SET price = {price} WHERE id = 5; COMMIT")
        for reader, level in zip(sessions, LEVELS[price % 3:] + LEVELS):
            reader.query(f"BEGIN ISOLATION LEVEL {level}")
            expect(reader, "SELECT price FROM products WHERE id = 5", str(price))
            reader.query("COMMIT")


def waiter_comes_first(run, holder, waiter, watcher):
    """The holder asks for the row again at once, while the waiter's lock is still being announced to other regions."""
    lock = "BEGIN; SELECT FROM products WHERE id = 6 FOR UPDATE;"
    holder.query(f"{lock} UPDATE products SET price = 1 WHERE id = 6")
    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(waiter.query, f"{lock} UPDATE products SET price = 2 WHERE id = 6; COMMIT")
        run.wait_until(lambda: watcher.rows("SELECT FROM pg_locks WHERE NOT granted"), 30, "the second lock waits")
        holder.query("COMMIT; BEGIN")
        price = holder.value("SELECT price FROM products WHERE id = 6 FOR UPDATE")
        holder.query("COMMIT")
        waiting.result()
    check(price == "2", "a waiter has lost its turn to the former holder")


def rivals_finish(cluster):
    """Each statement reads the rows that the others write."""
    def write(number):
        with cluster.session(number) as session:
            session.query("SET default_transaction_isolation = serializable")
            for _ in range(2):
                session.query(f"UPDATE products SET price = price + 1 WHERE id = {10 + number} "
                              "AND (SELECT sum(price) FROM products WHERE id BETWEEN 10 AND 20) IS NOT NULL")

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(write, (1, 2, 3)))


def deleted_parent(run, buyer, seller):
    """A local check takes no lock unless its lease has lapsed, so the order gives way to the deletion."""
    _, order, _, _ = order_of("eu")
    item = f"INSERT INTO items VALUES ('eu', {next(ORDERS) - 1}, 999)"

    def overtakes(level):
        buyer.query(f"BEGIN ISOLATION LEVEL {level}; {order}; {item}")
        result = outcome(seller, "SET LOCAL lock_timeout = '1s'; DELETE FROM products WHERE id = 999 RETURNING id")
        check(result in ("999", "55P03"), f"the deletion ends with {result}")
        if result == "55P03":
            buyer.query("ROLLBACK")
        return result == "999"

    run.wait_until(lambda: overtakes("REPEATABLE READ"), 30, "a deletion does not wait for an order")
    expect(buyer, "COMMIT", "40001")
    seller.query("INSERT INTO products (id) VALUES (999)")
    run.wait_until(lambda: overtakes("READ COMMITTED"), 30, "a deletion does not wait for an order")
    expect(buyer, "COMMIT", "23503")
    expect(buyer, f"{order}; {item}", "23503")
    # The transaction's own deletion is not a loss.
    buyer.query(f"BEGIN; {order}; {item.replace('999', '998')}; DELETE FROM items WHERE product = 998;"
                "DELETE FROM products WHERE id = 998; COMMIT")


def waits_for_parent(run, cluster):
    """FOR UPDATE keeps new references out, and the statement that waits for it holds up no reader."""
    holder, buyer = cluster.session(1), cluster.session(2)
    holder.query("CREATE TABLE notes (id int PRIMARY KEY, product int REFERENCES products, shelf int) "
                 "WITH (lease_region = 'us'); CREATE TABLE shelves (id int PRIMARY KEY) WITH (lease_region = 'eu');"
                 "INSERT INTO shelves VALUES (1); ALTER TABLE notes ADD FOREIGN KEY (shelf) REFERENCES shelves")
    cluster.await_placement(holder)
    for table, row in ("products", "1, 1, NULL"), ("shelves", "2, NULL, 1"):
        holder.query(f"DELETE FROM notes; COMMIT; BEGIN; SELECT FROM {table} WHERE id = 1 FOR UPDATE")
        with ThreadPoolExecutor(1) as pool:
            insert = pool.submit(buyer.query, f"INSERT INTO notes VALUES ({row})")
            run.wait_until(lambda: holder.rows("SELECT FROM pg_locks WHERE NOT granted"), 30, f"{table} is awaited")
            expect(holder, "SELECT count(*) FROM notes", "0")
            holder.query("COMMIT")
            insert.result()


def live_regions(cluster, number):
    peers = re.findall(r'^orrery_node_clock_offset_seconds{peer="(\d+)"', cluster.http(number, "/metrics"), re.M)
    return {cluster.region_of(int(peer)) for peer in peers}


class Survivors:
    """The regions that remain connected. The cut itself must not cost them an order."""
    REPEATS_MAX = 3

    def __init__(self, run, cluster, sessions, lost):
        self.run, self.cluster = run, cluster
        self.sessions = {region: session for region, session in zip(REGIONS, sessions) if region != lost}
        self.explained_losses, self.repeats = self.lost_locks(), 0

    def lost_locks(self):
        return sum(self.cluster.metric(number, "orrery_kv_locks_lost_total") for number in self.cluster.nodes
                   if self.cluster.region_of(number) in self.sessions)

    def place_orders(self):
        for level, region in itertools.product(LEVELS * 3, self.sessions):
            while not self.is_placed(region, level):
                self.sessions[region].query("ROLLBACK")

    def is_placed(self, region, level):
        """A busy machine can stall a gateway while a survivor loses a lease, which may cost an order (T33)."""
        try:
            place_order(self.sessions[region], region, level)
        except ServerError as error:
            self.repeats += 1
            if error.sqlstate != "40001" or self.repeats > self.REPEATS_MAX:
                raise
            self.run.wait_until(lambda: self.lost_locks() > self.explained_losses, 30,
                                f"a survivor's lost lease explains {error}")
            self.explained_losses = self.lost_locks()
            return False
        return True


def cut_off(run, cluster, sessions):
    """The region that holds the lease of the products is the hardest one to lose. The cut outlasts its connections."""
    leaseholders = []
    run.wait_until(lambda: leaseholders.extend(sessions[0].rows(PRODUCTS_LEASEHOLDER)) or leaseholders, 30,
                   "the products have a leaseholder")
    lost = cluster.region_of(int(leaseholders[0][0]))
    survivors = Survivors(run, cluster, sessions, lost)
    region, session = next(iter(survivors.sessions.items()))
    cluster.relay.command(f"cut {lost}")
    survivors.place_orders()
    session.query("UPDATE products SET price = 77 WHERE id = 5")
    run.wait_until(lambda: live_regions(cluster, REGIONS.index(region) + 1) == set(survivors.sessions), 30,
                   f"only {lost} is silent")
    survivors.place_orders()
    cluster.relay.command("heal")
    expect(sessions[REGIONS.index(lost)], "SELECT price FROM products WHERE id = 5", "77")


def planted(run):
    for bug, anomaly in ("stale-global-reads", "not linearizable"), ("trusts-local-checks", "has its product"):
        os.environ["DBSERVER_TEST_PLANT"] = bug
        report = suite.dbctl(run, suite.FAILED, "faults", "run", "--nodes=3", "--workloads=global", "--faults=pause",
                             "--duration=20", "--seed", run.seed)
        check(anomaly in str(report), f"{bug} is not found: {report}")


def test(run):
    if run.options.planted:
        return planted(run)
    cluster = RegionalCluster(run, delay_ms=10)
    with cluster.session(1) as session:
        expect(session, "ALTER DATABASE postgres SET orrery.survive = 'planet'", "22023")
        expect(session, "CREATE TABLE t () WITH (global = perhaps)", "22023")
        create_shop(session, is_placed=True)
    sessions = cluster.survive("zone")
    logins_stay_local(run, cluster)
    stays_local(run, cluster)
    other_work_stays_local(run, cluster)
    sequence_stays_local(run, cluster)
    never_stale(sessions)
    waiter_comes_first(run, *sessions)
    rivals_finish(cluster)
    deleted_parent(run, sessions[0], sessions[1])
    waits_for_parent(run, cluster)
    for session, region in zip(sessions, REGIONS):
        place_order(session, region, LEVELS[0])
    cut_off(run, cluster, sessions)
    expect(sessions[0], "SELECT sum(orders) * 3 = (SELECT count(*) FROM items) FROM customers", "t")
    cluster.stop(*cluster.nodes)


run_module.main(test, "regions", deadline=400, add_options=lambda parser: parser.add_argument(
    "--planted", action="store_true", help="check that the fault suite finds the planted bugs"))
