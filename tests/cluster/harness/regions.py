"""A shop on nine nodes in three distant regions."""

# mypy: allow-untyped-calls

from typing import Any

from .relay import Relay
from .zones import ZonedCluster

REGIONS = ("eu", "us", "ap")
ZONES = ("a", "b", "c")
KEYS_OF_REGION = 300
PARTITIONED = {
    "customers": "id int, email text NOT NULL, orders int NOT NULL, PRIMARY KEY (region, id), UNIQUE (region, email)",
    "orders": "id int, customer int NOT NULL, code text NOT NULL, PRIMARY KEY (region, id), UNIQUE (region, code), "
              "FOREIGN KEY (region, customer) REFERENCES customers",
    "items": "order_id int, product int REFERENCES products, PRIMARY KEY (region, order_id, product), "
             "FOREIGN KEY (region, order_id) REFERENCES orders"}
ORDER = ("SELECT id FROM customers WHERE region = '{region}' AND email = '{key}@example.com'",
         "INSERT INTO orders VALUES ('{region}', {order}, {key}, 'c{order}')",
         "INSERT INTO items SELECT '{region}', {order}, {key} + g FROM generate_series(0, 2) g",
         "UPDATE customers SET orders = orders + 1 WHERE region = '{region}' AND id = {key}")


def create_shop(session: Any, is_placed: bool) -> None:
    """Without `is_placed`, PostgreSQL accepts it too."""
    def placed(option: str) -> str:
        return f" WITH ({option})" if is_placed else ""

    session.query("CREATE TABLE products (id int PRIMARY KEY, name text UNIQUE, price int)" + placed("global = on"))
    session.query("INSERT INTO products SELECT g, 'p' || g, g FROM generate_series(0, 999) g")
    for table, columns in PARTITIONED.items():
        session.query(f"CREATE TABLE {table} (region text, {columns}) PARTITION BY LIST (region);" + "".join(
            f"CREATE TABLE {table}_{region} PARTITION OF {table} FOR VALUES IN ('{region}')"
            f"{placed(f'lease_region = {region}')};" for region in REGIONS))
    session.query(f"INSERT INTO customers SELECT (ARRAY{list(REGIONS)})[g / {KEYS_OF_REGION} + 1], g, "
                  f"g || '@example.com', 0 FROM generate_series(0, {len(REGIONS) * KEYS_OF_REGION - 1}) g")


def distant_requests(session: Any, statement: str) -> int:
    plan = session.rows("EXPLAIN ANALYZE " + statement)
    return next(int(line.split(":")[1]) for line, in plan if line.startswith("Requests to Other Regions"))


class RegionalCluster(ZonedCluster):
    """Nodes 1, 4 and 7 are in the first region, nodes 2, 5 and 8 in the second, and so on."""

    def __init__(self, run: Any, delay_ms: int) -> None:
        super().__init__(run, "regions")
        numbers = range(1, len(REGIONS) * len(ZONES) + 1)
        self.relay = Relay(run, [self.base + 100 + number for number in numbers], 1000 * delay_ms)
        for number, port in zip(numbers, self.relay.ports):
            zone = ZONES[(number - 1) // len(REGIONS)]
            self.add(f"--locality=region={self.region_of(number)},zone={zone}", f"--advertise-addr=127.0.0.1:{port}")

    @staticmethod
    def region_of(number: int) -> str:
        return REGIONS[(number - 1) % len(REGIONS)]

    def start(self, number: int, *options: str) -> None:
        super().start(number, *options)
        self.relay.command(f"place {self.nodes[number].process.pid} {self.base + 100 + number} "
                           f"{self.region_of(number)}")

    def survive(self, loss: str) -> list[Any]:
        """Returns a session in each region, once the tables are in place and the products can be read there."""
        with self.session(1) as session:
            session.query(f"ALTER DATABASE postgres SET orrery.survive = '{loss}'")
            self.await_placement(session)
        sessions = [self.session(number + 1) for number in range(len(REGIONS))]
        for session in sessions:
            self.run.wait_until(lambda: distant_requests(session, "SELECT price FROM products WHERE id = 1") == 0, 60,
                                "a read of the products stays in its region")
        return sessions
