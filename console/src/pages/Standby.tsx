// This cluster's role, and its standbys or its primary.
import { useRows } from "../api";
import { DataTable, asRows, column, number } from "../DataTable";
import { bytes, seconds } from "../format";
import { Await, Card, Facts, badge } from "../widgets";

interface StandbyStatus {
  role: string; cluster: string; peer: string; state: string | null; lag_s: number | null; bytes: number;
  duties: string[]; left_behind: string[]; standbys: { cluster: string; lag_s: number }[];
}

function Status({ status }: { status: StandbyStatus }) {
  const duties = [...status.duties.map((item) => ({ item, fate: "taken over" })),
    ...status.left_behind.map((item) => ({ item, fate: "not carried over" }))];
  return <>
    <Card title="This cluster">
      <Facts items={{ Role: badge(status.role), ID: status.cluster }} />
      {status.state && <Facts items={{ Primary: status.peer, State: badge(status.state), Lag: seconds(status.lag_s),
        Received: bytes(status.bytes) }} />}
    </Card>
    {status.state && (
      <Card title="At a switchover">
        <DataTable source={{ data: duties }} empty="The primary has no subscription, schedule, archive, feed or slot."
          columns={[column("item", "Of the primary"), column("fate", "Will be")]} />
      </Card>
    )}
    <Card title="Its standbys" note="A standby reports its position every few seconds.">
      <DataTable source={{ data: asRows(status.standbys) }} empty="No standby. Create one with dbctl standby create."
        columns={[column("cluster", "Cluster"), number("lag_s", "Lag, at most", seconds)]} />
    </Card>
  </>;
}

export const Standby = () => (
  <Await source={useRows("SELECT orrery.standby('status') AS status", 3)}>
    {([row]) => <Status status={JSON.parse(row.status)} />}
  </Await>
);
