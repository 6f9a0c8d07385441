\pset footer off
\echo What sold best
SELECT t.name, count(*) AS sold, sum(l.unit_price * l.quantity) AS earned
FROM invoice_line l JOIN track t USING (track_id) GROUP BY t.track_id, t.name ORDER BY sold DESC, t.name LIMIT 8;
\echo Genres by earnings, with their share
SELECT g.name, sum(l.unit_price * l.quantity) AS earned,
       round(100 * sum(l.unit_price * l.quantity) / sum(sum(l.unit_price * l.quantity)) OVER (), 2) AS percent
FROM genre g JOIN track t ON t.genre_id = g.genre_id JOIN invoice_line l ON l.track_id = t.track_id
GROUP BY g.genre_id, g.name ORDER BY earned DESC, g.name;
\echo Each country: customers, and its best one
SELECT * FROM (
  SELECT c.country, count(*) OVER (PARTITION BY c.country) AS customers, c.last_name, sum(i.total) AS spent,
         rank() OVER (PARTITION BY c.country ORDER BY sum(i.total) DESC, c.customer_id) AS place
  FROM customer c JOIN invoice i USING (customer_id) GROUP BY c.customer_id, c.country, c.last_name) ranked
WHERE place = 1 ORDER BY country;
\echo Artists without an album
SELECT count(*), min(name), max(name) FROM artist a WHERE NOT EXISTS (SELECT FROM album WHERE artist_id = a.artist_id);
\echo Long albums
SELECT ar.name, al.title, count(*), sum(t.milliseconds) * interval '1 millisecond' AS length
FROM album al NATURAL JOIN artist ar JOIN track t USING (album_id)
GROUP BY al.album_id, ar.name, al.title HAVING sum(t.milliseconds) > 5000000 ORDER BY length DESC, title LIMIT 12;
\echo Who reports to whom
SELECT e.first_name, e.title, coalesce(b.first_name, '-') AS boss, extract(year FROM age(e.hire_date, e.birth_date)) AS hired_at
FROM employee e LEFT JOIN employee b ON b.employee_id = e.reports_to ORDER BY e.employee_id;
\echo Sales by month and agent
SELECT to_char(date_trunc('quarter', i.invoice_date), 'YYYY "Q"Q') AS quarter, e.last_name, count(*), sum(i.total)
FROM invoice i JOIN customer c USING (customer_id) JOIN employee e ON e.employee_id = c.support_rep_id
GROUP BY 1, 2 ORDER BY 1, 2;
\echo One track by its key, one album by its index
SELECT name, composer, unit_price FROM track WHERE track_id = 2003;
SELECT track_id, name FROM track WHERE album_id = 94 ORDER BY track_id;
\echo Playlists that share all their tracks
SELECT a.name, a.playlist_id, b.playlist_id AS other, count(*)
FROM playlist_track x JOIN playlist_track y ON x.track_id = y.track_id AND x.playlist_id < y.playlist_id
JOIN playlist a ON a.playlist_id = x.playlist_id JOIN playlist b ON b.playlist_id = y.playlist_id
GROUP BY 1, 2, 3
HAVING count(*) = (SELECT count(*) FROM playlist_track WHERE playlist_id = a.playlist_id) ORDER BY 2, 3;
\echo Composers of several genres
SELECT composer, array_agg(DISTINCT g.name ORDER BY g.name) AS genres FROM track JOIN genre g USING (genre_id)
WHERE composer IS NOT NULL GROUP BY composer HAVING count(DISTINCT genre_id) > 2 ORDER BY composer;
\echo Bought by nobody
SELECT count(*), sum(milliseconds) / 3600000 AS hours FROM track WHERE track_id NOT IN (SELECT track_id FROM invoice_line);
\echo Customers of one state or another
SELECT last_name, state, email FROM customer WHERE state IN ('CA', 'WA', 'SP') OR company LIKE 'Goo%' ORDER BY last_name;
\echo Invoices whose total is not that of their lines
SELECT invoice_id FROM invoice i WHERE total <> (SELECT sum(unit_price * quantity) FROM invoice_line WHERE invoice_id = i.invoice_id);
\echo A running total
SELECT invoice_id, invoice_date::date, total, sum(total) OVER (ORDER BY invoice_date, invoice_id) AS so_far
FROM invoice WHERE customer_id IN (1, 2) ORDER BY invoice_date, invoice_id;
\echo Words of titles
SELECT lower(word) AS word, count(*) FROM album, regexp_split_to_table(title, '\W+') AS word
WHERE length(word) > 4 GROUP BY 1 HAVING count(*) > 4 ORDER BY 2 DESC, 1;
\echo The median price and length by medium
SELECT m.name, count(t.track_id), percentile_cont(0.5) WITHIN GROUP (ORDER BY milliseconds) AS median
FROM media_type m LEFT JOIN track t USING (media_type_id) GROUP BY m.name ORDER BY m.name;
\echo Customers who bought in every year
SELECT last_name FROM customer c
WHERE (SELECT count(DISTINCT date_part('year', invoice_date)) FROM invoice i WHERE i.customer_id = c.customer_id) =
      (SELECT count(DISTINCT date_part('year', invoice_date)) FROM invoice) ORDER BY last_name;
\echo Artists in both halves of a union
(SELECT name FROM artist WHERE name LIKE 'A%' EXCEPT SELECT name FROM artist WHERE name > 'Ae') INTERSECT ALL
SELECT name FROM artist ORDER BY name;
\echo Changes, and what refuses them
BEGIN;
UPDATE track SET unit_price = unit_price + 0.10 FROM genre WHERE genre.genre_id = track.genre_id AND genre.name = 'Opera';
SELECT count(*), sum(unit_price) FROM track WHERE unit_price <> 0.99;
DELETE FROM artist WHERE artist_id = 1;
ROLLBACK;
INSERT INTO album VALUES (1000, 'Nobody''s', 9999);
INSERT INTO playlist_track VALUES (1, 1);
\echo The tables
\d
\d album
\d track
\d employee
\d playlist_track
