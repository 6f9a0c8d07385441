import type { NodeHealth } from "../api";
import { type ChartSpec, Charts } from "../Charts";
import { DataTable, asRows, column, number } from "../DataTable";
import { bytes, count, percent, seconds } from "../format";
import { Bar, Card, Empty, Facts, type PageProps, badge } from "../widgets";
import { RunbookEntry } from "./Alerts";

const DISK: ChartSpec = { title: "Free disk space", metric: "node_disk_free_bytes", format: bytes };
const RESOURCES: ChartSpec[] = [
  DISK,
  { title: "CPUs in use", metric: "node_cpu_seconds_total", format: count },
  { title: "Memory", metric: "node_memory_bytes", format: bytes },
];
const NODE_CHARTS: ChartSpec[] = [
  ...RESOURCES,
  { title: "Time of a synced write", metric: "storage_recent_sync_seconds", format: seconds },
  { title: "Offset of the other clocks", metric: "node_clock_offset_seconds", format: seconds, byLabel: true },
  { title: "Round trips", metric: "node_round_trip_seconds", format: seconds, byLabel: true },
  { title: "Replication lag in entries", metric: "raft_lag_entries", format: count, byLabel: true },
  { title: "LSM levels", metric: "storage_level_bytes", format: bytes, byLabel: true },
  { title: "Compaction debt", metric: "storage_compaction_debt_bytes", format: bytes },
  { title: "Block cache misses per second", metric: "storage_block_cache_misses_total", format: count },
  { title: "Waits of finished statements", metric: "sql_wait_seconds_total", format: count, byLabel: true },
  { title: "Write intents", metric: "kv_intents", format: count },
  { title: "Errors per second, by class", metric: "sql_errors_total", format: count, byLabel: true },
];

export function NodeMap({ nodes }: { nodes: NodeHealth[] }) {
  const zones = [...new Set(nodes.map((node) => node.locality))].sort();
  return (
    <div className="zones">{zones.map((zone) => (
      <section key={zone} className="zone">
        <h2>{zone || "No locality"}</h2>
        <div>{nodes.filter((node) => node.locality === zone).map((node) => (
          <a key={node.node} className="card node" href={`#/nodes/${node.node}`}>
            <header><b>Node {node.node}</b><span className="muted grow">{node.sql}</span>
              {node.encryption_key && badge("encrypted")}{badge(node.state)}</header>
            <Facts items={{ CPU: percent(node.cpu), Store: bytes(node.store_bytes),
              Leases: `${count(node.leases)} of ${count(node.ranges)}`, Clients: count(node.connections) }} />
            <Bar share={node.cpu ?? 0} />
          </a>
        ))}</div>
      </section>
    ))}</div>
  );
}

export function NodePage({ health, path: [id, alert] }: PageProps) {
  const node = health.nodes.find((candidate) => candidate.node === Number(id));
  if (!node) return <Empty>The cluster has no such node.</Empty>;
  const responds = node.uptime_seconds !== undefined;
  const age = responds ? { Uptime: seconds(node.uptime_seconds) } : { "Silent for": seconds(node.silent_seconds) };
  return <>
    <Card title={`Node ${node.node}`} note={node.version}>
      <Facts items={{ State: badge(node.state), ...age, SQL: node.sql, HTTP: node.http, Locality: node.locality || "–",
        Replicas: count(node.ranges), Leases: count(node.leases), "Encryption key": node.encryption_key ?? "–" }} />
    </Card>
    <RunbookEntry name={alert} />
    {responds ? <Charts specs={NODE_CHARTS} node={node.node} />
      : <Empty>Each node stores its own metrics. They will appear when this one responds.</Empty>}
  </>;
}

export function Capacity({ health }: PageProps) {
  return <>
    <Card title="Headroom" note="Peaks and trends span up to seven days. A trend needs an hour.">
      <DataTable source={{ data: asRows(health.nodes) }} empty="No nodes." columns={[
        column("node", "Node", (id) => <a href={`#/nodes/${id}`}>Node {id}</a>), column("locality", "Locality"),
        number("cpu", "CPU", percent), number("cpu_peak", "Peak", percent), number("memory_bytes", "Memory", bytes),
        number("store_bytes", "Store", bytes), number("disk_free_bytes", "Disk free", bytes),
        number("disk_bytes_per_day", "Growth a day", bytes), number("days_until_full", "Days left"),
        number("trend_seconds", "Observed", seconds)]} />
    </Card>
    <Charts specs={RESOURCES} initial={7200} />
  </>;
}
