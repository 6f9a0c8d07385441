import { type Row, integer, query, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { bytes, count, seconds, time } from "../format";
import { Action, Bar, Card, Failure, type PageProps, badge, code } from "../widgets";

function controls(_: string, { job, state }: Row) {
  const labels = state === "running" ? ["Pause", "Cancel"] : state === "paused" ? ["Resume", "Cancel"] : [];
  return (
    <div className="actions">{labels.map((label) => (
      <Action key={label} label={label} question={`${label} job ${job}?`}
        run={() => query(`SELECT orrery.${label.toLowerCase()}_job(${integer(job)})`)} />
    ))}</div>
  );
}

const progress = (phase: string, row: Row) => <>
  {row.rows_done ? `${count(row.rows_done)} rows` : bytes(row.bytes_done)} {!row.finished && phase}
  {row.bytes_total && !row.finished && <Bar share={+row.bytes_done / +row.bytes_total} />}
</>;

function JobList({ title, condition, empty }: { title: string; condition: string; empty: string }) {
  const source = useRows(`SELECT *, coalesce(description, url) AS subject FROM orrery.jobs
    WHERE ${condition} ORDER BY finished IS NOT NULL, started DESC`, 3);
  return (
    <Card title={title}>
      <DataTable source={source} empty={empty} identity="job" columns={[
        column("job", "Job"), column("kind", "Kind", (kind) => (kind === "create" ? "backup" : kind)),
        column("subject", "Subject", code),
        column("state", "State", badge), column("phase", "Progress", progress), column("started", "Started", time),
        column("finished", "Finished", time), column("error", "Error"), column("", "", controls)]} />
    </Card>
  );
}

export const Jobs = () => <JobList title="Running and recent jobs" condition="true" empty="No jobs." />;

const ARCHIVE = `SELECT min(value) AS lag, now() - min(value) * interval '1 second' AS reached
  FROM orrery.metrics WHERE name = 'orrery_backup_archive_lag_seconds' HAVING count(*) > 0`;

export function Backups({ health }: PageProps) {
  const failure = health.alerts.find((alert) => !alert.resolved && alert.summary.includes("the archive"));
  const columns = (key: string, title: string) => [
    column("name", "Name"), column("url", "Location", code), column("every", "Every"), column(key, title, time),
    column("next_run", "Next run", time), number("failed_runs", "Failures"), column("last_error", "Last error"),
  ];
  return <>
    <Card title="Archive" note="dbctl archive status shows its location and any gaps.">
      <Failure text={failure?.summary} />
      <DataTable source={useRows(ARCHIVE)} empty="Archiving is off. Start it with dbctl archive start."
        columns={[column("reached", "Newest recoverable time", time), number("lag", "Lag", seconds)]} />
    </Card>
    <Card title="Schedules">
      <DataTable source={useRows("SELECT * FROM orrery.backup_schedules")} columns={columns("newest_backup", "Newest")}
        empty="No backup is scheduled. Create a schedule with orrery.schedule_backup()." />
    </Card>
    <Card title="Rehearsed restores">
      <DataTable source={useRows("SELECT * FROM orrery.rehearsals")} columns={columns("last_success", "Last success")}
        empty="No rehearsal is scheduled. Create one with orrery.schedule_rehearsal()." />
    </Card>
    <JobList title="Recent backups and restores" condition="url <> ''" empty="No backup has been taken." />
  </>;
}
