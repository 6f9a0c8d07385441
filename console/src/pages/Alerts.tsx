import runbook from "../../../docs/guide/alerts.md?raw";
import { type Alert, useLogin, useRows } from "../api";
import { DataTable, asRows, column, number } from "../DataTable";
import { time } from "../format";
import { Card, Empty, type PageProps, badge } from "../widgets";

const RUNBOOK = new Map(runbook.split("\n## ").slice(1).map((section) => {
  const [name, ...paragraphs] = section.trim().split("\n\n");
  return [name, paragraphs];
}));

function causeOf({ alert, subject, node }: Alert): string {
  if (alert === "statement_slowdown") return `statements/${subject}`;
  if (alert === "blocking_transaction") return "connections";
  if (alert === "feed_stalled" || alert === "logical_replication_behind") return "replication";
  if (alert === "hot_key") return "heat";
  if (alert === "unusual_level" || alert === "server_errors") return "statements";
  const isAboutPeer = ["node_dead", "network_partition", "replication_lag"].includes(alert);
  return `nodes/${isAboutPeer ? subject : node}/${alert}`;
}

export function FiringAlerts({ alerts }: { alerts: Alert[] }) {
  return alerts.filter((alert) => !alert.resolved).map((alert) => (
    <div key={alert.id} className="alert" data-alert={alert.alert}>
      {badge(alert.severity)}
      <span className="grow">
        <b>{alert.title}</b> <span className="muted">since {time(alert.raised)}</span><br />{alert.summary}
      </span>
      <a href={`#/${causeOf(alert)}`}>Show the cause</a>
      <a href={`#/runbook/${alert.alert}`}>What to do</a>
    </div>
  ));
}

export function RunbookEntry({ name }: { name: string }) {
  const withoutLinks = (text: string): string => text.replace(/\[([^\]]+)\]\(([^)#]+)[^)]*\)/g, "$1 (guide/$2)");
  return RUNBOOK.has(name) && (
    <Card title={name}>{RUNBOOK.get(name)?.map((paragraph) => (
      <p key={paragraph} className="prose">
        {withoutLinks(paragraph).split("`").map((text, i) => (i % 2 ? <code key={i}>{text}</code> : text))}
      </p>
    ))}</Card>
  );
}

export const Runbook = ({ path: [wanted] }: PageProps) =>
  (RUNBOOK.has(wanted) ? [wanted] : [...RUNBOOK.keys()]).map((name) => <RunbookEntry key={name} name={name} />);

const details = (json: string) => Object.entries(JSON.parse(json || "{}")).map(([name, value]) =>
  <div key={name} className="clamped"><span className="muted">{name}</span> {String(value)}</div>);

function Events() {
  return (
    <Card title="Events">
      <DataTable source={useRows("SELECT * FROM orrery.events ORDER BY time DESC LIMIT 1000")} empty="No events."
        columns={[number("node", "Node"), column("time", "Time", time), column("severity", "Severity", badge),
          column("event", "Event"), column("cause", "Cause"), column("evidence", "Details", details)]} />
    </Card>
  );
}

export function Alerts({ health: { alerts } }: PageProps) {
  const resolved = alerts.filter((alert) => alert.resolved);
  return <>
    <Card title="Firing" note={<a href="#/runbook">All alerts and their runbook</a>}>
      {resolved.length < alerts.length ? <FiringAlerts alerts={alerts} /> : <Empty>No alert is firing.</Empty>}
    </Card>
    <Card title="Resolved">
      <DataTable source={{ data: asRows(resolved) }} empty="None since the nodes started." columns={[
        column("alert", "Alert", (name) => <a href={`#/runbook/${name}`}>{name}</a>), column("summary", "Summary"),
        number("raised", "Raised", time), number("resolved", "Resolved", time)]} />
    </Card>
    {useLogin() && <Events />}
  </>;
}
