\transaction go_home 3
\set me random(1, 2)
BEGIN;
SELECT count(*) AS others FROM doctors WHERE on_call AND id <> :me \gset
\sleep 20 ms
UPDATE doctors SET on_call = false WHERE id = :me AND :others > 0;
COMMIT;

\transaction new_shift
UPDATE doctors SET on_call = true;

\invariant a doctor is on call
SELECT bool_or(on_call) FROM doctors;
