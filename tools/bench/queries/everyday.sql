-- Everyday statements of applications and ORMs.
CREATE TABLE customers (id int PRIMARY KEY, email text NOT NULL UNIQUE, name text NOT NULL, town int NOT NULL,
  invited_by int);
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL, ship_to int NOT NULL, placed timestamptz NOT NULL,
  state text NOT NULL, cents int NOT NULL, note text);
CREATE TABLE lines (order_id int, no int, product int NOT NULL, amount int NOT NULL, PRIMARY KEY (order_id, no));
CREATE TABLE inbox (id int PRIMARY KEY, body text);
INSERT INTO customers SELECT g, 'user' || g || '@example.org', md5(g::text), g % 200, nullif(g / 3, 0) FROM
  generate_series(1, 10000) g;
INSERT INTO orders SELECT g, g * 7 % 10000 + 1, g * 13 % 9973 + 1, timestamptz '2025-01-01 00:00+00' + g / 2 *
  interval '10 min',
  CASE WHEN g % 500 = 0 THEN 'open' ELSE 'done' END, g * 37 % 9000, md5(g::text) FROM generate_series(1, 80000) g;
INSERT INTO lines SELECT g / 2 + 1, g % 2 + 1, g * 11 % 2000, g % 5 + 1 FROM generate_series(0, 79999) g;
INSERT INTO inbox SELECT g, 'message ' || g FROM generate_series(1, 40000) g;
DELETE FROM inbox WHERE id BETWEEN 11 AND 39990;
CREATE INDEX ON customers (name);
CREATE INDEX ON customers (invited_by);
CREATE INDEX ON orders (customer);
CREATE INDEX ON orders (ship_to);
CREATE INDEX ON orders (placed);
CREATE INDEX ON orders (note);
CREATE INDEX ON orders (state, placed);
CREATE INDEX ON lines (product);
ALTER TABLE orders ADD FOREIGN KEY (customer) REFERENCES customers ON DELETE CASCADE;
ALTER TABLE lines ADD FOREIGN KEY (order_id) REFERENCES orders ON DELETE CASCADE;
VACUUM ANALYZE customers, orders, lines, inbox;

-- query: 1 OR in a join
SELECT count(*) FROM customers c JOIN orders o ON o.customer = c.id OR o.ship_to = c.id WHERE c.town = 7;

-- query: 2 OR in a join
SELECT c.id, count(o.id) FROM customers c LEFT JOIN orders o ON c.id IN (o.customer, o.ship_to) WHERE c.id <= 20 GROUP
  BY c.id ORDER BY c.id;

-- query: 3 OR with a subquery
SELECT count(*) FROM orders WHERE id = 5 OR customer = (SELECT id FROM customers WHERE email = 'user77@example.org');

-- query: 4 ORDER BY an indexed column, then another
SELECT id FROM orders ORDER BY placed DESC, cents LIMIT 20;

-- query: 5 ORDER BY an indexed column, then another
SELECT id FROM orders ORDER BY customer, placed DESC LIMIT 20;

-- query: 6 ORDER BY and LIMIT over a join
SELECT o.id, c.name FROM customers c JOIN orders o ON c.id = o.customer ORDER BY o.placed DESC, o.id DESC LIMIT 20;

-- query: 7 ORDER BY and LIMIT over a left join
SELECT o.id, l.no FROM orders o LEFT JOIN lines l ON l.order_id = o.id ORDER BY o.id, l.no LIMIT 20;

-- query: 8 ORDER BY and LIMIT over UNION ALL
SELECT id FROM (SELECT id FROM orders UNION ALL SELECT id FROM customers) u ORDER BY id DESC LIMIT 10;

-- query: 9 min and max over a subquery
SELECT max(placed) FROM (SELECT placed, state FROM orders) o WHERE state = 'done';

-- query: 10 min and max over UNION ALL
SELECT max(id) FROM (SELECT id FROM orders UNION ALL SELECT id FROM customers) u;

-- query: 11 DISTINCT with LIMIT
SELECT DISTINCT product FROM lines ORDER BY product LIMIT 10;

-- query: 12 GROUP BY with LIMIT
SELECT customer, sum(cents) FROM orders GROUP BY customer ORDER BY customer LIMIT 20;

-- query: 13 row_number as a limit
SELECT id FROM (SELECT id, row_number() OVER (ORDER BY id DESC) AS n FROM orders) o WHERE n <= 20 ORDER BY id;

-- query: 14 condition above GROUP BY, through a join
SELECT c.name, s.total FROM customers c LEFT JOIN (SELECT customer, sum(cents) AS total FROM orders GROUP BY customer)
  s ON s.customer = c.id WHERE c.id = 77;

-- query: 15 join by a range
SELECT count(*) FROM orders a JOIN orders b ON b.id BETWEEN a.id - 2 AND a.id + 2 WHERE a.customer = 77;

