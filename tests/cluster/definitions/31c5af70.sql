-- What release 31c5af70 ran to make 31c5af70.tar.xz: its store, and a backup of it.
CREATE EXTENSION citext;
CREATE EXTENSION hstore;
CREATE SCHEMA depot;
CREATE COLLATION depot.local (provider = icu, locale = 'de');
CREATE TABLE member (id int PRIMARY KEY, login citext UNIQUE CHECK (login <> 'none'), h hstore, name varchar(9),
  early bool GENERATED ALWAYS AS (name COLLATE depot.local < 'z') STORED);
CREATE INDEX member_k ON member ((h -> 'k'));
CREATE UNIQUE INDEX member_name ON member (name) WHERE name IN ('ä', 'ö');
CREATE VIEW admins AS SELECT id, akeys(h) FROM member WHERE login = 'root' AND name COLLATE depot.local < 'z';
CREATE VIEW parsed AS SELECT r.id FROM json_populate_record(NULL::member, '{"id": 7}') r;
INSERT INTO member VALUES (1, 'Root', 'k=>1', 'ä');
