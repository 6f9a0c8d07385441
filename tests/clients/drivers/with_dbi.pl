# DBD::Pg: typed parameters, COPY, savepoints, and what it reads of the catalog.
use strict;
use warnings;
use DBI;
use DBD::Pg qw(:pg_types);

my $place = "dbi:Pg:host=127.0.0.1;port=$ARGV[0];dbname=postgres";
my $db = DBI->connect($place, 'postgres', '', {RaiseError => 1, PrintError => 0});

sub check {
    my ($what, $got, $wanted) = @_;
    die "$what: got $got, not $wanted\n" if $got ne $wanted;
}
sub rows { return join ';', map { join ',', map { $_ // 'NULL' } @$_ } @{$_[0]} }

$db->do("CREATE TABLE with_dbi (id int PRIMARY KEY, n varchar(20) NOT NULL DEFAULT 'x', b bytea, a int[],
         num numeric(10,2))");
my $insert = $db->prepare('INSERT INTO with_dbi VALUES (?, ?, ?, ?, ?)');
$insert->bind_param(3, undef, {pg_type => PG_BYTEA});
$insert->execute(1, 'one', "\0\xff", [1, 2], '1.5');
my $row = $db->selectrow_arrayref('SELECT n, b, a, num FROM with_dbi WHERE id = ?', undef, 1);
check('row', "$row->[0] " . unpack('H*', $row->[1]) . " @{$row->[2]} $row->[3]", 'one 00ff 1 2 1.50');

my $tables = $db->table_info(undef, 'public', 'with_dbi', 'TABLE')->fetchall_arrayref([1, 2, 3]);
check('tables', rows($tables), 'public,with_dbi,TABLE');
my $columns = $db->column_info(undef, 'public', 'with_dbi', undef)->fetchall_arrayref([3, 5, 12, 17]);
check('columns', rows($columns), "id,integer,NULL,NO;n,character varying,'x'::character varying,NO;b,bytea,NULL,YES;"
    . 'a,integer[],NULL,YES;num,numeric,NULL,YES');
check('key', join(',', $db->primary_key(undef, 'public', 'with_dbi')), 'id');

eval { $db->do('INSERT INTO with_dbi (id) VALUES (1)') };
check('error', $db->state, '23505');
$db->begin_work;
$db->do('INSERT INTO with_dbi (id) VALUES (5)');
$db->pg_savepoint('here');
$db->do('INSERT INTO with_dbi (id) VALUES (6)');
$db->pg_rollback_to('here');
$db->commit;
$db->do('COPY with_dbi (id, n) FROM STDIN');
$db->pg_putcopydata("7\tseven\n");
$db->pg_putcopyend;
check('rows', rows($db->selectall_arrayref('SELECT id, n FROM with_dbi ORDER BY id')), '1,one;5,x;7,seven');
$db->disconnect;
