// The changes that leave and enter the cluster.
import { useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { seconds } from "../format";
import { Card, badge, code } from "../widgets";

const FEEDS = `SELECT job, description, coalesce(error, phase) AS phase, rows_done, lag,
    CASE WHEN state = 'running' AND phase LIKE 'retrying%' THEN 'retrying' ELSE state END AS state
  FROM orrery.jobs LEFT JOIN (SELECT labels, max(value) AS lag FROM orrery.metrics
    WHERE name = 'orrery_feed_lag_seconds' GROUP BY 1) m ON labels = format('feed="%s"', job)
  WHERE kind = 'change feed' AND state NOT IN ('done', 'cancelled') ORDER BY job`;
// An LSN is a time in nanoseconds.
const SLOTS = `SELECT slot_name, database, extract(epoch FROM now()) - (confirmed_flush_lsn - '0/0') / 1e9 AS lag,
  CASE WHEN wal_status = 'lost' THEN 'lost' WHEN active THEN 'active' ELSE 'inactive' END AS state
  FROM pg_replication_slots ORDER BY 1`;
const SUBSCRIPTIONS = `SELECT name, state, tables_ready || ' of ' || tables AS ready, extract(epoch FROM lag) AS lag,
  error FROM orrery.subscriptions ORDER BY 1`;

export function Replication() {
  const progress = [column("state", "State", badge), number("lag", "Lag", seconds)];
  return <>
    <Card title="Change feeds">
      <DataTable source={useRows(FEEDS, 5)} empty="No change feed is running." columns={[
        column("job", "Job"), column("description", "Tables and sink", code), ...progress,
        number("rows_done", "Rows sent"), column("phase", "Phase")]} />
    </Card>
    <Card title="Replication slots" note="A slot retains the old row versions of the whole cluster.">
      <DataTable source={useRows(SLOTS, 5)} empty="No slots."
        columns={[column("slot_name", "Name"), column("database", "Database"), ...progress]} />
    </Card>
    <Card title="Subscriptions of this database">
      <DataTable source={useRows(SUBSCRIPTIONS, 5)} empty="No subscriptions."
        columns={[column("name", "Name"), ...progress, column("ready", "Tables ready"), column("error", "Error")]} />
    </Card>
  </>;
}
