// Draws the `steps` of a plan as a tree, with each node's own share of the time, or of the cost if it was not measured.
import { bytes, count, millis } from "./format";
import { Bar, Empty } from "./widgets";

interface Step {
  depth: number; name: string; estimated_rows: number; cost: number;
  rows?: number; loops?: number; ms?: number; bytes_spilled?: number;
}

function Branch({ steps, index }: { steps: Step[]; index: number }) {
  const step = steps[index];
  const children: number[] = [];
  for (let i = index + 1; i < steps.length && steps[i].depth > step.depth; i++) {
    if (steps[i].depth === step.depth + 1) children.push(i);
  }
  const weight = (i: number): number => (steps[0].ms ? steps[i].ms ?? 0 : steps[i].cost);
  const own = children.reduce((rest, i) => rest - weight(i), weight(index));
  const error = (step.rows ?? 0) / Math.max(1, step.estimated_rows);
  return (
    <li>
      <div className="step">
        <b>{step.name}</b>
        <span className="muted">
          {step.loops && `${millis(step.ms)} · rows: ${count(step.rows)} · `}estimate: {count(step.estimated_rows)}
          {(step.loops ?? 0) > 1 && ` · ${count(step.loops)} loops`}
        </span>
        {error > 10 && <span className="badge warning">{count(error)} times the estimate</span>}
        {!!step.bytes_spilled && <span className="badge warning">spilled {bytes(step.bytes_spilled)}</span>}
        <Bar share={Math.max(0, Math.min(1, own / weight(0) || 0))} />
      </div>
      {children.length > 0 && <ul>{children.map((i) => <Branch key={i} steps={steps} index={i} />)}</ul>}
    </li>
  );
}

export function PlanTree({ json }: { json: string }) {
  const steps: Step[] = JSON.parse(json);
  if (steps.length === 0) return <Empty>This statement has no plan.</Empty>;
  return <div className="scroll" tabIndex={0}><ul className="plan"><Branch steps={steps} index={0} /></ul></div>;
}
