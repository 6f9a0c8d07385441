import { integer, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { bytes, count, time } from "../format";
import { Card, type PageProps, code, keyCode } from "../widgets";

function RangeList({ condition = "" }: { condition?: string }) {
  const source = useRows(`
    SELECT range, coalesce(start_key, '(start)') AS start_key, coalesce(end_key, '(end)') AS end_key,
    leaseholder, array_to_string(replicas, ', ') AS replicas, bytes FROM orrery.ranges ${condition}`, 30);
  return (
    <Card title="Ranges in key order" note="Small tables share a range.">
      <DataTable source={source} empty="No ranges." columns={[
        column("range", "Range"), column("start_key", "From", keyCode), column("end_key", "To", keyCode),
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
    <TableList parent={oid} />
    <RangeList condition={`WHERE ${oid} = ANY (relations)`} />
  </>;
}

/** Partitions count towards their root, and are listed on its page. Only the largest tables are measured. */
function TableList({ parent }: { parent?: string }) {
  const source = useRows(`
    WITH t AS (SELECT s.*, CASE WHEN relispartition THEN pg_partition_root(relid)::oid ELSE relid END AS root, relkind,
      CASE WHEN row_number() OVER (ORDER BY n_live_tup DESC) <= 200 THEN relid END AS measured
      FROM pg_stat_user_tables s JOIN pg_class c ON c.oid = relid WHERE schemaname <> 'pg_large_objects'
      ${parent ? `AND relid IN (SELECT p.relid::oid FROM pg_partition_tree(${parent}::oid) p WHERE level > 0)` : ""})
    SELECT c.oid AS relid, c.relnamespace::regnamespace AS schemaname, c.relname, nullif(count(*) - 1, 0) AS parts,
      sum(n_live_tup) FILTER (WHERE t.relkind <> 'p') AS n_live_tup, sum(seq_scan) AS seq_scan,
      sum(idx_scan) AS idx_scan, max(greatest(last_analyze, last_autoanalyze)) AS analyzed,
      CASE WHEN count(measured) = count(*) THEN sum(pg_total_relation_size(measured)) END AS bytes
    FROM t JOIN pg_class c ON c.oid = ${parent ? "relid" : "root"} GROUP BY 1, 2, 3 ORDER BY 5 DESC NULLS LAST, 3`, 30);
  if (parent && source.data?.length === 0) return null;
  return (
    <Card title={parent ? "Partitions" : "Tables of this database"} note="Rows are as of the last ANALYZE.">
      <DataTable source={source} empty="This database has no tables." columns={[
        column("relname", "Table", (name, row) => <a href={`#/tables/${row.relid}`}>{name}</a>),
        column("schemaname", "Schema"), { ...number("n_live_tup", "Rows"), show: (n, row) => count(row.analyzed && n) },
        number("bytes", "Size", bytes), number("parts", "Partitions"),
        number("seq_scan", "Sequential scans"), number("idx_scan", "Index scans"),
        column("analyzed", "Analyzed", time)]} />
    </Card>
  );
}

function ColdTables() {
  const source = useRows("SELECT * FROM orrery.cold_tables", 30);
  return !!source.data?.length && (
    <Card title="Cold tables">
      <DataTable source={source} empty="" columns={[column("relation", "Table"), column("schema", "Schema"),
        column("url", "Location", code), number("rows", "Rows"), number("bytes", "Size", bytes)]} />
    </Card>
  );
}

export const Tables = ({ path: [oid] }: PageProps) =>
  (oid ? <Table oid={integer(oid)} /> : <><TableList /><ColdTables /></>);
export const Ranges = () => <RangeList />;
