// Statements and lock waits of a past period.
import { useState } from "react";
import { useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { millis, time } from "../format";
import { Card, type PageProps, code } from "../widgets";

const PERIOD = 300;
const HOUR = 3600;
const LENGTHS: [number, string][] =
  [[PERIOD, "5 minutes"], [HOUR, "1 hour"], [6 * HOUR, "6 hours"], [24 * HOUR, "1 day"]];

const literal = (unix: number): string => `'${new Date(1000 * unix).toISOString()}'`;
const floor = (unix: number, unit: number): number => Math.floor(unix / unit) * unit;

/** The list of hours lets the nodes read only those. */
function within(start: number, end: number): string {
  const hours = [];
  for (let hour = floor(start, HOUR); hour < end; hour += HOUR) hours.push(literal(hour));
  return `WHERE hour IN (${hours}) AND period >= ${literal(start)} AND period < ${literal(end)}`;
}

export function History({ health }: PageProps) {
  const [from, setFrom] = useState("");
  const [length, setLength] = useState(HOUR);
  const start = floor(Date.parse(from) / 1000 || health.time + PERIOD - length, PERIOD);
  const condition = within(start, start + length);
  const statements = useRows(`SELECT min(query) AS query, database, sum(total_ms) AS total_ms, sum(calls) AS calls,
      sum(total_ms) / nullif(sum(calls), 0) AS mean_ms, max(max_ms) AS max_ms, sum(lock_wait_ms) AS lock_wait_ms,
      sum(errors) AS errors, (array_agg(period ORDER BY max_ms DESC))[1] AS worst
    FROM orrery.statement_history ${condition} GROUP BY queryid, database
    ORDER BY greatest(sum(total_ms), max(max_ms)) DESC LIMIT 500`);
  const waits = useRows(`SELECT * FROM orrery.lock_history
    LEFT JOIN (SELECT queryid, min(query) AS query FROM orrery.statement_history ${condition} GROUP BY 1) s
    USING (queryid) ${condition} ORDER BY waited_ms DESC LIMIT 500`);
  return <>
    <div className="toolbar">
      <label>From <input type="datetime-local" value={from} onChange={(event) => setFrom(event.target.value)} /></label>
      {LENGTHS.map(([seconds, label]) =>
        <button key={label} aria-pressed={seconds === length} onClick={() => setLength(seconds)}>{label}</button>)}
    </div>
    <Card title="Statements" note={`${time(start)} to ${time(start + length)}; two weeks are stored`}>
      <DataTable source={statements} empty="No statement ended in this period." columns={[
        column("query", "Statement", code), column("database", "Database"), number("total_ms", "Total", millis),
        number("calls", "Calls"), number("mean_ms", "Mean", millis), number("max_ms", "Longest", millis),
        column("worst", "Slowest period", time), number("lock_wait_ms", "Lock waits", millis),
        number("errors", "Errors")]} />
    </Card>
    <Card title="Lock waits" note="Sampled every ten seconds">
      <DataTable source={waits} empty="No lock wait was seen in this period." columns={[
        column("query", "Statement", code), column("started", "Started", time), number("waited_ms", "Waited", millis),
        column("database", "Database"), column("relation_name", "Table"), column("blocker_pid", "Blocker"),
        column("blocker_role", "Its client", (role, row) =>
          <>{role}<div className="muted">{row.blocker_application} {row.blocker_address}</div></>)]} />
    </Card>
  </>;
}
