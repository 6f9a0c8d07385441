import { type Row, execute, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { millis, time } from "../format";
import { Action, Card, badge, code } from "../widgets";

const runButton = (label: string) => (statement: string) =>
  statement && <Action label={label} question={`Run this statement?\n\n${statement}`} run={() => execute(statement)} />;

function finding(text: string, row: Row) {
  return (
    <div className="finding">
      <b>{row.relation}</b>
      <p>{text} {row.queryid && <a href={`#/statements/${row.queryid}`}>Top statement</a>}</p>
      {row.statement && <pre>{row.statement}</pre>}
    </div>
  );
}

export function Advice() {
  const advice = useRows("SELECT *, queryids[1] AS queryid, relation || finding AS id FROM orrery.advice", 60);
  return <>
    <Card title="Recommended for this database" note="Savings are estimates for the calls so far.">
      <DataTable source={advice} identity="id" empty="There is no advice for the statements so far." columns={[
        column("kind", "Kind", badge), column("finding", "Finding", finding),
        number("estimated_saved_ms", "Saves", millis), column("statement", "", runButton("Apply"))]} />
    </Card>
    <Card title="Applied" note="Measured mean times of the affected statements">
      <DataTable source={useRows("SELECT * FROM orrery.advice_results ORDER BY applied DESC")} identity="statement"
        empty="No advice has been applied yet." columns={[
          column("statement", "Statement", code), column("applied", "Applied", time),
          number("before_ms", "Before", millis), number("after_ms", "After", millis),
          number("calls_after", "Calls since"), column("undo", "", runButton("Undo"))]} />
    </Card>
  </>;
}
