-- What release 111b397e ran to make 111b397e.tar.xz: its store, and a backup of it.
CREATE TYPE tone AS ENUM ('pale', 'dark');
CREATE TYPE size AS (low int, high int, tone tone);
CREATE DOMAIN small AS size CHECK ((VALUE).low < 50);
CREATE TABLE pipe (id int PRIMARY KEY, a int CHECK (a < 100), b int, s size DEFAULT '(1,90,pale)' CHECK ((s).low < 50),
                   bore int GENERATED ALWAYS AS ((s).low + a) STORED);
CREATE INDEX pipe_high ON pipe (((s).high)) WHERE a > 0;
CREATE TABLE part (ref int, price int);
INSERT INTO pipe VALUES (1, 5, 500, '(10,80,dark)');
INSERT INTO part VALUES (1, 300);
CREATE VIEW joined AS SELECT j.a, j.price FROM (pipe JOIN part ON id = ref) j;
CREATE VIEW lows AS SELECT (s).low AS x, ROW(p.*)::text AS r FROM pipe, part p;
CREATE MATERIALIZED VIEW highs AS SELECT (s).high AS x FROM pipe;
CREATE ROLE reader;
GRANT SELECT ON pipe, part TO reader;
ALTER TABLE part ENABLE ROW LEVEL SECURITY;
CREATE POLICY known ON part USING (EXISTS (SELECT 1 FROM pipe WHERE id = ref AND (s).low = 10));
-- The release breaks these.
CREATE TYPE place AS (town text, zip int);
CREATE TABLE depot (id int PRIMARY KEY, at place);
INSERT INTO depot VALUES (1, '(Ashby,100)');
CREATE INDEX broken_index ON depot (((at).zip));
CREATE VIEW broken AS SELECT (at).zip FROM depot;
ALTER TYPE place RENAME ATTRIBUTE zip TO postcode;
