// pgx: a pool, the cache of prepared statements, binary values of every kind, CopyFrom, batches, nested transactions,
// cancellation, notifications; and the same server through database/sql.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"reflect"
	"sync"
	"time"

	"github.com/jackc/pgconn"
	"github.com/jackc/pgtype"
	"github.com/jackc/pgx/v4"
	"github.com/jackc/pgx/v4/pgxpool"
	_ "github.com/jackc/pgx/v4/stdlib"
)

var background = context.Background()

// What all kinds of connections of pgx can do.
type querier interface {
	QueryRow(context.Context, string, ...interface{}) pgx.Row
	Exec(context.Context, string, ...interface{}) (pgconn.CommandTag, error)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func check(what string, got, wanted interface{}) {
	if !reflect.DeepEqual(got, wanted) {
		panic(fmt.Sprintf("%s: got %#v, not %#v", what, got, wanted))
	}
}

func run(db querier, statement string, arguments ...interface{}) string {
	tag, err := db.Exec(background, statement, arguments...)
	if err != nil {
		panic(fmt.Sprintf("%s: %v", statement, err))
	}
	return tag.String()
}

// The only value of the only row.
func number(db querier, query string, arguments ...interface{}) (value int64) {
	if err := db.QueryRow(background, query, arguments...).Scan(&value); err != nil {
		panic(fmt.Sprintf("%s: %v", query, err))
	}
	return value
}

func fault(what string, err error, code string) *pgconn.PgError {
	var told *pgconn.PgError
	if !errors.As(err, &told) {
		panic(fmt.Sprintf("%s: %v is no error of the server", what, err))
	}
	check(what, told.Code, code)
	return told
}

// One value of each type, as an application has it, and NULL in its place.
func values(db *pgx.Conn) {
	noon := time.Date(2021, 3, 4, 12, 30, 15, 123456000, time.UTC)
	_, network, _ := net.ParseCIDR("10.1.0.0/16")
	kinds := []struct {
		typeName string
		value    interface{}
	}{
		{"bool", true}, {"int2", int16(-7)}, {"int4", int32(1 << 30)}, {"int8", int64(-1 << 60)},
		{"float4", float32(1.5)}, {"float8", -2.25e300}, {"text", "naïve\\ 'x'"}, {"varchar(20)", "ü"},
		{"bytea", []byte{0, 255, 10}}, {"date", time.Date(2020, 2, 29, 0, 0, 0, 0, time.UTC)}, {"timestamp", noon},
		{"uuid", [16]byte{1, 2, 15: 9}}, {"cidr", *network},
		{"macaddr", net.HardwareAddr{8, 0, 43, 1, 2, 3}},
		{"jsonb", map[string]interface{}{"a": []interface{}{1.0, nil, "x"}}}, {"json", []interface{}{true, "ü"}},
		{"bool[]", []bool{true, false}}, {"int4[]", []int32{1, 2, 3}}, {"int8[]", []int64{}},
		{"text[]", []string{"a", `b,"c"`, "NULL"}}, {"float8[]", []float64{0.5}}, {"bytea[]", [][]byte{{1}, {}}},
		{"timestamp[]", []time.Time{noon}}, {"int4[][]", [][]int32{{1, 2}, {3, 4}}},
	}
	for i, kind := range kinds {
		table := fmt.Sprint("pgx_kind_", i)
		run(db, "CREATE TEMPORARY TABLE "+table+" (v "+kind.typeName+")")
		run(db, "INSERT INTO "+table+" VALUES ($1), ($2)", kind.value, nil)
		got := reflect.New(reflect.TypeOf(kind.value))
		must(db.QueryRow(background, "SELECT v FROM "+table+" WHERE v IS NOT NULL").Scan(got.Interface()))
		check(kind.typeName, got.Elem().Interface(), kind.value)
		missing := reflect.New(reflect.PtrTo(got.Elem().Type()))
		must(db.QueryRow(background, "SELECT v FROM "+table+" WHERE v IS NULL").Scan(missing.Interface()))
		check("NULL of "+kind.typeName, missing.Elem().IsNil(), true)
	}
}

// Values that Go has no type of its own for. Scanned from the binary format, and compared with what the server writes.
func valuesOfPgx(db *pgx.Conn) {
	kinds := []struct {
		written string
		value   interface{ pgtype.Value }
	}{
		{"'123456789012345678901234567890.0012'::numeric", &pgtype.Numeric{}}, {"'-0.00001'::numeric", &pgtype.Numeric{}},
		{"'1 year 2 days 03:04:05.6'::interval", &pgtype.Interval{}}, {"'23:59:59.5'::time", &pgtype.Time{}},
		{"'2021-01-01 12:00+02'::timestamptz", &pgtype.Timestamptz{}}, {"'infinity'::timestamptz", &pgtype.Timestamptz{}},
		{"'-infinity'::date", &pgtype.Date{}}, {"'192.168.1.7/24'::inet", &pgtype.Inet{}},
		{"'2001:db8::1'::inet", &pgtype.Inet{}}, {"'10110'::varbit", &pgtype.Varbit{}}, {"'101'::bit(3)", &pgtype.Bit{}},
		{"'{1,NULL,3.50}'::numeric[]", &pgtype.NumericArray{}}, {"'{{a,b},{NULL,d}}'::text[]", &pgtype.TextArray{}},
		{"'[0:1]={7,8}'::int4[]", &pgtype.Int4Array{}}, {"'x'::bpchar(3)", &pgtype.BPChar{}},
		{"'a'::\"char\"", &pgtype.QChar{}}, {"'pg_class'::name", &pgtype.Name{}}, {"'4294967295'::oid", &pgtype.OIDValue{}},
	}
	for _, kind := range kinds {
		must(db.QueryRow(background, "SELECT "+kind.written).Scan(kind.value))
		var same bool
		must(db.QueryRow(background, "SELECT $1 IS NOT DISTINCT FROM "+kind.written, kind.value).Scan(&same))
		check(kind.written+" sent back", same, true)
	}
	check("numeric", kinds[0].value.(*pgtype.Numeric).Exp, int32(-4))
	third := new(big.Rat)
	must(kinds[1].value.AssignTo(&third))
	check("small numeric", third.Cmp(big.NewRat(-1, 100000)), 0)
}

func ownTypes(db *pgx.Conn) {
	run(db, "CREATE TYPE pgx_mood AS ENUM ('sad', 'ok')")
	run(db, "CREATE TYPE pgx_point AS (x int, m text)")
	var oid uint32
	must(db.QueryRow(background, "SELECT 'pgx_point'::regtype::oid").Scan(&oid))
	point, err := pgtype.NewCompositeType("pgx_point",
		[]pgtype.CompositeTypeField{{Name: "x", OID: pgtype.Int4OID}, {Name: "m", OID: pgtype.TextOID}}, db.ConnInfo())
	must(err)
	db.ConnInfo().RegisterDataType(pgtype.DataType{Value: point, Name: "pgx_point", OID: oid})
	run(db, "CREATE TABLE pgx_own (m pgx_mood PRIMARY KEY, p pgx_point)")
	must(point.Set([]interface{}{int32(5), "five"}))
	run(db, "INSERT INTO pgx_own VALUES ($1, $2)", "ok", point)
	var mood, m string
	var x int32
	must(db.QueryRow(background, "SELECT m, p FROM pgx_own WHERE m = $1", "ok").Scan(&mood, pgtype.CompositeFields{&x, &m}))
	check("own types", []interface{}{mood, x, m}, []interface{}{"ok", int32(5), "five"})
	_, err = db.Exec(background, "INSERT INTO pgx_own (m) VALUES ($1)", "angry")
	fault("a value outside of the enum", err, "22P02")
}

func copies(db *pgx.Conn) {
	rows := [][]interface{}{}
	for i := 1; i <= 1000; i++ {
		rows = append(rows, []interface{}{int32(i), fmt.Sprint("n", i), map[string]int{"i": i}})
	}
	copied, err := db.CopyFrom(background, pgx.Identifier{"public", "with_pgx"}, []string{"id", "n", "doc"},
		pgx.CopyFromRows(rows))
	must(err)
	check("rows copied", copied, int64(1000))
	check("sum", number(db, "SELECT sum((doc->>'i')::int) FROM with_pgx WHERE n = 'n' || id"), int64(500500))
	_, err = db.CopyFrom(background, pgx.Identifier{"with_pgx"}, []string{"id"}, pgx.CopyFromRows(rows[:0:0]))
	must(err)
	twice := [][]interface{}{{int32(2000)}, {int32(7)}}
	_, err = db.CopyFrom(background, pgx.Identifier{"with_pgx"}, []string{"id"}, pgx.CopyFromRows(twice))
	told := fault("a duplicate key", err, "23505")
	check("its fields", []string{told.SchemaName, told.TableName, told.ConstraintName, told.Detail},
		[]string{"public", "with_pgx", "with_pgx_pkey", "Key (id)=(7) already exists."})
	check("rows of a copy that failed", number(db, "SELECT count(*) FROM with_pgx WHERE id = 2000"), int64(0))
}

func batches(db *pgx.Conn) {
	batch := &pgx.Batch{}
	for i := 1; i <= 50; i++ {
		batch.Queue("UPDATE with_pgx SET n = $2 WHERE id = $1", i, "changed")
	}
	batch.Queue("SELECT count(*) FROM with_pgx WHERE n = $1", "changed")
	results := db.SendBatch(background, batch)
	for i := 1; i <= 50; i++ {
		tag, err := results.Exec()
		must(err)
		check("rows of an update", tag.RowsAffected(), int64(1))
	}
	var count int
	must(results.QueryRow().Scan(&count))
	check("rows seen in the batch", count, 50)
	must(results.Close())

	// A batch is one transaction: what fails takes along what came before.
	batch = &pgx.Batch{}
	batch.Queue("DELETE FROM with_pgx")
	batch.Queue("SELECT 1 / $1::int", 0)
	results = db.SendBatch(background, batch)
	_, err := results.Exec()
	must(err)
	_, err = results.Exec()
	fault("division in a batch", err, "22012")
	fault("its end", results.Close(), "22012")
	check("rows after it", number(db, "SELECT count(*) FROM with_pgx"), int64(1000))
}

func transactions(db *pgx.Conn) {
	must(db.BeginFunc(background, func(tx pgx.Tx) error {
		run(tx, "UPDATE with_pgx SET n = 'outer' WHERE id = 1")
		inner, err := tx.Begin(background) // a savepoint
		must(err)
		_, err = inner.Exec(background, "INSERT INTO with_pgx (id) VALUES (1)")
		fault("a duplicate key", err, "23505")
		_, err = inner.Exec(background, "SELECT 1")
		fault("after it", err, "25P02")
		return inner.Rollback(background)
	}))
	check("kept", number(db, "SELECT count(*) FROM with_pgx WHERE n = 'outer'"), int64(1))
	for _, level := range []pgx.TxIsoLevel{pgx.Serializable, pgx.RepeatableRead, pgx.ReadCommitted} {
		options := pgx.TxOptions{IsoLevel: level, AccessMode: pgx.ReadOnly, DeferrableMode: pgx.Deferrable}
		tx, err := db.BeginTx(background, options)
		must(err)
		var told string
		must(tx.QueryRow(background, "SHOW transaction_isolation").Scan(&told))
		check("level", told, string(level))
		_, err = tx.Exec(background, "DELETE FROM with_pgx")
		fault("a change where none may be", err, "25006")
		check("COMMIT of a failed transaction", errors.Is(tx.Commit(background), pgx.ErrTxCommitRollback), true)
	}
}

// A plan that is kept by name has columns of its own: pgx forgets it when the server says so.
func statements(db *pgx.Conn) {
	_, err := db.Prepare(background, "by_id", "SELECT n FROM with_pgx WHERE id = $1")
	must(err)
	var name string
	must(db.QueryRow(background, "by_id", 77).Scan(&name))
	check("by name", name, "n77")
	must(db.Deallocate(background, "by_id"))
	check("no row", db.QueryRow(background, "SELECT n FROM with_pgx WHERE id = $1", -1).Scan(&name), pgx.ErrNoRows)

	columns := func() int {
		rows, err := db.Query(background, "SELECT * FROM with_pgx WHERE id = $1", 1)
		must(err)
		defer rows.Close()
		for rows.Next() {
			values, err := rows.Values()
			must(err)
			return len(values)
		}
		fault("a plan of before", rows.Err(), "0A000")
		return -1
	}
	found := []int{columns(), columns()}
	run(db, "ALTER TABLE with_pgx ADD COLUMN more int DEFAULT 5")
	check("columns", append(found, columns(), columns()), []int{3, 3, -1, 4})
	check("simple protocol", number(db, "SELECT $1::int8 + $2", pgx.QuerySimpleProtocol(true), -1, -2), int64(-3))
	_, err = db.Exec(background, "SELECT nothing FROM with_pgx")
	check("position", fault("an unknown column", err, "42703").Position, int32(8))
}

func cancellation(pool *pgxpool.Pool) {
	short, stop := context.WithTimeout(background, 100*time.Millisecond)
	defer stop()
	_, err := pool.Exec(short, "SELECT pg_sleep(30) /* given up */")
	check("given up", pgconn.Timeout(err), true)
	const running = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE '%/* given ' || 'up */'"
	for number(pool, running) > 0 { // the test has a deadline
		time.Sleep(10 * time.Millisecond)
	}
	one, err := pool.Acquire(background)
	must(err)
	defer one.Release()
	time.AfterFunc(100*time.Millisecond, func() { must(one.Conn().PgConn().CancelRequest(background)) })
	_, err = one.Exec(background, "SELECT pg_sleep(30)")
	fault("cancelled", err, "57014")
	check("the connection lives on", number(one, "SELECT 5"), int64(5))
}

func notifications(pool *pgxpool.Pool) {
	listener, err := pool.Acquire(background)
	must(err)
	defer listener.Release()
	run(listener, "LISTEN pgx_news")
	run(pool, "SELECT pg_notify('pgx_news', $1)", "it's there")
	limited, stop := context.WithTimeout(background, 20*time.Second)
	defer stop()
	news, err := listener.Conn().WaitForNotification(limited)
	must(err)
	check("news", []string{news.Channel, news.Payload}, []string{"pgx_news", "it's there"})
	run(listener, "UNLISTEN *")
}

// Many at once, who all change one row.
func pooled(pool *pgxpool.Pool) {
	run(pool, "CREATE TABLE pgx_count (id int PRIMARY KEY, n int NOT NULL)")
	run(pool, "INSERT INTO pgx_count VALUES (1, 0)")
	var all sync.WaitGroup
	for i := 0; i < 20; i++ {
		all.Add(1)
		go func() {
			defer all.Done()
			for {
				err := pool.BeginTxFunc(background, pgx.TxOptions{IsoLevel: pgx.Serializable}, func(tx pgx.Tx) error {
					var n int
					if err := tx.QueryRow(background, "SELECT n FROM pgx_count WHERE id = 1").Scan(&n); err != nil {
						return err
					}
					_, err := tx.Exec(background, "UPDATE pgx_count SET n = $1 WHERE id = 1", n+1)
					return err
				})
				if err == nil {
					return
				}
				fault("a conflict", err, "40001")
			}
		}()
	}
	all.Wait()
	check("counted", number(pool, "SELECT n FROM pgx_count"), int64(20))
}

func standardLibrary(url string) {
	db, err := sql.Open("pgx", url)
	must(err)
	defer db.Close()
	tx, err := db.BeginTx(background, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
	must(err)
	insert, err := tx.Prepare("INSERT INTO with_pgx (id, n) VALUES ($1, $2) RETURNING id")
	must(err)
	for _, name := range []sql.NullString{{String: "x", Valid: true}, {}} {
		var id int
		must(insert.QueryRow(3000+len(name.String), name).Scan(&id))
		check("returned", id, 3000+len(name.String))
	}
	must(tx.Commit())
	rows, err := db.Query("SELECT n, now(), 1.50::numeric FROM with_pgx WHERE id >= $1 ORDER BY id", 3000)
	must(err)
	defer rows.Close()
	found := []sql.NullString{}
	for rows.Next() {
		var name sql.NullString
		var now time.Time
		var price string
		must(rows.Scan(&name, &now, &price))
		check("numeric", price, "1.50")
		found = append(found, name)
	}
	must(rows.Err())
	check("rows", found, []sql.NullString{{}, {String: "x", Valid: true}})
	check("no row", db.QueryRow("SELECT 1 WHERE false").Scan(new(int)), sql.ErrNoRows)
}

func main() {
	url := "postgres://postgres@127.0.0.1:" + os.Args[1] + "/postgres?sslmode=disable"
	db, err := pgx.Connect(background, url)
	must(err)
	run(db, "CREATE TABLE with_pgx (id int PRIMARY KEY, n text, doc jsonb)")
	values(db)
	valuesOfPgx(db)
	ownTypes(db)
	copies(db)
	batches(db)
	transactions(db)
	statements(db)
	must(db.Close(background))
	pool, err := pgxpool.Connect(background, url+"&pool_max_conns=4")
	must(err)
	defer pool.Close()
	cancellation(pool)
	notifications(pool)
	pooled(pool)
	standardLibrary(url)
}
