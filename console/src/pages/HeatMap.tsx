// Load over keys and time. Each sample is a column, and each interval between two range boundaries a row.
import { type MouseEvent, useEffect, useMemo, useRef, useState } from "react";
import { type Row, useRows } from "../api";
import { DataTable, column, number } from "../DataTable";
import { count, percent, time } from "../format";
import { Await, Card, Empty, keyCode, keyName } from "../widgets";

const LABELS_MAX = 16;

function layOut(rows: Row[]) {
  const times = [...new Set(rows.map((row) => row.time))].sort();
  const keys: string[] = [];
  for (const row of rows) {
    keys[+row.start_position] = row.start_key || "(start)";
    keys[+row.end_position] = row.end_key;
  }
  const peak = rows.reduce((most, row) => Math.max(most, +row.requests_per_second), 0);
  return { times, keys: keys.slice(0, -1), peak };
}

function Cells({ rows }: { rows: Row[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [pointed, setPointed] = useState<Row>();
  const { times, keys, peak } = useMemo(() => layOut(rows), [rows]);
  useEffect(() => {
    const pen = canvas.current!.getContext("2d")!;
    pen.clearRect(0, 0, times.length, keys.length);
    for (const row of rows) {
      const heat = Math.sqrt(+row.requests_per_second / peak);
      pen.fillStyle = `hsl(${240 + 165 * heat} ${45 + 50 * heat}% ${20 + 42 * heat}%)`;
      pen.fillRect(times.indexOf(row.time), +row.start_position, 1, +row.end_position - +row.start_position);
    }
  }, [rows]);
  const point = ({ nativeEvent: { offsetX, offsetY }, currentTarget: area }: MouseEvent): void => {
    const at = times[Math.floor((offsetX / area.clientWidth) * times.length)];
    const position = (offsetY / area.clientHeight) * keys.length;
    setPointed(rows.find((row) => row.time === at && +row.start_position <= position && position < +row.end_position));
  };
  const stride = Math.ceil(keys.length / LABELS_MAX);
  return (
    <div className="heat">
      <div className="keys">{keys.map((key, i) => i % stride === 0 && (
        <code key={i} title={key} style={{ top: `${(100 * i) / keys.length}%` }}>{keyName(key)}</code>
      ))}</div>
      <canvas ref={canvas} width={times.length} height={keys.length} onMouseMove={point} role="img"
        onMouseLeave={() => setPointed(undefined)} aria-label="Load by key and time; the table has the latest values" />
      <footer className="muted">
        <span>{time(times[0])}</span>
        {pointed
          ? <b>{time(pointed.time)}: {count(pointed.requests_per_second)} a second from {keyName(pointed.start_key)}</b>
          : <span>0 <i className="scale" /> {count(peak)} requests a second</span>}
        <span>{time(times[times.length - 1])}</span>
      </footer>
    </div>
  );
}

export function HeatMap() {
  const history = useRows(`SELECT time, start_key, end_key, start_position, end_position, requests_per_second
    FROM orrery.range_load_history ORDER BY time DESC`);
  return <>
    <Card title="Load over keys and time" note="Idle periods are left out.">
      <Await source={history}>
        {(rows) => (rows.length ? <Cells rows={rows} /> : <Empty>There has been no load yet.</Empty>)}
      </Await>
    </Card>
    <Card title="Busiest ranges now">
      <DataTable source={useRows("SELECT * FROM orrery.hot_ranges LIMIT 1000")} empty="No range has load." columns={[
        column("range", "Range"), column("start_key", "From", keyCode), number("leaseholder", "Leaseholder"),
        number("requests_per_second", "Requests/s"), number("writes_per_second", "Writes/s"),
        column("hot_key", "Busiest key", keyCode), number("hot_key_share", "Its share", percent)]} />
    </Card>
  </>;
}
