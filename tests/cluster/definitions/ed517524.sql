-- ed517524.tar.xz is a store of that release after these statements, and a backup of it.
CREATE TABLE "sales.2024" (amount int CHECK (amount > 0), twice int GENERATED ALWAYS AS (amount * 2) STORED);
CREATE TABLE person ("address.city" text CHECK ("address.city" <> ''));
CREATE TABLE doc (id int PRIMARY KEY, embedding float8[], title text);
INSERT INTO doc SELECT i, array_fill(0.5, ARRAY[3072]), 'old' FROM generate_series(1, 2) i;
CREATE TYPE pair AS (low int, high int);
CREATE FUNCTION low_end(pair) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT ($1).low';
CREATE FUNCTION high_end(pair) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT ($1).high';
CREATE CAST (pair AS int) WITH FUNCTION low_end(pair) AS ASSIGNMENT;
CREATE TABLE span (p pair CHECK (p::int < 5), n int GENERATED ALWAYS AS (p) STORED, d int DEFAULT '(3,4)'::pair);
CREATE UNIQUE INDEX ON span ((p::int));
CREATE VIEW ends AS SELECT p::int AS e FROM span;
INSERT INTO span VALUES ((1, 9));
CREATE TABLE "log.all" (n int CHECK (n > 0)) PARTITION BY LIST (n);
CREATE TABLE log_rest PARTITION OF "log.all" DEFAULT;
CREATE TABLE copied (LIKE "sales.2024" INCLUDING ALL);
CREATE TABLE ticket ("No." int CHECK ("No." > 0));
-- That release compared these arrays by bytes. The two rows with n = 1 exchange their unique keys.
CREATE DOMAIN word AS text COLLATE "en-x-icu";
CREATE TABLE phrase (w word[], bound word[], n int);
INSERT INTO phrase VALUES ('{a}', '{B}', 1), ('{B}', '{a}', 1), ('{D}', '{c}', 2), ('{c}', '{d}', 3);
CREATE INDEX ON phrase (n) WHERE w < bound;
CREATE UNIQUE INDEX ON phrase ((w < bound), n);
CREATE MATERIALIZED VIEW phrases AS TABLE phrase;
CREATE INDEX ON phrases ((w < bound));
