-- A normalised schema with uniform data, modelled on TPC-H. Scale 1 has six million items.
CREATE TABLE regions (id int PRIMARY KEY, name text NOT NULL);
CREATE TABLE countries (id int PRIMARY KEY, name text NOT NULL, region int NOT NULL);
CREATE TABLE vendors (id int PRIMARY KEY, name text NOT NULL, country int NOT NULL, balance numeric(12,2) NOT NULL,
  remark text NOT NULL);
CREATE TABLE buyers (id int PRIMARY KEY, name text NOT NULL, country int NOT NULL, phone text NOT NULL,
  balance numeric(12,2) NOT NULL, trade text NOT NULL);
CREATE TABLE articles (id int PRIMARY KEY, name text NOT NULL, maker int NOT NULL, material text NOT NULL,
  size int NOT NULL, packing int NOT NULL);
CREATE TABLE offers (article int, vendor int, stock int NOT NULL, cost numeric(12,2) NOT NULL,
  PRIMARY KEY (article, vendor));
CREATE TABLE purchases (id int PRIMARY KEY, buyer int NOT NULL, state text NOT NULL, total numeric(12,2) NOT NULL,
  placed date NOT NULL, urgency int NOT NULL, remark text NOT NULL);
CREATE TABLE items (purchase int, no int, article int NOT NULL, vendor int NOT NULL, quantity numeric(12,2) NOT NULL,
  price numeric(12,2) NOT NULL, rebate numeric(4,2) NOT NULL, duty numeric(4,2) NOT NULL, outcome text NOT NULL,
  sent date NOT NULL, promised date NOT NULL, arrived date NOT NULL, carrier text NOT NULL, PRIMARY KEY (purchase, no));
INSERT INTO regions SELECT g, 'region ' || g FROM SERIES(5);
INSERT INTO countries SELECT g, 'country ' || g, g % 5 FROM SERIES(25);
INSERT INTO vendors SELECT g, 'vendor ' || g, ANY(g, 1, 25), ANY(g, 2, 1000000) * 0.01, md5(g::text)
  FROM SERIES(SCALED(10000));
INSERT INTO buyers SELECT g, 'buyer ' || g, ANY(g, 3, 25), (10 + ANY(g, 3, 25)) || '-' || ANY(g, 4, 9000000),
  ANY(g, 5, 1100000) * 0.01 - 1000, ONE(g, 6, bakers joiners printers roofers tailors) FROM SERIES(SCALED(150000));
INSERT INTO articles SELECT g, md5(g::text), ANY(g, 7, 25), ONE(g, 8, raw oiled waxed dyed aged planed) || ' ' ||
  ANY(g, 9, 5) || ' ' || ONE(g, 10, oak ash elm fir yew), ANY(g, 11, 50), ANY(g, 12, 40) FROM SERIES(SCALED(200000));
INSERT INTO offers SELECT g / 4, (g / 4 + g % 4 * (SCALED(10000) / 4)) % SCALED(10000), ANY(g, 13, 10000),
  ANY(g, 14, 100000) * 0.01 FROM SERIES(SCALED(800000));
INSERT INTO purchases SELECT g, ANY(g, 15, SCALED(100000)) * 3 / 2, ONE(g, 16, open closed),
  ANY(g, 17, 40000000) * 0.01, date '2018-01-01' + ANY(g, 18, 2400), ANY(g, 19, 5), md5(g::text)
  FROM SERIES(SCALED(1500000));
INSERT INTO items SELECT g / 4, g % 4, a, (a + ANY(g, 21, 4) * (SCALED(10000) / 4)) % SCALED(10000), 1 + ANY(g, 22, 50),
  ANY(g, 23, 9000000) * 0.01, ANY(g, 24, 11) * 0.01, ANY(g, 25, 9) * 0.01, ONE(g, 26, kept kept returned pending),
  d + ANY(g, 27, 120), d + 30 + ANY(g, 28, 60), d + ANY(g, 27, 120) + ANY(g, 29, 30),
  ONE(g, 30, barge bicycle drone lorry plane post train)
  FROM (SELECT g, ANY(g, 20, SCALED(200000)) AS a, date '2018-01-01' + ANY(g / 4, 18, 2400) AS d
        FROM SERIES(SCALED(6000000))) s;
CREATE INDEX items_offer ON items (article, vendor);
CREATE INDEX purchases_buyer ON purchases (buyer);
CREATE INDEX offers_vendor ON offers (vendor);
VACUUM ANALYZE;

-- query: w1 totals by outcome
SELECT outcome, no, count(*), sum(quantity), sum(price), sum(price * (1 - rebate)),
  sum(price * (1 - rebate) * (1 + duty)), avg(price), avg(rebate)