-- query: 16 EXISTS from the small side
SELECT count(*) FROM orders o WHERE EXISTS (SELECT FROM lines l WHERE l.order_id = o.id AND l.product = 77);

-- query: 17 IN with two columns
SELECT sum(amount) FROM lines WHERE (order_id, no) IN (SELECT id, 1 FROM orders WHERE customer = 77);

-- query: 18 IN within IN
SELECT count(*) FROM lines WHERE order_id IN (SELECT id FROM orders WHERE customer IN (SELECT id FROM customers WHERE
  invited_by = 5));

-- query: 19 NOT IN over a semi join
SELECT count(*) FROM orders WHERE customer = 77 AND id NOT IN (SELECT l.order_id FROM lines l WHERE EXISTS (SELECT
  FROM orders p WHERE p.id = l.order_id AND p.ship_to = 5));

-- query: 20 NOT EXISTS over a join
SELECT count(*) FROM customers c WHERE c.id <= 20 AND NOT EXISTS (SELECT FROM orders o JOIN lines l ON l.order_id =
  o.id WHERE o.customer = c.id AND l.amount = 5);

-- query: 21 correlated subquery over a join
SELECT c.id, (SELECT sum(l.amount) FROM orders o JOIN lines l ON l.order_id = o.id WHERE o.customer = c.id) FROM
  customers c WHERE c.id <= 20 ORDER BY 1;

-- query: 22 LIKE 'prefix%' with OR
SELECT count(*) FROM orders WHERE note LIKE 'abc%' OR note LIKE '123%';

-- query: 23 prefix by starts_with
SELECT count(*) FROM orders WHERE starts_with(note, 'abc');

-- query: 24 a time against a date
SELECT count(*) FROM orders WHERE placed >= date '2025-03-01' AND placed < date '2025-03-02';

-- query: 26 UPDATE with OR in a join
UPDATE orders o SET cents = 0 FROM customers c WHERE (o.customer = c.id OR o.ship_to = c.id) AND c.invited_by = 50;

-- query: 27 DELETE in portions
DELETE FROM lines WHERE (order_id, no) IN (SELECT order_id, no FROM lines ORDER BY order_id, no LIMIT 100);

-- query: anchored regular expression
SELECT count(*) FROM orders WHERE note ~ '^abc';

-- query: negated comparison
SELECT count(*) FROM orders WHERE NOT (id < 79900);

-- query: join by ANY
SELECT count(*) FROM (VALUES (ARRAY[1, 5, 9]), (ARRAY[70, 80])) v (ids) JOIN orders o ON o.id = ANY (v.ids);

-- query: row values
SELECT sum(amount) FROM lines WHERE (order_id, no) IN (VALUES (500, 1), (600, 2), (700, 1));

-- query: running sum with LIMIT
SELECT id, sum(cents) OVER (ORDER BY id) FROM orders ORDER BY id LIMIT 20;

-- query: unused left join
SELECT c.id FROM customers c LEFT JOIN (SELECT customer, sum(cents) FROM orders GROUP BY customer) s ON s.customer =
  c.id WHERE c.id <= 20;

-- query: keyset paging
SELECT id FROM orders WHERE (placed, id) > ('2025-06-01', 7) ORDER BY placed, id LIMIT 20;

-- query: DISTINCT ON
SELECT DISTINCT ON (customer) customer, id FROM orders WHERE customer <= 50 ORDER BY customer, placed DESC;

-- query: min and max
SELECT min(placed), max(placed), max(id) FROM orders;

-- query: NOT IN
SELECT count(*) FROM customers WHERE id NOT IN (SELECT ship_to FROM orders);

-- query: few distinct values
SELECT DISTINCT state FROM orders;

-- query: correlated count
SELECT sum(n) FROM (SELECT (SELECT count(*) FROM orders o WHERE o.customer = c.id) AS n FROM customers c) s;

-- query: correlated, no index
SELECT count(*) FROM customers c WHERE c.id <= 100 AND c.id * 100 > (SELECT avg(d.id) FROM customers d WHERE d.town =
  c.town);

-- query: newest for each
SELECT c.id, o.id FROM customers c, LATERAL (SELECT id FROM orders WHERE customer = c.id ORDER BY placed DESC LIMIT 2)
  o WHERE c.invited_by = 9;

-- query: page with counts
SELECT c.id, count(o.id) FROM customers c LEFT JOIN orders o ON o.customer = c.id GROUP BY c.id ORDER BY c.id LIMIT 20
  OFFSET 40;

-- query: three tables, rare state
SELECT c.name, l.product FROM lines l JOIN orders o ON o.id = l.order_id JOIN customers c ON c.id = o.customer WHERE
  o.state = 'open';

-- query: common state, by key
SELECT id FROM orders WHERE state = 'done' ORDER BY id DESC LIMIT 20;
