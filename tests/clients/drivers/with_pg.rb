# Ruby's pg: parameters, results by type, COPY, single rows, a pipeline, an encoding of its own.
require 'pg'

def check(what, got, wanted)
  raise "#{what}: got #{got.inspect}, not #{wanted.inspect}" unless got == wanted
end

db = PG.connect(host: '127.0.0.1', port: ARGV[0], user: 'postgres', dbname: 'postgres')
db.exec('CREATE TABLE with_pg (id int PRIMARY KEY, n text, a int[], b bytea)')
db.exec_params('INSERT INTO with_pg VALUES ($1, $2, $3, $4)', [1, 'naï', '{1,2}', { value: "\0\xff".b, format: 1 }])
db.prepare('by_id', 'SELECT * FROM with_pg WHERE id = $1')
check('row', db.exec_prepared('by_id', [1]).values, [['1', 'naï', '{1,2}', '\\x00ff']])
described = db.describe_prepared('by_id')
check('description', [described.nparams, described.nfields, described.ftype(1)], [1, 4, 25])

db.copy_data('COPY with_pg (id, n) FROM STDIN') { db.put_copy_data("5\tx\n6\ty\n") }
begin
  db.exec('INSERT INTO with_pg (id) VALUES (1)')
  raise 'a duplicate key was accepted'
rescue PG::UniqueViolation => e
  check('constraint', e.result.error_field(PG::PG_DIAG_CONSTRAINT_NAME), 'with_pg_pkey')
end

db.send_query('SELECT id FROM with_pg ORDER BY id')
db.set_single_row_mode
rows = []
while (result = db.get_result)
  rows.concat(result.column_values(0))
end
check('single rows', rows, %w[1 5 6])

db.type_map_for_results = PG::BasicTypeMapForResults.new(db) # reads pg_type
check('types', db.exec("SELECT 1, 1.5::float8, true, '{1,2}'::int[], '2020-01-01'::date").values,
      [[1, 1.5, true, [1, 2], Date.new(2020, 1, 1)]])

db.set_client_encoding('WIN1252')
answer = db.exec("SELECT '€ ' || n FROM with_pg WHERE id = 1".encode('Windows-1252')).getvalue(0, 0)
check('encoding', [answer.encoding, answer.encode('UTF-8')], [Encoding::Windows_1252, '€ naï'])
db.close