FROM items WHERE sent < date '2024-09-01' GROUP BY outcome, no;
-- query: w2 cheapest offers
SELECT a.id, v.name, c.name, v.balance FROM articles a, offers o, vendors v, countries c, regions r
WHERE o.article = a.id AND o.vendor = v.id AND v.country = c.id AND c.region = r.id AND r.name = 'region 2'
  AND a.size = 9 AND a.material LIKE '%elm'
  AND o.cost = (SELECT min(p.cost) FROM offers p JOIN vendors w ON w.id = p.vendor JOIN countries d ON d.id = w.country
                JOIN regions s ON s.id = d.region WHERE p.article = a.id AND s.name = 'region 2')
ORDER BY v.balance DESC, a.id, v.name LIMIT 50;
-- query: w3 largest backlog
SELECT p.id, p.placed, sum(i.price * (1 - i.rebate)) AS due FROM buyers b, purchases p, items i
WHERE p.buyer = b.id AND i.purchase = p.id AND b.trade = 'roofers' AND p.placed < date '2021-05-10'
  AND i.sent > date '2021-05-10' GROUP BY p.id, p.placed ORDER BY due DESC, p.id LIMIT 15;
-- query: w4 late by urgency
SELECT urgency, count(*) FROM purchases p WHERE placed BETWEEN date '2020-04-01' AND date '2020-06-30'
  AND EXISTS (SELECT 1 FROM items WHERE purchase = p.id AND arrived > promised) GROUP BY urgency;
-- query: w5 domestic trade
SELECT c.name, sum(i.price * (1 - i.rebate)) FROM items i, purchases p, buyers b, vendors v, countries c, regions r
WHERE i.purchase = p.id AND p.buyer = b.id AND i.vendor = v.id AND v.country = b.country AND c.id = v.country
  AND r.id = c.region AND r.name = 'region 1' AND p.placed >= date '2021-01-01'
  AND p.placed < date '2021-01-01' + interval '1 year' GROUP BY c.name;
-- query: w6 rebates granted
SELECT sum(price * rebate) FROM items
WHERE sent BETWEEN date '2022-01-01' AND date '2022-12-31' AND rebate BETWEEN 0.02 AND 0.04 AND quantity <= 20;
-- query: w7 two countries
SELECT f.name, t.name, extract(year FROM i.sent), sum(i.price) FROM items i JOIN vendors v ON v.id = i.vendor
  JOIN purchases p ON p.id = i.purchase JOIN buyers b ON b.id = p.buyer JOIN countries f ON f.id = v.country
  JOIN countries t ON t.id = b.country
WHERE (f.name = 'country 3' AND t.name = 'country 8' OR f.name = 'country 8' AND t.name = 'country 3')
  AND i.sent >= date '2022-07-01' GROUP BY 1, 2, 3;
-- query: w8 share of a country
SELECT extract(year FROM p.placed), sum(i.price) FILTER (WHERE f.name = 'country 4'), sum(i.price)
FROM regions r, countries t, buyers b, purchases p, items i, articles a, vendors v, countries f
WHERE t.region = r.id AND b.country = t.id AND p.buyer = b.id AND i.purchase = p.id AND a.id = i.article
  AND v.id = i.vendor AND f.id = v.country AND r.name = 'region 4' AND a.material = 'waxed 2 ash'
  AND p.placed < date '2020-01-01' GROUP BY 1;
-- query: w9 margins
SELECT c.name, extract(year FROM p.placed), sum(i.price - o.cost * i.quantity)
FROM items i, offers o, articles a, vendors v, countries c, purchases p
WHERE o.article = i.article AND o.vendor = i.vendor AND a.id = i.article AND v.id = i.vendor AND c.id = v.country
  AND p.id = i.purchase AND a.name LIKE '%a7%' GROUP BY 1, 2;
-- query: w10 returns by buyer
SELECT b.id, b.name, b.phone, c.name, sum(i.price) AS lost FROM items i JOIN purchases p ON p.id = i.purchase
  JOIN buyers b ON b.id = p.buyer JOIN countries c ON c.id = b.country
WHERE i.outcome = 'returned' AND p.placed BETWEEN date '2019-01-01' AND date '2019-03-31'
GROUP BY b.id, b.name, b.phone, c.name ORDER BY lost DESC, b.id LIMIT 25;
-- query: w11 valuable stock
SELECT o.article, sum(o.cost * o.stock) FROM offers o JOIN vendors v ON v.id = o.vendor
  JOIN countries c ON c.id = v.country WHERE c.name = 'country 6' GROUP BY o.article
HAVING sum(o.cost * o.stock) > (SELECT 3 * avg(p.cost * p.stock) FROM offers p JOIN vendors w ON w.id = p.vendor
                                JOIN countries d ON d.id = w.country WHERE d.name = 'country 6');
