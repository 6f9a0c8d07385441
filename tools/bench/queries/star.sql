-- A star schema with skewed keys and queries in the manner of TPC-DS. Scale 1 has six million facts.
CREATE TABLE days (id int PRIMARY KEY, yr int NOT NULL, mon int NOT NULL, wk int NOT NULL, dow int NOT NULL);
CREATE TABLE towns (id int PRIMARY KEY, name text NOT NULL, province int NOT NULL);
CREATE TABLE shops (id int PRIMARY KEY, name text NOT NULL, town int NOT NULL, staff int NOT NULL);
CREATE TABLE homes (id int PRIMARY KEY, people int NOT NULL, income int NOT NULL);
CREATE TABLE members (id int PRIMARY KEY, name text NOT NULL, town int NOT NULL, home int NOT NULL, born int NOT NULL);
CREATE TABLE goods (id int PRIMARY KEY, brand int NOT NULL, shelf int NOT NULL, aisle int NOT NULL,
  price numeric(8,2) NOT NULL);
CREATE TABLE campaigns (id int PRIMARY KEY, medium text NOT NULL);
CREATE TABLE till (id int PRIMARY KEY, sold int NOT NULL, good int NOT NULL, member int, shop int NOT NULL,
  campaign int, units int NOT NULL, paid numeric(8,2) NOT NULL);
CREATE TABLE web (id int PRIMARY KEY, sold int NOT NULL, shipped int NOT NULL, good int NOT NULL, member int NOT NULL,
  units int NOT NULL, paid numeric(8,2) NOT NULL);
CREATE TABLE refunds (sale int PRIMARY KEY, refunded int NOT NULL, reason int NOT NULL, amount numeric(8,2) NOT NULL);
INSERT INTO days SELECT g, 2020 + g / 360, g % 360 / 30 + 1, g / 7, g % 7 FROM SERIES(1900);
INSERT INTO towns SELECT g, 'town ' || g, SKEWED(g, 1, 20) FROM SERIES(1000);
INSERT INTO shops SELECT g, 'shop ' || g, SKEWED(g, 2, 1000), 5 + ANY(g, 3, 60) FROM SERIES(40);
INSERT INTO homes SELECT g, g % 6 + 1, g / 6 % 20 FROM SERIES(1200);
INSERT INTO members SELECT g, 'member ' || g, SKEWED(g, 4, 1000), ANY(g, 5, 1200), 1940 + ANY(g, 6, 65)
  FROM SERIES(SCALED(200000));
INSERT INTO goods SELECT g, ANY(g, 7, 500), ANY(g, 7, 500) / 10, ANY(g, 7, 500) / 50, SKEWED(g, 8, 20000) * 0.01
  FROM SERIES(SCALED(60000));
INSERT INTO campaigns SELECT g, ONE(g, 9, leaflet poster radio) FROM SERIES(200);
INSERT INTO till SELECT g, g::bigint * 1800 / SCALED(4200000), SKEWED(g, 10, SCALED(60000)),
  CASE WHEN g % 9 > 0 THEN SKEWED(g, 11, SCALED(200000)) END, SKEWED(g, 12, 40),
  CASE WHEN g % 3 = 0 THEN ANY(g, 13, 200) END, 1 + ANY(g, 14, 20), SKEWED(g, 15, 90000) * 0.01
  FROM SERIES(SCALED(4200000));
INSERT INTO web SELECT g, ANY(g, 16, 1800), ANY(g, 16, 1800) + SKEWED(g, 17, 60), SKEWED(g, 18, SCALED(60000)),
  ANY(g, 19, SCALED(200000)), 1 + ANY(g, 20, 20), SKEWED(g, 21, 90000) * 0.01 FROM SERIES(SCALED(1400000));
INSERT INTO refunds SELECT g * 10 + ANY(g, 22, 10), g::bigint * 1800 / SCALED(420000) + ANY(g, 23, 40),
  SKEWED(g, 24, 12), ANY(g, 25, 9000) * 0.01 FROM SERIES(SCALED(420000));
CREATE INDEX till_sold ON till (sold);
CREATE INDEX till_good ON till (good);
CREATE INDEX web_member ON web (member);
VACUUM ANALYZE;

