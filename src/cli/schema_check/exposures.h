// Finds the objects of a database whose results can differ from PostgreSQL's without an error
// (docs/guide/postgresql.md, "Different results").
#pragma once

namespace orrery::cli {

// Runs on PostgreSQL and on OrreryDB. Each row has a difference and the names of the objects that are exposed to it.
inline constexpr char kExposuresQuery[] = R"sql(
WITH own AS (
  SELECT oid, oid::regclass::text AS name, relkind FROM pg_class
  WHERE oid >= 16384 AND relnamespace::regnamespace::text !~ '^(pg_|information_schema$)'
    AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')),
code (name, body) AS (
  SELECT oid::regprocedure::text, pg_get_functiondef(oid) FROM pg_proc
  WHERE oid >= 16384 AND prokind IN ('f', 'p') AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype IN ('e', 'i'))
  UNION ALL SELECT name, pg_get_viewdef(oid) FROM own WHERE relkind IN ('v', 'm')),
patterns (difference, present, absent) AS (VALUES
  ('without ORDER BY, rows come in the order of their key and not of their insertion',
   '\m(limit\s+\w|(string|array|jsonb?)_agg\s*\()', '\morder\s+by\M'),
  ('xmin, xmax and ctid are not transaction IDs or positions', '\m(xmin|xmax|ctid)\M', '^$'),
  ('a snapshot lists only the transactions that have requested an ID', '\m(pg|txid)_current_snapshot\M', '^$'),
  ('a change in WITH can run ahead of the query that reads it', '\mas\s*\(\s*(insert|update|delete)\M', '^$'),
  ('to_char() always uses the C locale', '\mto_char\s*\([^;'']*''[^'']*(TM|9[GD][09]|L9)', '^$')),
exposed (difference, name) AS (
  SELECT difference, name FROM code JOIN patterns ON body ~* present AND body !~* absent
  UNION SELECT 'a waiting UPDATE or DELETE also acts on a row that is deleted and inserted again', name
  FROM (SELECT name, regexp_matches(lower(body), '\mdelete\s+from\s+([\w.]+)', 'g') FROM code
        INTERSECT SELECT name, regexp_matches(lower(body), '\minsert\s+into\s+([\w.]+)', 'g') FROM code) renewed
  UNION SELECT 'CLUSTER does not change the order of rows', name
  FROM own JOIN pg_index ON indrelid = own.oid WHERE indisclustered AND NOT indisprimary
  UNION SELECT 'keys from the clock are ordered only as well as the clocks of the nodes agree', name
  FROM own JOIN pg_index ON indrelid = own.oid JOIN pg_attrdef ON adrelid = own.oid AND adnum = ANY (indkey)
  WHERE indisprimary AND pg_get_expr(adbin, adrelid) ~* '\m(now|\w+_timestamp|localtimestamp|uuidv7)\M'
  UNION SELECT 'with CACHE, sequence values are not ordered across nodes', name
  FROM own JOIN pg_sequence ON seqrelid = own.oid WHERE seqcache > 1
  UNION SELECT 'money always has the format and the two decimals of the C locale', name
  FROM own JOIN pg_attribute ON attrelid = own.oid WHERE relkind IN ('r', 'p') AND atttypid = 'money'::regtype
  UNION SELECT 'the rows of a SELECT in a rule are discarded', format('%I.%I', schemaname, tablename)
  FROM pg_rules WHERE schemaname <> 'pg_catalog' AND definition ~ '(DO|INSTEAD|;)[\s(]+SELECT\M')
SELECT difference, string_agg(name, ', ' ORDER BY name) FROM exposed GROUP BY difference ORDER BY difference)sql";

}  // namespace orrery::cli
