-- ranges.tar.xz is a store at cluster version 17 after these statements and `dbctl range merge 4`.
CREATE TABLE shards (id int PRIMARY KEY WITH (buckets = 4), code text UNIQUE WITH (buckets = 3));
INSERT INTO shards SELECT i, 'c' || i FROM generate_series(1, 40) i;
ALTER TABLE shards SPLIT AT VALUES (1), (2), (3);
ALTER TABLE shards UNSPLIT AT VALUES (3);
