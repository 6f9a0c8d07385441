-- One of everything that a database here can hold. Each line stands for itself: what is not there yet is left out by the
-- test as long as PostgreSQL alone takes it.
CREATE ROLE dump_reader;
CREATE ROLE "Dump Writer";
CREATE TABLE kinds (
    id bigint GENERATED ALWAYS AS IDENTITY (START WITH 10 INCREMENT BY 5) PRIMARY KEY,
    n2 smallint, n4 integer DEFAULT 4, n8 bigint DEFAULT '-8'::integer, r real DEFAULT 1.5, d double precision, num numeric(12,3) DEFAULT 0.5,
    txt text DEFAULT 'it''s'::text NOT NULL, vc varchar(20) DEFAULT 'x', ch char(3), nm name, one "char",
    bytes bytea, flag boolean DEFAULT true, day date DEFAULT CURRENT_DATE, moment time(3), zoned time with time zone,
    ts timestamp(0), tstz timestamptz DEFAULT now(), span interval, spans interval day to second(2), uid uuid DEFAULT gen_random_uuid(),
    bits bit(4) DEFAULT B'0101', vbits varbit(8), one_bit bit, address inet DEFAULT '10.0.0.1', net cidr, mac macaddr, mac8 macaddr8, cash money,
    list integer[] DEFAULT '{1,2}'::integer[], names text[], short varchar(5)[], lsn pg_lsn, xid8s xid8);
CREATE TABLE "Odd name" ("select" int PRIMARY KEY, "a b" text UNIQUE, "ü" text, CONSTRAINT "odd check" CHECK ("select" > 0));
CREATE TABLE parent (a int, b int, c text, PRIMARY KEY (a, b), UNIQUE NULLS NOT DISTINCT (c), UNIQUE (b) INCLUDE (c));
CREATE TABLE child (
    id serial PRIMARY KEY, a int, b int, me int REFERENCES child DEFERRABLE INITIALLY DEFERRED, up text REFERENCES parent (c) ON UPDATE CASCADE ON DELETE SET NULL,
    doubled int GENERATED ALWAYS AS (a * 2) STORED,
    CONSTRAINT both_or_none CHECK ((a IS NULL) = (b IS NULL)), CHECK (a > 0 AND a < 1000 OR a = 5000),
    FOREIGN KEY (a, b) REFERENCES parent (a, b) MATCH FULL ON DELETE CASCADE);
