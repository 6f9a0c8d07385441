import { useRows } from "../api";
import { DataTable, column } from "../DataTable";
import { time } from "../format";
import { Card, badge, code } from "../widgets";

const TABLES = `SELECT *, format('%I.%I.%I', database, schema, relation) AS name, coalesce(fault, obstacle) AS finding,
    CASE WHEN fault IS NOT NULL THEN 'failed' WHEN proven IS NULL THEN 'waiting' ELSE 'done' END AS state
  FROM orrery.verification ORDER BY fault IS NULL, proven NULLS FIRST, name`;

export const Verification = () => (
  <Card title="When each table was last proven" note="The audit runs in the background. dbctl verify runs it now.">
    <DataTable source={useRows(TABLES)} empty="There are no tables." identity="relid" columns={[
      column("name", "Table", code), column("state", "Audit", badge), column("replicas", "Replicas", time),
      column("indexes", "Indexes", time), column("foreign_keys", "Foreign keys", time),
      column("backup", "Backup", time), column("finding", "Finding")]} />
  </Card>
);