-- query: s1 brands in a month
SELECT d.yr, g.brand, sum(t.paid) FROM days d, till t, goods g
WHERE t.sold = d.id AND t.good = g.id AND d.mon = 4 AND g.shelf = 17 GROUP BY 1, 2;
-- query: s2 rollup of shelves
SELECT g.aisle, g.shelf, grouping(g.aisle, g.shelf), sum(t.paid), avg(t.units) FROM till t JOIN goods g ON g.id = t.good
  JOIN days d ON d.id = t.sold WHERE d.yr = 2022 GROUP BY ROLLUP (g.aisle, g.shelf);
-- query: s3 ten tables
SELECT st.province, c.medium, count(*), sum(r.amount)
FROM till t, refunds r, days d, goods g, members m, homes h, towns mt, shops s, towns st, campaigns c
WHERE r.sale = t.id AND d.id = t.sold AND g.id = t.good AND m.id = t.member AND h.id = m.home AND mt.id = m.town
  AND s.id = t.shop AND st.id = s.town AND c.id = t.campaign AND d.yr = 2021 AND g.aisle < 3 AND h.people > 2
  AND mt.province <> st.province GROUP BY 1, 2;
-- query: s4 growth by member
WITH spent AS (SELECT t.member, d.yr, sum(t.paid) AS amount FROM till t JOIN days d ON d.id = t.sold GROUP BY 1, 2)
SELECT m.name, b.amount - a.amount AS gain FROM spent a, spent b, members m
WHERE a.member = b.member AND m.id = a.member AND a.yr = 2022 AND b.yr = 2023 ORDER BY gain DESC, m.name LIMIT 50;
-- query: s5 best brands of each aisle
SELECT * FROM (SELECT g.aisle, g.brand, rank() OVER (PARTITION BY g.aisle ORDER BY sum(w.paid) DESC) AS place
  FROM web w JOIN goods g ON g.id = w.good GROUP BY 1, 2) s WHERE place <= 3;
-- query: s6 both channels
SELECT count(*) FROM (SELECT t.member FROM till t JOIN days d ON d.id = t.sold WHERE d.yr = 2020
  INTERSECT SELECT w.member FROM web w JOIN days d ON d.id = w.sold WHERE d.yr = 2020) s;
-- query: s7 only online
SELECT count(*) FROM (SELECT good, sold / 30 FROM web WHERE sold < 360
  EXCEPT SELECT good, sold / 30 FROM till WHERE sold < 360) s;
-- query: s8 all channels by week
SELECT d.wk, sum(paid) FILTER (WHERE d.dow < 5), sum(paid) FILTER (WHERE d.dow >= 5)
FROM (SELECT sold, paid FROM till UNION ALL SELECT sold, paid FROM web) s JOIN days d ON d.id = s.sold
WHERE d.yr = 2024 GROUP BY d.wk;
-- query: s9 frequent refunds
WITH back AS (SELECT t.member, t.shop, sum(r.amount) AS amount FROM refunds r JOIN till t ON t.id = r.sale
              WHERE r.refunded < 60 GROUP BY 1, 2)
SELECT count(*) FROM back a WHERE amount > (SELECT 1.5 * avg(amount) FROM back b WHERE b.shop = a.shop);
-- query: s10 EXISTS under OR
SELECT h.income, count(*) FROM members m JOIN homes h ON h.id = m.home JOIN towns n ON n.id = m.town
WHERE n.province = 7 AND (EXISTS (SELECT 1 FROM web w WHERE w.member = m.id AND w.units = 20)
  OR EXISTS (SELECT 1 FROM till t WHERE t.member = m.id AND t.sold BETWEEN 700 AND 760)) GROUP BY 1;
-- query: s11 moving average
SELECT shop, sold, avg(sum(paid)) OVER (PARTITION BY shop ORDER BY sold ROWS 6 PRECEDING) FROM till
WHERE sold BETWEEN 900 AND 1000 AND shop < 10 GROUP BY shop, sold;
-- query: s12 net of refunds
SELECT s.name, sum(t.paid - coalesce(r.amount, 0)) FROM till t LEFT JOIN refunds r ON r.sale = t.id
  JOIN shops s ON s.id = t.shop WHERE s.staff > 30 GROUP BY s.name;