ALTER TABLE child ADD CONSTRAINT late CHECK (b <> 77) NOT VALID;
CREATE TABLE no_columns ();
CREATE TABLE options (a int, b int) WITH (fillfactor=70);
CREATE INDEX child_a_b ON child (a DESC NULLS LAST, b) INCLUDE (me);
CREATE UNIQUE INDEX child_some ON child (b) WHERE (b > 10);
CREATE INDEX kinds_expression ON kinds (lower(txt), (n4 + 1) DESC);
CREATE INDEX kinds_pattern ON kinds (txt text_pattern_ops);
CREATE INDEX kinds_hash ON kinds USING hash (n4);
CREATE INDEX kinds_filled ON kinds (num) WITH (fillfactor='60');
CREATE SEQUENCE counter AS smallint START 7 INCREMENT -3 MINVALUE -100 MAXVALUE 50 CACHE 5 CYCLE;
CREATE SEQUENCE owned OWNED BY options.a;
ALTER TABLE options ALTER b SET DEFAULT nextval('owned');
ALTER TABLE options ADD dropped int;
ALTER TABLE options DROP dropped;
ALTER TABLE options ADD later text DEFAULT 'later';
INSERT INTO kinds (n2, n4, d, num, txt, ch, nm, one, bytes, moment, zoned, ts, span, spans, bits, vbits, one_bit, net, mac, mac8, cash, names, short, lsn, xid8s, day, tstz, uid) VALUES (-1, 2147483646, 'NaN', 12345.678, E'tab\t newline\n back\\slash', 'a', 'name', 'x', '\x00ff', '12:34:56.789', '10:00+02', '2024-02-29 12:00', '1 year 2 mons -3 days', '1 day 02:03:04.56', B'1111', B'101', B'1', '10/8', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05', -1234.5, '{"a b",NULL,"c\"d"}', '{ab}', '16/B374D848', '7', '2000-01-01', '2000-01-01 00:00+00', '00000000-0000-0000-0000-000000000001');
INSERT INTO kinds (txt, d, day, tstz, uid, ts) VALUES ('', 1e300, 'infinity', '-infinity', '00000000-0000-0000-0000-000000000002', '0044-03-15 00:00 BC');
INSERT INTO "Odd name" VALUES (1, 'x', NULL), (2, NULL, 'ü|\N');
INSERT INTO parent VALUES (1, 2, 'one'), (3, 4, NULL);
INSERT INTO child (a, b, me, up) VALUES (1, 2, 2, 'one'), (NULL, NULL, 1, NULL);
INSERT INTO options (a) VALUES (1), (2);
SELECT setval('counter', -2);
COMMENT ON TABLE kinds IS 'of every type';
COMMENT ON COLUMN kinds.n4 IS 'it''s a number';
COMMENT ON INDEX child_a_b IS 'an index';
COMMENT ON SEQUENCE counter IS 'counts down';
COMMENT ON CONSTRAINT both_or_none ON child IS 'a constraint';
GRANT SELECT, INSERT ON kinds TO dump_reader;
GRANT UPDATE (n4, txt) ON kinds TO "Dump Writer" WITH GRANT OPTION;
GRANT ALL ON "Odd name" TO PUBLIC;
GRANT USAGE ON SEQUENCE counter TO dump_reader;
REVOKE INSERT ON parent FROM postgres;
ALTER TABLE parent OWNER TO dump_reader;
ALTER TABLE child ENABLE ROW LEVEL SECURITY;
ALTER TABLE child FORCE ROW LEVEL SECURITY;
CREATE POLICY seen ON child FOR SELECT TO dump_reader, PUBLIC USING ((a > 0));
CREATE POLICY made ON child AS RESTRICTIVE FOR INSERT TO dump_reader WITH CHECK ((b < 100));
CREATE POLICY whole ON child USING ((a IS NOT NULL)) WITH CHECK (true);
CREATE SCHEMA beside;
CREATE TABLE beside.kinds (a int PRIMARY KEY, b int REFERENCES beside.kinds);
GRANT USAGE ON SCHEMA beside TO dump_reader;
COMMENT ON SCHEMA beside IS 'another';
CREATE VIEW seen_kinds AS SELECT id, txt FROM kinds WHERE n4 > 0;
COMMENT ON VIEW seen_kinds IS 'a view';
CREATE MATERIALIZED VIEW kept_kinds AS SELECT count(*) AS count FROM parent;
CREATE TYPE mood AS ENUM ('sad', 'happy');
CREATE DOMAIN positive AS integer DEFAULT 1 CHECK (VALUE > 0);
CREATE TYPE pair AS (x int, y text);
CREATE TABLE made_types (m mood DEFAULT 'sad', p positive, c pair, ms mood[]);
INSERT INTO made_types VALUES ('happy', 3, '(1,a)', '{sad,happy}');
CREATE TABLE documents (a json, b jsonb DEFAULT '{"a": 1}');
INSERT INTO documents VALUES ('{"x":  1}');
ALTER TABLE kinds ALTER n4 SET STATISTICS 250, ALTER txt SET STATISTICS 0, ALTER txt SET STORAGE EXTERNAL, ALTER vc SET (n_distinct=-0.5, n_distinct_inherited=7), ALTER bytes SET COMPRESSION lz4, ALTER num SET STORAGE PLAIN;
ALTER TABLE "Odd name" ALTER "a b" SET STATISTICS 1000, ALTER "ü" SET COMPRESSION pglz;
ALTER TABLE kept_kinds ALTER count SET STATISTICS 7;
ALTER INDEX kinds_expression ALTER 2 SET STATISTICS 70;
ALTER TABLE child CLUSTER ON child_a_b;
ALTER TABLE child REPLICA IDENTITY FULL;
ALTER TABLE parent CLUSTER ON parent_pkey;
ALTER TABLE parent REPLICA IDENTITY USING INDEX parent_pkey;
ALTER TABLE options REPLICA IDENTITY NOTHING;
CREATE UNIQUE INDEX kinds_uid ON kinds (id, txt);
ALTER TABLE kinds REPLICA IDENTITY USING INDEX kinds_uid;
-- What has to be restored behind things that come later in a dump's own order.
CREATE SEQUENCE z_tickets;
CREATE VIEW a_ticket AS SELECT nextval('z_tickets') AS n;
CREATE DOMAIN a_number AS bigint DEFAULT nextval('z_tickets');
CREATE TABLE a_bounded (a bigint CHECK (a <= currval('z_tickets')));
CREATE TABLE writers (id int PRIMARY KEY, name text, team int, m mood);
CREATE VIEW a_by_key AS SELECT w.id, w.name, count(*) AS n FROM writers w GROUP BY w.id;
CREATE POLICY within ON writers USING (team IN (SELECT id FROM kinds WHERE txt = current_user) AND id > 0);
CREATE POLICY beside ON writers USING (EXISTS (SELECT 1 FROM seen_kinds s WHERE s.id = team AND m = 'sad'))
  WITH CHECK (name = (SELECT current_setting('app.name', true)));
CREATE POLICY itself ON writers FOR DELETE USING (id > ALL (SELECT id FROM writers UNION SELECT id FROM a_by_key));
CREATE POLICY counted ON writers FOR UPDATE USING (id < currval('z_tickets'));
-- Objects of extensions, collations and object identifiers in definitions.
CREATE SCHEMA extras;
CREATE EXTENSION citext;
CREATE EXTENSION hstore SCHEMA extras;
CREATE EXTENSION pg_trgm SCHEMA extras;
CREATE EXTENSION "uuid-ossp" SCHEMA extras;
CREATE COLLATION extras.phone_book (provider = icu, locale = 'de');
CREATE TYPE extras.price AS (amount int, currency text);
CREATE DOMAIN address AS citext DEFAULT 'a@b' CHECK (VALUE ~ '@');
CREATE TABLE logins (id uuid DEFAULT extras.uuid_generate_v4(), mail citext UNIQUE CHECK (mail <> 'none'),
  other address, attributes extras.hstore DEFAULT '', aliases citext[] DEFAULT ARRAY[]::citext[],
  name text COLLATE extras.phone_book, level smallint CHECK (level IN (1, 2)), fee extras.price DEFAULT ROW(0, 'EUR'),
  early bool GENERATED ALWAYS AS (name COLLATE extras.phone_book < 'm') STORED, CHECK (mail NOT IN ('x', 'y')),
  CHECK (mail LIKE '%@%'), UNIQUE NULLS NOT DISTINCT (level) DEFERRABLE);
INSERT INTO logins (id, mail, name) VALUES (NULL, 'A@b', 'ä');
CREATE INDEX logins_attribute ON logins ((attributes OPERATOR(extras.->) 'a')) WHERE mail <> 'z';
CREATE INDEX logins_name ON logins USING gin (name extras.gin_trgm_ops);
CREATE INDEX logins_sorted ON logins (lower(name) COLLATE extras.phone_book);
CREATE POLICY own ON logins USING (mail = current_user::citext);
CREATE VIEW login_keys AS SELECT l.mail, e.key, extras.similarity(l.name, 'x') AS score
  FROM logins l, extras.each(l.attributes) e WHERE l.mail = ANY (l.aliases) ORDER BY e.key COLLATE extras.phone_book;
CREATE VIEW login_tables AS SELECT relname FROM pg_class
  WHERE relnamespace = 'extras'::regnamespace OR oid = ANY ('{logins}'::regclass[]) OR reltype = 'address'::regtype;
CREATE VIEW a_parsed AS SELECT r.id FROM json_populate_record(NULL::writers, '{}') r;
-- Partitions, inheritance, exclusion constraints, text search and stored types.
CREATE TABLE visits (id int, day date, note text CHECK (note <> '')) PARTITION BY RANGE (day);
CREATE UNIQUE INDEX ON visits (id, day);
CREATE TABLE visits_old PARTITION OF visits FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE visits_new PARTITION OF visits DEFAULT PARTITION BY HASH (id);
CREATE TABLE visits_0 PARTITION OF visits_new FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE visits_1 PARTITION OF visits_new FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON visits (lower(note));
ALTER TABLE visits ADD writer int REFERENCES writers;
CREATE TRIGGER quiet BEFORE UPDATE ON visits FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
INSERT INTO visits SELECT g, date '2019-12-28' + g, 'seen' FROM generate_series(1, 12) g;
CREATE UNLOGGED TABLE visit_notes (id int, day date, tags text[] UNIQUE, PRIMARY KEY (id) INCLUDE (day),
  FOREIGN KEY (id, day) REFERENCES visits (id, day));
INSERT INTO visit_notes VALUES (1, '2019-12-29', '{a,b}');
CREATE TABLE sites (name text NOT NULL DEFAULT 'here', spot point, CHECK (name <> '') NO INHERIT);
CREATE TABLE halls (plan xml, rooms box[], open daterange, EXCLUDE USING gist (open WITH &&) WHERE (name <> 'x'))
  INHERITS (sites);
CREATE INDEX ON halls USING gist (spot);
CREATE INDEX ON halls USING brin (name);
INSERT INTO halls VALUES ('', '1,2', '<a/>', '{0,0,1,1;1,1,2,2}', '[2020-01-01,)');
CREATE TABLE essays (body text, language regconfig DEFAULT 'german', words tsvector, wanted tsquery);
CREATE INDEX ON essays USING gin (to_tsvector('english', body));
CREATE INDEX ON essays USING gist (words);
CREATE TRIGGER words BEFORE INSERT ON essays FOR EACH ROW
  EXECUTE FUNCTION tsvector_update_trigger_column(words, language, body);
INSERT INTO essays (body, wanted) VALUES ('Die alten Häuser', 'alt <-> !haus:*');
