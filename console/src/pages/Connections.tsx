import { type Row, integer, query, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { bytes, seconds, time } from "../format";
import { Action, Card, badge, code, keyCode } from "../widgets";

// pg_blocking_pids() asks every node, so it is called only for the longest waits.
const ACTIVITY = `
  SELECT pid, pid >> 20 AS node, usename, application_name, datname, host(client_addr) AS address, state, query,
    CASE WHEN state = 'active' THEN wait_event_type || ': ' || wait_event END AS wait,
    extract(epoch FROM clock_timestamp() - state_change) AS age,
    CASE WHEN wait_event_type = 'Lock' AND rank <= 30 THEN array_to_string(pg_blocking_pids(pid), ', ') END AS blockers,
    CASE WHEN wait_event_type = 'Lock' AND rank <= 30 THEN (SELECT min(relation::regclass::text) FROM pg_locks l
      WHERE l.pid = a.pid AND NOT granted) END AS relation
  FROM (SELECT *, row_number() OVER (PARTITION BY wait_event_type ORDER BY query_start) AS rank
        FROM pg_stat_activity WHERE pid <> pg_backend_pid()) a
  ORDER BY xact_start, pid`;
const RUNAWAY_SECONDS = 10;
const OPEN_RECORDS = "SELECT * FROM orrery.transaction_records WHERE state IN ('pending', 'staging') ORDER BY started";
const TEAMS = "SELECT * FROM orrery.team_usage WHERE connections > 0 OR stored_bytes > 0 ORDER BY kind DESC, name";

const usage = (key: string, quota: string, title: string) =>
  column(key, title, (used, row) => used && bytes(Number(used)) + (row[quota] && ` of ${bytes(Number(row[quota]))}`));

function actions(_: string, { pid, state }: Row) {
  return state && (
    <div className="actions">
      {state === "active" && <Action label="Cancel" question={`Cancel the statement of process ${pid}?`}
        run={() => query(`SELECT pg_cancel_backend(${integer(pid)})`)} />}
      <Action label="Terminate" question={`Close connection ${pid} and roll back its transaction?`}
        run={() => query(`SELECT pg_terminate_backend(${integer(pid)})`)} />
    </div>
  );
}

const columnsWith = (key: string, title: string) => [
  column("pid", "Process"), number("node", "Node"),
  column("usename", "Client", (role, row) =>
    <>{role} in {row.datname}<div className="muted">{row.application_name} {row.address}</div></>),
  column("state", "State", (state) => state && badge(state)), number("age", "For", seconds), column(key, title),
  column("query", "Latest statement", code), column("application_name", "", actions),
];

function lockPart(row: Row, all: Row[]): string {
  const waiters = row.blockers ? [row] : all.filter((other) => other.blockers.split(", ").includes(row.pid));
  const tables = [...new Set(waiters.map((waiter) => waiter.relation).filter(Boolean))].join(", ");
  return (row.blockers ? `waits for ${row.blockers}` : "blocks others") + (tables && ` on ${tables}`);
}

export function Connections() {
  const activity = useRows(ACTIVITY, 3);
  const blockers = new Set(activity.data?.flatMap((row) => row.blockers.split(", ")));
  const involved = activity.data?.filter((row) => row.blockers || blockers.has(row.pid))
    .sort((a, b) => a.blockers.length - b.blockers.length)
    .map((row) => ({ ...row, part: lockPart(row, activity.data ?? []) }));
  const runaways = activity.data?.filter((row) => row.state === "active" && Number(row.age) > RUNAWAY_SECONDS
    && !row.query.startsWith("START_REPLICATION"));
  const clients = activity.data?.filter((row) => row.application_name !== "orrery console" || Number(row.age) > 1);
  return <>
    <Card title="Lock waits">
      <DataTable source={{ ...activity, data: involved }} identity="pid" columns={columnsWith("part", "Locks")}
        empty="No statement is waiting for a lock." />
    </Card>
    <Card title="Long-running statements" note={`Running for more than ${RUNAWAY_SECONDS} seconds`}>
      <DataTable source={{ ...activity, data: runaways }} identity="pid" columns={columnsWith("wait", "Wait event")}
        empty="No statement has been running that long." />
    </Card>
    <Card title="All connections">
      <DataTable source={{ ...activity, data: clients }} identity="pid" columns={columnsWith("wait", "Wait event")}
        empty="No client is connected." />
    </Card>
    <Card title="Roles and databases" note="What they use of this node. Stored data is measured only under a quota.">
      <DataTable source={useRows(TEAMS, 3)} empty="None is in use."
        columns={[column("name", "Name"), column("kind", "Kind"), number("connections", "Connections"),
          usage("memory_bytes", "memory_quota", "Memory"),
          usage("temp_file_bytes", "temp_file_quota", "Temporary files"),
          usage("stored_bytes", "storage_quota", "Stored"), number("weight", "Weight")]} />
    </Card>
    <Card title="Transaction records" note="Short transactions commit without one.">
      <DataTable source={useRows(OPEN_RECORDS)} empty="None are open."
        columns={[column("pid", "Process"), column("state", "State", badge), number("node", "Node"),
          column("key", "First key", keyCode), column("started", "Started", time),
          column("heartbeat", "Heartbeat", time)]} />
    </Card>
  </>;
}
