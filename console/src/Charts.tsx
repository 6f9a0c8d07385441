// Charts of the stored metrics.
import { useEffect, useMemo, useRef, useState } from "react";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { request, usePolling } from "./api";
import { type Format, bytes, time } from "./format";
import { Await, Card, Empty } from "./widgets";

interface Series { node: number; name: string; labels: string; times: number[]; values: number[] }
/** Has a line for each node, or with `byLabel` for each value of the metric's label. */
export interface ChartSpec { title: string; metric: string; format: Format; byLabel?: boolean }

const COLORS = ["#6172f3", "#12a594", "#e5932a", "#d6409f", "#3b9ede", "#8e6bd8", "#7c9a2d", "#e5584d"];
const PERIODS: [string, number][] = [["10 min", 600], ["2 h", 7200], ["2 days", 172800], ["30 days", 2592000]];
const HEIGHT = 150;

function linesOf(spec: ChartSpec, all: Series[]): { names: string[]; data: uPlot.AlignedData } {
  const own = all.filter((series) => series.name === `orrery_${spec.metric}`);
  const hasTotal = own.some((series) => !series.labels);
  const lines = new Map<string, Map<number, number>>();
  for (const { node, labels, times, values } of own.filter((series) => !hasTotal || !series.labels)) {
    const label = labels.replace(/^peer=/, "node ").replace(/^\w+=|"/g, "");
    const name = spec.byLabel ? label : `node ${node}`;
    const line = lines.get(name) ?? new Map<number, number>();
    lines.set(name, line);
    times.forEach((at, i) => line.set(at, (line.get(at) ?? 0) + values[i]));
  }
  const times = [...new Set(all.flatMap((series) => series.times))].sort((a, b) => a - b);
  const values = [...lines.values()].map((line) => times.map((at) => line.get(at) ?? null));
  return { names: [...lines.keys()], data: [times, ...values] };
}

function Chart({ spec, series }: { spec: ChartSpec; series: Series[] }) {
  const element = useRef<HTMLDivElement>(null);
  const { names, data } = useMemo(() => linesOf(spec, series), [spec, series]);
  const [cursor, setCursor] = useState<number | null>(null);
  useEffect(() => {
    const target = element.current;
    if (!target) return;
    const axis: uPlot.Axis = { stroke: "#80879a", font: "11px Inter, system-ui, sans-serif", ticks: { show: false } };
    const label = (at: number, step: number): string => new Date(at * 1000).toLocaleString("en-GB",
      step >= 86400 ? { day: "numeric", month: "short" } : { timeStyle: step < 60 ? "medium" : "short" });
    const plot = new uPlot({
      width: target.clientWidth,
      height: HEIGHT,
      legend: { show: false },
      cursor: { y: false, sync: { key: "time" } },
      hooks: { setCursor: [(self) => setCursor(self.cursor.idx ?? null)] },
      scales: {
        x: data[0].length === 1 ? { range: [data[0][0] - 60, data[0][0]] } : {},
        y: { range: (_, min, max) => [Math.min(0, min * 1.1), max > 0 ? max * 1.1 : min < 0 ? 0 : 1] },
      },
      axes: [
        { ...axis, size: 24, space: data[0][data[0].length - 1] - data[0][0] > 200 ? 42 : 60,
          grid: { show: false },
          values: (_, ticks, _axis, _space, step) => ticks.map((at) => label(at, step)) },
        { ...axis, size: 60, grid: { stroke: "#80879a26", width: 1 }, values: (_, ticks) => ticks.map(spec.format),
          ...(spec.format === bytes && { incrs: Array.from({ length: 60 }, (_, power) => 2 ** power) }) },
      ],
      series: [{}, ...names.map((_, i) => {
        const stroke = COLORS[i % COLORS.length];
        return { stroke, fill: `${stroke}10`, width: 1.75, points: { show: data[0].length < 12, size: 4 } };
      })],
    }, data, target);
    const observer = new ResizeObserver(() => plot.setSize({ width: target.clientWidth, height: HEIGHT }));
    observer.observe(target);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [data]);
  const at = cursor ?? data[0].length - 1;
  return (
    <Card title={spec.title} note={cursor !== null && time(data[0][at])}>
      {names.length === 0 ? <Empty>Nothing in this period.</Empty> : <>
        <div ref={element} className="chart" role="img" aria-label={spec.title} />
        <ul className="legend">{names.map((name, i) => (
          <li key={name}>
            <i style={{ background: COLORS[i % COLORS.length] }} />{name}: <b>{spec.format(data[i + 1][at])}</b>
          </li>
        ))}</ul>
      </>}
    </Card>
  );
}

export function Charts({ specs, node, initial = 600 }: { specs: ChartSpec[]; node?: number; initial?: number }) {
  const [period, setPeriod] = useState(initial);
  const path = `/api/history?seconds=${period}${specs.map((spec) => `&name=orrery_${spec.metric}`).join("")}`;
  const load = async (): Promise<Series[]> => (await request<Series[]>(path)).filter((s) => !node || s.node === node);
  const source = usePolling(`${path} ${node}`, load, 10);
  return <>
    <div className="toolbar" role="group" aria-label="Period">
      <h2 className="grow">Metrics</h2>
      {PERIODS.map(([name, length]) => (
        <button key={name} aria-pressed={period === length} onClick={() => setPeriod(length)}>{name}</button>
      ))}
    </div>
    <Await source={source}>{(series) => (
      <div className="charts">{specs.map((spec) => <Chart key={spec.title} spec={spec} series={series} />)}</div>
    )}</Await>
  </>;
}
