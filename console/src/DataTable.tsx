// A table with filtering, sorting and pages, so that its size does not matter.
import { type ReactNode, useMemo, useState } from "react";
import type { Loaded, Row } from "./api";
import { type Format, count } from "./format";
import { Await, Empty } from "./widgets";

export interface Column {
  key: string;
  title: string;
  show?: (value: string, row: Row) => ReactNode;
  isNumeric?: boolean;
}
export const column = (key: string, title: string, show?: Column["show"]): Column => ({ key, title, show });
export const number = (key: string, title: string, show: Format = count): Column =>
  ({ key, title, show, isNumeric: true });
export const asRows = (objects: object[]): Row[] =>
  objects.map((object) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, `${value ?? ""}`])));

const PAGE_ROWS = 25;
const collator = new Intl.Collator("en", { numeric: true });

interface Props { columns: Column[]; empty: string; identity?: string }

function Grid({ rows, columns, empty, identity }: Props & { rows: Row[] & { truncated?: boolean } }) {
  const [filter, setFilter] = useState("");
  const [order, setOrder] = useState<Column & { sign: number }>();
  const [wantedPage, setPage] = useState(0);
  const shown = useMemo(() => {
    const text = filter.toLowerCase();
    const found = rows.filter((row) => !text || columns.some(({ key }) => row[key]?.toLowerCase().includes(text)));
    if (!order) return found;
    const { key, sign, isNumeric } = order;
    return found.sort((a, b) =>
      sign * (isNumeric ? +(a[key] ?? 0) - +(b[key] ?? 0) : collator.compare(a[key], b[key])));
  }, [rows, filter, order]);
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const pages = Math.max(1, Math.ceil(shown.length / PAGE_ROWS));
  const page = Math.min(wantedPage, pages - 1);
  const sortBy = (by: Column): void =>
    setOrder({ ...by, sign: order?.key === by.key ? -order.sign : by.isNumeric ? -1 : 1 });
  return <>
    {(rows.length > 8 || filter || rows.truncated) && (
      <div className="toolbar">
        <input type="search" placeholder="Filter" aria-label="Filter" onChange={(e) => setFilter(e.target.value)} />
        <span className="muted grow">{count(shown.length)} rows{rows.truncated && "; the rest is not loaded"}</span>
        {pages > 1 && <>
          <button disabled={page === 0} onClick={() => setPage(page - 1)}>Previous</button>
          <span className="muted">{page + 1} / {pages}</span>
          <button disabled={page === pages - 1} onClick={() => setPage(page + 1)}>Next</button>
        </>}
      </div>
    )}
    <div className="scroll">
      <table>
        <thead><tr>{columns.map((c, i) => (
          <th key={i} className={c.isNumeric ? "numeric" : ""}
            aria-sort={order?.key !== c.key ? undefined : order.sign > 0 ? "ascending" : "descending"}>
            {c.title && <button onClick={() => sortBy(c)}>{c.title}</button>}
          </th>
        ))}</tr></thead>
        <tbody>{shown.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS).map((row, position) => (
          <tr key={identity ? row[identity] : position}>{columns.map(({ key, show, isNumeric }, i) => (
            <td key={i} className={isNumeric ? "numeric" : ""}>{show ? show(row[key], row) : row[key]}</td>
          ))}</tr>
        ))}</tbody>
      </table>
    </div>
  </>;
}

export function DataTable({ source, ...props }: Props & { source: Loaded<Row[]> }) {
  return <Await source={source}>{(rows) => <Grid rows={rows} {...props} />}</Await>;
}