-- query: s13 full join of channels
SELECT count(a.good), count(b.good), count(*) FROM (SELECT DISTINCT good, member FROM till WHERE sold < 200) a
  FULL JOIN (SELECT DISTINCT good, member FROM web WHERE sold < 200) b ON a.good = b.good AND a.member = b.member;
-- query: s14 cube of homes
SELECT h.people, m.born / 10, c.medium, avg(t.paid) FROM till t JOIN members m ON m.id = t.member
  JOIN homes h ON h.id = m.home JOIN campaigns c ON c.id = t.campaign WHERE h.income > 14
GROUP BY CUBE (h.people, m.born / 10, c.medium);
-- query: s15 dear goods
SELECT n.province, count(*) FROM till t, goods g, members m, towns n, days d
WHERE g.id = t.good AND m.id = t.member AND n.id = m.town AND d.id = t.sold AND g.brand < 40
  AND d.wk = (SELECT min(wk) FROM days WHERE yr = 2023 AND mon = 5)
  AND g.price > (SELECT avg(price) FROM goods o WHERE o.aisle = g.aisle) GROUP BY 1;
-- query: s16 refunded, then bought online
SELECT g.aisle, count(*) FROM refunds r JOIN till t ON t.id = r.sale JOIN goods g ON g.id = t.good
  JOIN web w ON w.member = t.member AND w.sold BETWEEN r.refunded AND r.refunded + 30 WHERE r.reason = 6 GROUP BY 1;
-- query: s17 shipping delays
SELECT a.yr, count(*) FILTER (WHERE b.wk = a.wk), count(*) FILTER (WHERE b.wk > a.wk + 2), count(DISTINCT w.member)
FROM web w JOIN days a ON a.id = w.sold JOIN days b ON b.id = w.shipped GROUP BY a.yr;
-- query: s18 best sellers online
SELECT sum(paid) FROM web WHERE good IN (SELECT good FROM till GROUP BY good ORDER BY count(*) DESC, good LIMIT 100)
  AND member IN (SELECT id FROM members WHERE born > 1990);
-- query: s19 the most common good
SELECT s.name, count(*) FROM till t JOIN shops s ON s.id = t.shop
WHERE t.good = 0 AND NOT EXISTS (SELECT 1 FROM refunds r WHERE r.sale = t.id) GROUP BY s.name;
-- query: s20 time between orders
SELECT gap / 30, count(*) FROM (SELECT sold - lag(sold) OVER (PARTITION BY member ORDER BY sold) AS gap FROM web) s
GROUP BY 1;
-- query: s21 growth in both channels
-- Here and in s22, equalities on the channel would make PostgreSQL expect one row, and join by nested loops.
WITH spent AS (
  SELECT member, yr, channel, sum(paid) AS amount FROM (
    SELECT member, sold, paid, 'till' AS channel FROM till UNION ALL SELECT member, sold, paid, 'web' FROM web) s
  JOIN days d ON d.id = s.sold GROUP BY 1, 2, 3)
SELECT m.name, w2.amount FROM spent t1, spent t2, spent w1, spent w2, members m
WHERE t2.member = t1.member AND w1.member = t1.member AND w2.member = t1.member AND m.id = t1.member
  AND t1.channel < 'u' AND t2.channel < 'u' AND w1.channel > 'u' AND w2.channel > 'u'
  AND t1.yr = 2021 AND t2.yr = 2022 AND w1.yr = 2021 AND w2.yr = 2022 AND t1.amount > 0 AND w1.amount > 0
  AND w2.amount * t1.amount > t2.amount * w1.amount ORDER BY w2.amount DESC, m.name LIMIT 100;
-- query: s22 three years in both channels
WITH spent AS (
  SELECT m.id, m.name, d.yr, 't' AS channel, sum(t.paid) AS amount FROM members m, till t, days d
  WHERE t.member = m.id AND d.id = t.sold GROUP BY 1, 2, 3
  UNION ALL
  SELECT m.id, m.name, d.yr, 'w', sum(w.paid) FROM members m, web w, days d
  WHERE w.member = m.id AND d.id = w.sold GROUP BY 1, 2, 3)
