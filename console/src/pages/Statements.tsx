import { useState } from "react";
import { type Row, integer, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { count, millis, time } from "../format";
import { PlanTree } from "../PlanTree";
import { Await, Bar, Card, Empty, Facts, type PageProps, code } from "../widgets";

const link = (text: string, row: Row) => <a href={`#/statements/${row.queryid}`}>{code(text)}</a>;

function SlowStatements({ condition }: { condition?: string }) {
  const source = useRows(`SELECT queryid, query, started, node, duration_ms, lock_wait_ms, retries, sqlstate
    ${condition ? ", steps" : ""} FROM orrery.slow_statements ${condition ?? ""} ORDER BY started DESC LIMIT 500`);
  const withPlan = (text: string, row: Row) =>
    <details><summary><code>{text}</code></summary><PlanTree json={row.steps} /></details>;
  return (
    <Card title="Slow executions" note="Longer than orrery.slow_statement_threshold">
      <DataTable source={source} empty="No execution was slow." columns={[
        column("query", "Statement", condition ? withPlan : link), column("started", "Started", time),
        number("node", "Node"), number("duration_ms", "Duration", millis), number("lock_wait_ms", "Lock waits", millis),
        number("retries", "Retries"), column("sqlstate", "Error")]} />
    </Card>
  );
}

function Statement({ id }: { id: string }) {
  const condition = `WHERE queryid = ${integer(id)}`;
  const totals = useRows(`SELECT * FROM orrery.statements ${condition} LIMIT 20`);
  const plans = useRows(`SELECT * FROM orrery.statement_plans ${condition} ORDER BY last_run DESC LIMIT 20`);
  const summary = (row: Row, i: number) => (
    <Card key={i} title={`${row.role} in ${row.database}`} note={<a href="#/advice">Look for advice</a>}>
      <pre>{row.query}</pre>
      <Facts items={{ Calls: count(row.calls), Mean: millis(row.mean_ms), Median: millis(row.p50_ms),
        "99th percentile": millis(row.p99_ms), Longest: millis(row.max_ms), Rows: count(row.rows),
        Errors: count(row.errors), Retries: count(row.retries), "KV requests": count(row.kv_requests) }} />
      <Facts items={{ "Total time": millis(row.total_ms), "Waiting for locks": millis(row.lock_wait_ms),
        "For replication": millis(row.replication_wait_ms), "For other nodes": millis(row.remote_wait_ms),
        "For latches": millis(row.latch_wait_ms), "For leases": millis(row.lease_wait_ms) }} />
    </Card>
  );
  return <>
    <Await source={totals}>
      {(rows) => (rows.length ? rows.map(summary) : <Empty>This statement is unknown, or hidden from you.</Empty>)}
    </Await>
    <Await source={plans}>{(rows) => rows.map((row, i) => (
      <Card key={i} title={`${i === 0 ? "Latest" : "Earlier"} plan: ${millis(row.mean_ms)} a call`}
        note={`Calls from ${time(row.first_run)} to ${time(row.last_run)}: ${count(row.calls)}`}>
        <PlanTree json={row.steps} />
      </Card>
    ))}</Await>
    <SlowStatements condition={condition} />
  </>;
}

const TOTALS = ["calls", "total_ms", "lock_wait_ms", "retries", "errors"];

/** Percentiles cannot be subtracted. */
function growthSince(earlier: Row[], rows: Row[]): Row[] {
  const before = new Map(earlier.map((row) => [row.id, row]));
  return rows.map((row): Row => {
    const growth = (key: string): number => Number(row[key]) - Number(before.get(row.id)?.[key] ?? 0);
    const totals = Object.fromEntries(TOTALS.map((key) => [key, `${growth(key)}`]));
    return { ...row, ...totals, mean_ms: `${growth("total_ms") / (growth("calls") || 1)}`, p99_ms: "" };
  }).filter((row) => +row.calls > 0 || +row.errors > 0).sort((a, b) => +b.total_ms - +a.total_ms);
}

function StatementList() {
  const all = useRows(`SELECT queryid, left(query, 500) AS query, database, mean_ms, p99_ms, plans, ${TOTALS},
    (queryid, role, database)::text AS id, now() FROM orrery.statements ORDER BY total_ms DESC`);
  const [start, setStart] = useState<Row[]>();
  const source = start && all.data ? { ...all, data: growthSince(start, all.data) } : all;
  const period = <>
    All nodes, since {start?.[0] ? time(start[0].now) : "they started"}{" "}
    <button aria-pressed={!!start} onClick={() => setStart(start ? undefined : all.data)}>Count from now</button>
  </>;
  const total = source.data?.reduce((sum, row) => sum + Number(row.total_ms), 0) || 1;
  return <>
    <Card title="By total time" note={period}>
      <DataTable source={source} empty="No statement has run yet." columns={[
        column("query", "Statement", link), column("database", "Database"),
        { ...number("total_ms", "Total"), show: (ms) => <>{millis(ms)}<Bar share={Number(ms) / total} /></> },
        number("calls", "Calls"), number("mean_ms", "Mean", millis), number("p99_ms", "p99", millis),
        number("lock_wait_ms", "Lock waits", millis), number("retries", "Retries"), number("errors", "Errors"),
        number("plans", "Plans")]} />
    </Card>
    <SlowStatements />
  </>;
}

export const Statements = ({ path: [id] }: PageProps) => (id ? <Statement id={id} /> : <StatementList />);
