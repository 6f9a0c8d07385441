import { type Row, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { millis, time } from "../format";
import { Await, Bar, Card, Empty } from "../widgets";

function Trace({ statement, steps }: { statement: Row; steps: Row[] }) {
  const share = (ms: string): number => Number(ms) / Number(statement.duration_ms);
  const timeline = (_: string, row: Row) =>
    <div className="timeline"><Bar share={share(row.duration_ms)} offset={share(row.offset_ms)} /></div>;
  return (
    <Card title={`${millis(statement.duration_ms)} on node ${statement.node}`} note={time(statement.started)}>
      <pre>{statement.detail}</pre>
      <DataTable source={{ data: steps }} empty="No steps." columns={[
        number("node", "Node"), column("operation", "Step"), column("detail", "Detail"),
        number("duration_ms", "Duration", millis), column("step", "Timeline", timeline)]} />
    </Card>
  );
}

export function Traces() {
  const source = useRows("SELECT * FROM orrery.traces ORDER BY started DESC, pid, step LIMIT 10000");
  return (
    <Await source={source}>{(rows) => {
      if (rows.length === 0) return <Empty>Run SET orrery.trace = on in any connection, and then a statement.</Empty>;
      return rows.filter((row) => row.step === "0").slice(0, 20).map((first) => (
        <Trace key={first.started + first.pid} statement={first}
          steps={rows.filter((row) => row.started === first.started && row.pid === first.pid && row !== first)} />
      ));
    }}</Await>
  );
}
