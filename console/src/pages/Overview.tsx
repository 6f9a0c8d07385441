import { type ChartSpec, Charts } from "../Charts";
import { bytes, count, seconds } from "../format";
import type { PageProps } from "../widgets";
import { FiringAlerts } from "./Alerts";
import { NodeMap } from "./Nodes";

const CHARTS: ChartSpec[] = [
  { title: "Statements per second", metric: "sql_statement_seconds_count", format: count },
  { title: "Latency, 99th percentile", metric: "sql_statement_seconds_p99", format: seconds },
  { title: "Waiting statements", metric: "sql_waiting_statements", format: count, byLabel: true },
  { title: "Transactions per second", metric: "sql_transactions_total", format: count, byLabel: true },
  { title: "CPUs in use", metric: "node_cpu_seconds_total", format: count },
  { title: "Memory", metric: "node_memory_bytes", format: bytes },
  { title: "Ranges that lack a replica", metric: "kv_under_replicated_ranges", format: count },
  { title: "Lag of slots and subscriptions", metric: "logical_lag_seconds", format: seconds, byLabel: true },
  { title: "Lag of change feeds", metric: "feed_lag_seconds", format: seconds, byLabel: true },
];

export function Overview({ health }: PageProps) {
  const titles = [...new Set(health.alerts.filter((alert) => !alert.resolved).map((alert) => alert.title))];
  // The summary says more than the alerts if the quorum is lost or the state is unknown.
  const repeatsAlert = health.alerts.some((alert) => !alert.resolved && health.summary.startsWith(alert.summary));
  return <>
    <section className={`verdict ${health.status}`}>
      <p role="status">{repeatsAlert ? titles.join(" · ") : health.summary}</p>
      <FiringAlerts alerts={health.alerts} />
    </section>
    <NodeMap nodes={health.nodes} />
    <Charts specs={CHARTS} />
  </>;
}
