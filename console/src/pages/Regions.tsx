// How far apart the regions are, and where the tables are.
import { type NodeHealth, type Row, useRows } from "../api";
import { DataTable, asRows, column, number } from "../DataTable";
import { seconds } from "../format";
import { Card, Empty, type PageProps } from "../widgets";

const TIMES = `SELECT node, name, substring(labels FROM 'peer="(\\d+)"') AS peer, sum(value) AS value
  FROM orrery.metrics WHERE name IN ('orrery_node_round_trip_seconds', 'orrery_sql_statement_seconds_sum',
    'orrery_sql_statement_seconds_count') GROUP BY 1, 2, 3`;
const TABLES = `SELECT c.oid AS relid, c.oid::regclass AS name, array_to_string(reloptions, ', ') AS options,
    string_agg(DISTINCT leaseholder::text, ',') AS leases, string_agg(DISTINCT array_to_string(replicas, ','), ',')
    AS voters, string_agg(DISTINCT array_to_string(non_voters, ','), ',') AS others
  FROM orrery.ranges, unnest(relations) r JOIN pg_class c ON c.oid = r
  WHERE relkind IN ('r', 'm') AND c.oid >= 16384 GROUP BY 1, 2, 3 ORDER BY c.oid::regclass::text`;

/** The region of each node that has one. */
type Places = Map<string, string>;

function placesOf(nodes: NodeHealth[]): Places {
  return new Map(nodes.flatMap(({ node, locality }): [string, string][] => {
    const region = /(?:^|,) *region=([^,]*[^, ])/.exec(locality)?.[1];
    return region ? [[`${node}`, region]] : [];
  }));
}

const regionsOf = (places: Places, nodes: string[]): string[] =>
  [...new Set(nodes.flatMap((node) => places.get(node) ?? []))].sort();
const sum = (rows: Row[]): number => rows.reduce((total, row) => total + Number(row.value), 0);

function Latencies({ places }: { places: Places }) {
  const times = useRows(TIMES, 5);
  const regions = regionsOf(places, [...places.keys()]);
  const summarize = (all: Row[], region: string): object => {
    const own = all.filter((row) => places.get(row.node) === region);
    const calls = sum(own.filter((row) => row.name.endsWith("_count")));
    const trips = regions.map((other, i) => {
      const measured = own.filter((row) => places.get(row.peer) === other);
      return [`to${i}`, measured.length > 0 ? sum(measured) / measured.length : null];
    });
    return {
      region, nodes: [...places].filter(([, of]) => of === region).map(([node]) => node).join(", "),
      mean: calls > 0 ? sum(own.filter((row) => row.name.endsWith("_sum"))) / calls : null,
      ...Object.fromEntries(trips),
    };
  };
  const measured = times.data;
  const data = measured && asRows(regions.map((region) => summarize(measured, region)));
  return (
    <Card title="Latencies" note="The time of statements is the mean since the nodes started.">
      <DataTable source={{ ...times, data }} empty="" columns={[
        column("region", "Region"), column("nodes", "Nodes"), number("mean", "Statement", seconds),
        ...regions.map((other, i) => number(`to${i}`, `Round trip to ${other}`, seconds))]} />
    </Card>
  );
}

function Placement({ places }: { places: Places }) {
  const where = (nodes: string): string => regionsOf(places, (nodes ?? "").split(",")).join(", ");
  return (
    <Card title="Tables of this database">
      <DataTable source={useRows(TABLES, 30)} empty="This database has no tables." columns={[
        column("name", "Table", (name, row) => <a href={`#/tables/${row.relid}`}>{name}</a>),
        column("options", "Options"), column("leases", "Leaseholders", where), column("voters", "Voters", where),
        column("others", "Non-voters", where)]} />
    </Card>
  );
}

export function Regions({ health }: PageProps) {
  const places = placesOf(health.nodes);
  if (places.size === 0) return <Empty>No node has a region in its locality.</Empty>;
  return <><Latencies places={places} /><Placement places={places} /></>;
}
