import { integer, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { bytes, count, time } from "../format";
import { Card, type PageProps, code } from "../widgets";

function RangeList({ condition = "" }: { condition?: string }) {
  const source = useRows(`
    SELECT range, coalesce(start_key, '(start)') AS start_key, coalesce(end_key, '(end)') AS end_key,
    leaseholder, array_to_string(replicas, ', ') AS replicas, bytes FROM orrery.ranges ${condition}`, 30);
  return (
    <Card title="Ranges in key order" note="Small tables share a range.">
      <DataTable source={source} empty="No ranges." columns={[
        column("range", "Range"), column("start_key", "From", code), column("end_key", "To", code),
        number("leaseholder", "Leaseholder"), column("replicas", "Replicas"), number("bytes", "Size", bytes)]} />
    </Card>
  );
}

function Table({ oid }: { oid: string }) {
  const columns = useRows(`SELECT attrelid::regclass AS relation, attname, format_type(atttypid, atttypmod) AS type,
    CASE WHEN attnotnull THEN 'NOT NULL' END AS nulls
    FROM pg_attribute WHERE attrelid = ${oid} AND attnum > 0 AND NOT attisdropped ORDER BY attnum`, 60);
  const indexes = useRows(`SELECT pg_get_indexdef(indexrelid) AS definition, idx_scan
    FROM pg_stat_user_indexes WHERE relid = ${oid}`);
  return <>
    <Card title={columns.data?.[0]?.relation ?? "Columns"}>
      <DataTable source={columns} empty="This database has no such table."
        columns={[column("attname", "Column"), column("type", "Type", code), column("nulls", "Constraint")]} />
    </Card>
    <Card title="Indexes">
      <DataTable source={indexes} empty="No indexes."
        columns={[column("definition", "Definition", code), number("idx_scan", "Scans")]} />
    </Card>
    <RangeList condition={`WHERE ${oid} = ANY (relations)`} />
  </>;
}

function TableList() {
  const source = useRows(`SELECT relid, schemaname, relname, n_live_tup, seq_scan, idx_scan,
    greatest(last_analyze, last_autoanalyze) AS analyzed FROM pg_stat_user_tables ORDER BY n_live_tup DESC, 2, 3`, 30);
  return (
    <Card title="Tables of this database" note="Rows are as of the last ANALYZE.">
      <DataTable source={source} empty="This database has no tables." columns={[
        column("relname", "Table", (name, row) => <a href={`#/tables/${row.relid}`}>{name}</a>),
        column("schemaname", "Schema"), { ...number("n_live_tup", "Rows"), show: (n, row) => count(row.analyzed && n) },
        number("seq_scan", "Sequential scans"), number("idx_scan", "Index scans"),
        column("analyzed", "Analyzed", time)]} />
    </Card>
  );
}

export const Tables = ({ path: [oid] }: PageProps) => (oid ? <Table oid={integer(oid)} /> : <TableList />);
export const Ranges = () => <RangeList />;
