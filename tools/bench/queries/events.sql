-- A log of events with timestamps, strings and documents. Scale 1 has two million events.
CREATE TABLE events (id int PRIMARY KEY, happened timestamptz NOT NULL, path text NOT NULL, millis int NOT NULL,
  details jsonb NOT NULL);
INSERT INTO events SELECT g, timestamptz '2023-01-01 00:00:00+00' + ANY(g, 1, 63000000) * interval '1 second',
  '/' || ONE(g, 2, shop help blog cart) || '/' || ANY(g, 3, 500000), SKEWED(g, 4, 3000),
  ('{"device": "' || ONE(g, 5, phone tablet desktop) || '", "items": ' || ANY(g, 6, 9) || ', "visit": {"id": ' || g / 7
   || ', "source": "' || ONE(g, 7, search mail direct) || '"}}')::jsonb
  FROM SERIES(SCALED(2000000));
VACUUM ANALYZE;

-- query: e1 a plain sum
SELECT count(*), sum(millis) FROM events;
-- query: e2 by month
SELECT date_trunc('month', happened)::date, count(*), sum(millis) FROM events GROUP BY 1;
-- query: e3 by weekday and hour
SELECT extract(dow FROM happened), extract(hour FROM happened), count(*) FROM events GROUP BY 1, 2;
-- query: e4 by device
SELECT details ->> 'device', count(*), sum(millis) FROM events GROUP BY 1;
-- query: e5 items by source
SELECT details -> 'visit' ->> 'source', sum((details ->> 'items')::int) FROM events GROUP BY 1;
-- query: e6 by section
SELECT substr(path, 2, 4), count(*) FROM events WHERE path NOT LIKE '%/1%7' GROUP BY 1;
-- query: e7 by speed
SELECT CASE WHEN millis < 50 THEN 'fast' WHEN millis < 400 THEN 'fair' ELSE 'slow' END, count(*) FROM events GROUP BY 1;
