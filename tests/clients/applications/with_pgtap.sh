#!/bin/bash
# pgTAP, loaded as a script: checks of results and of the schema, of which some are meant to fail.
set -euo pipefail
psql -h 127.0.0.1 -p "$1" -U postgres -XqAt -v ON_ERROR_STOP=1 <<'SQL'
BEGIN;
\i /usr/share/postgresql/15/extension/pgtap.sql
CREATE TABLE parts (id int PRIMARY KEY, name varchar(20) NOT NULL DEFAULT 'new', parent int REFERENCES parts);
CREATE INDEX by_name ON parts (lower(name));
PREPARE ids AS SELECT id FROM parts ORDER BY id;
SELECT no_plan();
SELECT results_eq('INSERT INTO parts VALUES (1), (2) RETURNING id', 'VALUES (1), (2)');
SELECT results_eq('ids', ARRAY[1, 2]);
SELECT results_eq('ids', ARRAY[1, 3], 'differs in a row');
SELECT results_eq('ids', 'VALUES (1)', 'differs in length');
SELECT results_eq('ids', ARRAY['1', '2'], 'differs in type');
SELECT results_ne('EXECUTE ids', 'VALUES (2), (1)');
SELECT set_eq('ids', ARRAY[2, 1]);
SELECT bag_has('ids', 'VALUES (2), (2)', 'lacks a duplicate');
SELECT is_empty('SELECT * FROM parts WHERE id = 1', 'has a row');
SELECT throws_ok('INSERT INTO parts VALUES (1)', '23505');
SELECT columns_are('parts', ARRAY['id', 'name', 'parent']);
SELECT col_type_is('parts', 'name', 'character varying(20)');
SELECT col_default_is('parts', 'name', 'new');
SELECT fk_ok('parts', 'parent', 'parts', 'id');
SELECT has_index('parts', 'by_name', 'lower(name::text)');
SELECT function_returns('no_plan', 'setof boolean');
SELECT * FROM finish();
ROLLBACK;
SQL