SELECT t3.name FROM spent t1, spent t2, spent t3, spent w1, spent w2, spent w3
WHERE t2.id = t1.id AND t3.id = t1.id AND w1.id = t1.id AND w2.id = t1.id AND w3.id = t1.id
  AND t1.channel < 'u' AND t2.channel < 'u' AND t3.channel < 'u' AND w1.channel > 'u' AND w2.channel > 'u'
  AND w3.channel > 'u' AND t1.yr = 2020 AND t2.yr = 2021 AND t3.yr = 2022 AND w1.yr = 2020 AND w2.yr = 2021
  AND w3.yr = 2022 AND CASE WHEN w1.amount > 0 THEN w3.amount / w1.amount END > 2 AND t3.amount > t2.amount
ORDER BY 1 LIMIT 100;
-- query: s23 goods that were kept
WITH at_till AS (
  SELECT d.yr, t.good, t.member, sum(t.units) AS units, sum(t.paid) AS paid FROM till t JOIN days d ON d.id = t.sold
  LEFT JOIN refunds r ON r.sale = t.id AND r.reason = t.units WHERE r.sale IS NULL GROUP BY 1, 2, 3),
online AS (
  SELECT d.yr, w.good, w.member, sum(w.units) AS units, sum(w.paid) AS paid FROM web w JOIN days d ON d.id = w.sold
  LEFT JOIN refunds r ON r.sale = w.id AND r.reason = w.units WHERE r.sale IS NULL GROUP BY 1, 2, 3),
late AS (
  SELECT d.yr, w.good, w.member, sum(w.units) AS units FROM web w JOIN days d ON d.id = w.shipped
  LEFT JOIN refunds r ON r.sale = w.id AND r.refunded = w.shipped WHERE r.sale IS NULL GROUP BY 1, 2, 3)
SELECT t.good, t.member, t.paid, coalesce(o.units, 0) + coalesce(l.units, 0) FROM at_till t
  LEFT JOIN online o ON o.yr = t.yr AND o.good = t.good AND o.member = t.member
  LEFT JOIN late l ON l.yr = t.yr AND l.good = t.good AND l.member = t.member
WHERE t.yr = 2023 AND (coalesce(o.units, 0) > 0 OR coalesce(l.units, 0) > 0) ORDER BY 1, 2 LIMIT 100;
-- query: s24 share of campaigns
SELECT advertised, everything, round(100 * advertised / everything, 4) FROM
  (SELECT sum(t.paid) AS advertised FROM till t, shops s, campaigns c, days d, members m, towns n, goods g
   WHERE s.id = t.shop AND c.id = t.campaign AND d.id = t.sold AND m.id = t.member AND n.id = m.town AND g.id = t.good
     AND n.province = 1 AND g.aisle = 4 AND c.medium <> 'radio' AND s.staff > 20 AND d.yr = 2022 AND d.mon = 11) a,
  (SELECT sum(t.paid) AS everything FROM till t, shops s, days d, members m, towns n, goods g
   WHERE s.id = t.shop AND d.id = t.sold AND m.id = t.member AND n.id = m.town AND g.id = t.good
     AND n.province = 1 AND g.aisle = 4 AND s.staff > 20 AND d.yr = 2022 AND d.mon = 11) b;
-- query: s25 far above the average
SELECT sum(w.paid) FROM web w JOIN goods g ON g.id = w.good JOIN days d ON d.id = w.sold
WHERE g.brand = 77 AND d.yr = 2022 AND d.mon <= 3 AND w.paid > (
  SELECT 1.3 * avg(o.paid) FROM web o JOIN days e ON e.id = o.sold WHERE o.good = g.id AND e.yr = 2022 AND e.mon <= 3);
-- query: s26 members above a share of the best
WITH spent AS (SELECT member, sum(units * paid) AS amount FROM till WHERE member IS NOT NULL GROUP BY member)
SELECT count(*), sum(w.paid) FROM web w
WHERE w.sold < 30 AND w.member IN (SELECT member FROM spent WHERE amount > (SELECT 0.01 * max(amount) FROM spent));
-- query: s27 rank of every sale
SELECT count(*), sum(place) FROM (SELECT rank() OVER (PARTITION BY good ORDER BY paid DESC) AS place FROM web) s;
