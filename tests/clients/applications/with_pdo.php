<?php
// PDO and PHP's pgsql functions: prepared statements of both kinds, fetch modes, COPY, errors, tables' columns.
error_reporting(E_ALL);

function show(mixed ...$values): void
{
    array_walk_recursive($values, function (&$value) {
        $value = is_resource($value) ? stream_get_contents($value) : $value;
        if (is_string($value) && !preg_match('//u', $value)) {
            $value = 'hex ' . bin2hex($value);
        }
    });
    $json = fn ($value) => json_encode($value, JSON_UNESCAPED_UNICODE | JSON_UNESCAPED_SLASHES);
    echo implode(' ', array_map($json, $values)), "\n";
}

function refused(callable $action): void
{
    try {
        $action();
        show('accepted');
    } catch (PDOException $error) {
        show($error->errorInfo);
    }
}

function values(PDO $db): void
{
    $db->exec('CREATE TABLE kinds (id serial PRIMARY KEY, yes bool, large bigint, exact numeric(9,3), double float8,
        words varchar(20), fixed char(4), bytes bytea, at timestamp, list int[], doc json)');
    $insert = $db->prepare('INSERT INTO kinds (yes, large, exact, double, words, fixed, bytes, at, list, doc)
        VALUES (:yes, :large, :exact, :double, :words, :fixed, :bytes, :at, :list, :doc) RETURNING id');
    foreach ([true, false, null] as $yes) {
        $insert->bindValue('yes', $yes, PDO::PARAM_BOOL);
        $insert->bindValue('large', $yes === null ? null : PHP_INT_MAX, PDO::PARAM_INT);
        $insert->bindValue('exact', $yes === null ? null : '12.5');
        $insert->bindValue('double', $yes === null ? null : 0.1 + 0.2);
        $insert->bindValue('words', $yes === null ? null : 'naïve ☃');
        $insert->bindValue('fixed', $yes === null ? null : 'ab');
        $insert->bindValue('bytes', $yes === null ? null : "\0\xff'\\", PDO::PARAM_LOB);
        $insert->bindValue('at', $yes === null ? null : '2024-02-29 12:30');
        $insert->bindValue('list', $yes === null ? null : '{1,2}');
        $insert->bindValue('doc', $yes === null ? null : '{"a": [1, null]}');
        $insert->execute();
        show($insert->fetchColumn(), $db->lastInsertId(), $db->lastInsertId('kinds_id_seq'));
    }
    $all = $db->query('SELECT * FROM kinds ORDER BY id');
    foreach (range(0, $all->columnCount() - 1) as $number) {
        show(array_diff_key($all->getColumnMeta($number), ['pgsql:table_oid' => 0]));
    }
    foreach ($all as $row) {
        show($row);
    }
    show($db->query('SELECT yes, id FROM kinds ORDER BY id')->fetchAll(PDO::FETCH_KEY_PAIR));
    $words = $db->query('SELECT words, id FROM kinds WHERE words IS NOT NULL ORDER BY id');
    show($words->fetchAll(PDO::FETCH_GROUP | PDO::FETCH_COLUMN));
    show($db->query("SELECT 1 AS a, 'x'::text AS b")->fetchObject());
}

function transactions(PDO $db): void
{
    $db->beginTransaction();
    $db->exec('DELETE FROM kinds WHERE id = 1');
    show($db->inTransaction(), $db->rollBack(), $db->inTransaction());
    $db->beginTransaction();
    show($db->exec('UPDATE kinds SET yes = NOT yes'));
    $db->exec('SAVEPOINT here');
    refused(fn () => $db->exec('INSERT INTO kinds (id) VALUES (1)'));
    refused(fn () => $db->query('SELECT 1'));
    $db->exec('ROLLBACK TO here');
    $db->commit();
    show($db->query('SELECT count(*), count(yes) FROM kinds')->fetch(PDO::FETCH_NUM));
    $cursor = $db->prepare('SELECT id FROM kinds ORDER BY id', [PDO::ATTR_CURSOR => PDO::CURSOR_SCROLL]);
    $db->beginTransaction();
    $cursor->execute();
    $move = fn ($where) => $cursor->fetch(PDO::FETCH_NUM, $where);
    show($cursor->fetchColumn(), $move(PDO::FETCH_ORI_LAST), $move(PDO::FETCH_ORI_PRIOR));
    $cursor->closeCursor();
    $db->commit();
}

function errors(PDO $db): void
{
    refused(fn () => $db->query('SELECT wat FROM kinds'));
    refused(fn () => $db->prepare('SELECT ?::int')->execute(['x']));
    refused(fn () => $db->prepare('SELECT 1 / ?::int')->execute([0]));
    refused(fn () => $db->prepare('INSERT INTO kinds (words) VALUES (?)')->execute([str_repeat('x', 21)]));
    refused(fn () => $db->exec('SELEC'));
}

function copies(PDO $db): void
{
    show($db->pgsqlCopyFromArray('kinds', ["7\tseven", "8\t\\N"], "\t", '\\\\N', 'id, words'));
    show($db->pgsqlCopyToArray('kinds', ';', 'none', 'id, words, list'));
    $db->exec('LISTEN news');
    $db->exec("NOTIFY news, 'hello'");
    show(array_diff_key($db->pgsqlGetNotify(PDO::FETCH_ASSOC, 1000), ['pid' => 0]));
}

function functions(string $port): void
{
    $db = pg_connect("host=127.0.0.1 port=$port user=postgres dbname=postgres");
    show(pg_version($db)['client_encoding'], pg_parameter_status($db, 'standard_conforming_strings'));
    show(pg_fetch_all(pg_query_params($db, 'SELECT $1::int + 1 AS next, $2 AS word', [1, 'x'])));
    show(array_map(fn ($column) => array_diff_key($column, ['array dims' => 0]), pg_meta_data($db, 'kinds')));
    $row = ['id' => 20, 'words' => "it's", 'yes' => 'true', 'at' => '2024-01-02 03:04:05'];
    show(pg_insert($db, 'kinds', $row, PGSQL_DML_STRING));
    show(pg_select($db, 'kinds', ['id' => 7]), pg_update($db, 'kinds', ['words' => 'eight'], ['id' => 8]));
    $result = pg_query($db, 'SELECT id, words FROM kinds ORDER BY id');
    show(pg_field_table($result, 0), pg_field_type($result, 1), pg_field_size($result, 0), pg_num_rows($result));
    pg_send_query($db, 'INSERT INTO kinds (id) VALUES (7)');
    $failed = pg_get_result($db);
    show(pg_result_error_field($failed, PGSQL_DIAG_SQLSTATE), pg_result_error_field($failed, PGSQL_DIAG_MESSAGE_DETAIL));
}

$port = $argv[1];
$place = "pgsql:host=127.0.0.1;port=$port;dbname=postgres";
foreach ([[], [PDO::ATTR_EMULATE_PREPARES => true], [PDO::PGSQL_ATTR_DISABLE_PREPARES => true]] as $options) {
    $db = new PDO($place, 'postgres', '', $options + [PDO::ATTR_DEFAULT_FETCH_MODE => PDO::FETCH_ASSOC]);
    show($options, $db->getAttribute(PDO::ATTR_SERVER_VERSION) >= '15', $db->getAttribute(PDO::ATTR_CONNECTION_STATUS));
    values($db);
    transactions($db);
    errors($db);
    copies($db);
    functions($port);
    $db->exec('DROP TABLE kinds');
}