-- query: w12 slow carriers
SELECT i.carrier, count(*), sum(CASE WHEN p.urgency < 2 THEN 1 ELSE 0 END)
FROM purchases p JOIN items i ON i.purchase = p.id WHERE i.carrier IN ('barge', 'post')
  AND i.promised BETWEEN i.sent AND i.arrived AND i.arrived >= date '2023-08-01' GROUP BY i.carrier;
-- query: w13 purchases for each buyer
SELECT n, count(*) FROM (SELECT count(p.id) AS n FROM buyers b
  LEFT JOIN purchases p ON p.buyer = b.id AND p.remark NOT LIKE '%ab%cd%' GROUP BY b.id) s GROUP BY n;
-- query: w14 share of a finish
SELECT sum(CASE WHEN a.material LIKE 'oiled%' THEN i.price END), sum(i.price)
FROM items i JOIN articles a ON a.id = i.article WHERE i.sent BETWEEN date '2021-02-01' AND date '2021-02-28';
-- query: w15 best vendor
WITH turnover AS (SELECT vendor, sum(price * (1 - rebate)) AS amount FROM items
                  WHERE sent BETWEEN date '2023-04-01' AND date '2023-06-30' GROUP BY vendor)
SELECT v.name, t.amount FROM turnover t JOIN vendors v ON v.id = t.vendor
WHERE t.amount = (SELECT max(amount) FROM turnover);
-- query: w16 choice of vendors
SELECT a.maker, a.size, count(DISTINCT o.vendor) FROM articles a JOIN offers o ON o.article = a.id
WHERE a.maker <> 3 AND a.material NOT LIKE 'raw 1%' AND a.size IN (2, 3, 5, 8, 13, 21, 34)
  AND o.vendor NOT IN (SELECT id FROM vendors WHERE remark LIKE '%bad%') GROUP BY 1, 2;
-- query: w17 small lots
SELECT sum(i.price) FROM articles a JOIN items i ON i.article = a.id WHERE a.maker = 11 AND a.packing = 5
  AND 4 * i.quantity < (SELECT avg(j.quantity) FROM items j WHERE j.article = a.id);
-- query: w18 large purchases
SELECT b.name, p.id, p.total, sum(i.quantity) FROM buyers b, purchases p, items i
WHERE p.buyer = b.id AND i.purchase = p.id
  AND p.id IN (SELECT purchase FROM items GROUP BY purchase HAVING sum(quantity) > 177)
GROUP BY b.name, p.id, p.total ORDER BY p.total DESC, p.id LIMIT 50;
-- query: w19 three campaigns
SELECT sum(i.price) FROM items i, articles a
WHERE (a.id = i.article AND i.carrier = 'plane' AND a.maker = 1 AND a.packing < 4 AND i.quantity < 12)
   OR (a.id = i.article AND i.carrier = 'plane' AND a.maker = 7 AND a.size IN (1, 2, 3) AND i.quantity > 40)
   OR (a.id = i.article AND i.carrier = 'plane' AND a.maker = 9 AND a.size > 45 AND i.quantity BETWEEN 20 AND 30);
-- query: w20 surplus stock
SELECT v.name FROM vendors v JOIN countries c ON c.id = v.country WHERE c.name = 'country 12' AND v.id IN (
  SELECT o.vendor FROM offers o WHERE o.article IN (SELECT id FROM articles WHERE name LIKE 'c4%')
    AND o.stock > (SELECT 2 * sum(quantity) FROM items i
                   WHERE i.article = o.article AND i.vendor = o.vendor AND i.sent >= date '2023-01-01'));
-- query: w21 the only late vendor
SELECT v.name, count(*) FROM countries c, vendors v, items i, purchases p
WHERE v.country = c.id AND i.vendor = v.id AND p.id = i.purchase AND c.name = 'country 20' AND p.state = 'closed'
  AND i.arrived > i.promised AND EXISTS (SELECT 1 FROM items j WHERE j.purchase = i.purchase AND j.vendor <> i.vendor)
  AND NOT EXISTS (SELECT 1 FROM items k WHERE k.purchase = i.purchase AND k.vendor <> i.vendor
                  AND k.arrived > k.promised) GROUP BY v.name;
-- query: w22 idle buyers
SELECT left(phone, 2), count(*), sum(balance) FROM buyers b WHERE left(phone, 2) IN ('11', '14', '19', '22', '27', '34')
  AND balance > (SELECT avg(balance) FROM buyers WHERE balance > 0)
  AND NOT EXISTS (SELECT 1 FROM purchases WHERE buyer = b.id) GROUP BY 1;
