-- Objects of every kind, with each way in which a definition or a stored value can refer to another object.
CREATE SCHEMA app;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION citext SCHEMA app;
CREATE COLLATION app.phonebook (provider = icu, locale = 'de-u-co-phonebk');
CREATE TEXT SEARCH CONFIGURATION app.words (COPY = english);
CREATE SEQUENCE app.tickets;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'glad');
CREATE FUNCTION positive(int) RETURNS bool LANGUAGE sql IMMUTABLE RETURN $1 > 0;
CREATE DOMAIN ticket AS int DEFAULT nextval('app.tickets') CONSTRAINT valid CHECK (positive(VALUE));
CREATE DOMAIN moods AS mood[];
CREATE TYPE span AS RANGE (subtype = float8);
CREATE TYPE pair AS (m mood, t ticket, s span, all_moods moods, name text COLLATE app.phonebook);
CREATE TYPE place AS (m mood, n int);
CREATE TABLE places OF place (PRIMARY KEY (m));
INSERT INTO places VALUES ('ok', 1), ('sad', 2);

CREATE TABLE people (
  id serial PRIMARY KEY, name text COLLATE app.phonebook UNIQUE, mail app.citext, t ticket,
  m mood DEFAULT 'ok' REFERENCES places, history mood[], p pair, ps pair[], s span, ss span_multirange, spans span[],
  home places, homes places[], at place, source regclass, kinds regtype[], area regnamespace, language regconfig,
  is_glad bool GENERATED ALWAYS AS (m = 'glad') STORED, CHECK ((p).m <> 'sad'));
INSERT INTO people (name, mail, history, p, s, ss, spans, home, at, source, kinds, area, language)
SELECT name, upper(name), '{{ok,NULL},{sad,glad}}', ROW('ok', 1, '[1,2)', '{sad}', name)::pair, '[1,)', '{[1,2),[3,4)}',
       '{empty,"(,5]"}', '(ok,1)', '(glad,2)', 'places', '{mood,int,pair[]}', 'public', 'app.words'
FROM unnest(ARRAY['Müller', 'Muffler', 'Mud']) name;
UPDATE people SET ps = ARRAY[p, NULL, p], homes = ARRAY[home];
ALTER TABLE people ADD later mood[] DEFAULT '{glad}';
CREATE INDEX people_trigrams ON people USING gin (name gin_trgm_ops);
CREATE INDEX people_words ON people USING gin (to_tsvector('app.words', name));
CREATE INDEX people_at ON people (at) INCLUDE (history);
CREATE INDEX people_computed ON people (positive(id), similarity(name, 'Mu')) WHERE m <> 'sad';
CREATE STATISTICS people_statistics ON id, m FROM people;

CREATE TABLE large (m mood PRIMARY KEY, note text, ps pair[]);
INSERT INTO large SELECT m, repeat('x', 40000), array_fill((SELECT p FROM people WHERE id = 1), ARRAY[n * 5000])
FROM places;
CREATE TABLE sorted (ms mood[], n int GENERATED ALWAYS AS IDENTITY) PARTITION BY LIST (ms);
CREATE TABLE sorted_ok PARTITION OF sorted FOR VALUES IN ('{ok}', '{ok,glad}');
CREATE TABLE sorted_rest PARTITION OF sorted DEFAULT;
CREATE INDEX ON sorted (n);
INSERT INTO sorted VALUES ('{ok}'), ('{sad}');

CREATE FUNCTION cheer(m mood DEFAULT 'sad') RETURNS mood LANGUAGE sql AS $$SELECT greatest(m, 'ok'::mood)$$;
CREATE FUNCTION better(mood, mood) RETURNS mood LANGUAGE sql IMMUTABLE RETURN greatest($1, $2);
CREATE OPERATOR ## (function = better, leftarg = mood, rightarg = mood);
CREATE AGGREGATE best(mood) (sfunc = better, stype = mood);
CREATE FUNCTION size(place) RETURNS int LANGUAGE sql RETURN ($1).n;
CREATE CAST (place AS int) WITH FUNCTION size;
CREATE PROCEDURE settle(m mood) BEGIN ATOMIC
  INSERT INTO places VALUES (m, 3) ON CONFLICT ON CONSTRAINT places_pkey DO NOTHING;
END;
CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS
  $$DECLARE m mood := cheer(); BEGIN new.history := ARRAY[m]; RETURN new; END$$;
CREATE TRIGGER remembered BEFORE INSERT ON people FOR EACH ROW WHEN (new.m = 'ok') EXECUTE FUNCTION remember();
CREATE VIEW app.summary AS
  SELECT best(m ## 'sad') AS m, min(name COLLATE app.phonebook) AS first, sum(at::int + (home).n + (p).t) AS n,
         'mood'::regtype AS kind, '(ok,1)'::place AS origin, span(1, 2) AS s FROM people;
CREATE VIEW unpacked AS SELECT u.m, u.s FROM people, unnest(ps) u;
CREATE MATERIALIZED VIEW saved AS SELECT id, ps FROM people;

ALTER TABLE people ENABLE ROW LEVEL SECURITY;
CREATE POLICY placed ON people TO reader USING (EXISTS (SELECT FROM places p WHERE p.n = people.id));
GRANT SELECT ON people, places TO reader;
ALTER TYPE span OWNER TO reader;
REVOKE USAGE ON TYPE pair FROM PUBLIC;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader;
CREATE PUBLICATION positive_places FOR TABLE places WHERE (n > 0) WITH (publish = insert);
COMMENT ON TYPE mood IS 'a type';
COMMENT ON CONSTRAINT valid ON DOMAIN ticket IS 'a check';
COMMENT ON INDEX people_pkey IS 'a key';
COMMENT ON COLUMN people.m IS 'a column';
COMMENT ON EXTENSION pg_trgm IS 'an extension';
SELECT lo_from_bytea(77, 'a large object');
-- A backup has the end of the block of numbers that a node has reserved.
SELECT setval(format('%I.%I', schemaname, sequencename), last_value) FROM pg_sequences;
ANALYZE people;
