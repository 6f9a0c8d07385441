-- The schema of routines.py. routines.tar.xz is a backup of it at cluster version 14.
CREATE TABLE items (id int PRIMARY KEY, n int, touched bool);
CREATE TABLE log (what text, item jsonb);
CREATE TABLE counter (id int PRIMARY KEY, n int);
INSERT INTO counter VALUES (1, 0);
CREATE SEQUENCE attempts;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.touched := true; RETURN NEW; END $$;
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = public AS $$
BEGIN
  PERFORM nextval('attempts'), pg_notify('items', NEW.id || ':' || NEW.n);
  EXECUTE format('INSERT INTO %I VALUES ($1, $2)', TG_ARGV[0]) USING TG_OP, to_jsonb(NEW);
  UPDATE counter SET n = n + 1;
  RETURN NULL;
END $$;
CREATE TRIGGER touch BEFORE INSERT OR UPDATE OF n ON items FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION touch();
CREATE TRIGGER audit AFTER INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION audit('log');
CREATE FUNCTION plus(a int, b int = 1) RETURNS int IMMUTABLE RETURN a + b;
CREATE FUNCTION amount(item items) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN item.n; END';
CREATE AGGREGATE total(int) (sfunc = plus, stype = int, initcond = 0);
CREATE OPERATOR ## (function = plus, leftarg = int, rightarg = int);
CREATE INDEX ON items (plus(n));
CREATE VIEW summary AS SELECT total(amount(items)) ## 100 AS n FROM items;
