// Small parts that all pages use.
import { type ReactNode, useState } from "react";
import type { Health, Loaded } from "./api";

export interface PageProps { health: Health; path: string[] }

export function Card({ title, note, children }: { title: string; note?: ReactNode; children: ReactNode }) {
  return (
    <section className="card">
      <header><h2>{title}</h2>{note && <div className="muted">{note}</div>}</header>
      {children}
    </section>
  );
}

export const Failure = ({ text }: { text?: string }) => text && <p className="failure" role="alert">{text}</p>;
export const Empty = ({ children }: { children: ReactNode }) => <p className="empty">{children}</p>;

/** Keeps showing the last data below an error. */
export function Await<T>({ source, children }: { source: Loaded<T>; children: (data: T) => ReactNode }) {
  return <>
    <Failure text={source.error} />
    {source.data ? children(source.data) : !source.error && <p className="empty" aria-busy="true">Loading…</p>}
  </>;
}

const TONES: Record<string, string> = {
  live: "healthy", done: "healthy", resolved: "healthy", active: "healthy", running: "healthy",
  critical: "critical", unreachable: "critical", failed: "critical", "not ready": "critical",
  following: "healthy", interrupted: "critical", lost: "critical", inactive: "warning",
  primary: "healthy", frozen: "critical", "handed over": "critical", fenced: "critical", retrying: "critical",
  warning: "warning", stopped: "warning", paused: "warning", "idle in transaction": "warning",
};
export const badge = (text: string) => <span className={`badge ${TONES[text] ?? ""}`}>{text}</span>;
export const code = (text: string) => <code className="clamped" title={text}>{text}</code>;

/** Names the keys that belong to no table (docs/formats/keys.md), which the server prints as bytes. */
export function keyName(key: string): string {
  if (key.startsWith("\\x04")) return `(cluster records) ${key.slice(4).split("\\x")[0]}`;
  if (key.startsWith("\\x08")) return key.length === 4 ? "(catalog)" : "(system or other table)";
  return key.startsWith("\\x") ? "(system records)" : key;
}
export const keyCode = (key: string) => <code className="clamped" title={key}>{keyName(key)}</code>;

export function Facts({ items }: { items: Record<string, ReactNode> }) {
  return (
    <dl className="facts">
      {Object.entries(items).map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}
    </dl>
  );
}

export function Bar({ share, offset = 0 }: { share: number; offset?: number }) {
  return <div className="bar"><i style={{ width: `${100 * share}%`, marginLeft: `${100 * offset}%` }} /></div>;
}

/** A button that asks first, shows its error, and refreshes the page afterwards. */
export function Action({ label, question, run }: { label: string; question: string; run: () => Promise<unknown> }) {
  const [state, setState] = useState<{ isRunning?: boolean; error?: string }>({});
  const click = async (): Promise<void> => {
    if (!confirm(question)) return;
    setState({ isRunning: true });
    setState(await run().then(() => ({}), (error: Error) => ({ error: error.message })));
    dispatchEvent(new Event("refresh"));
  };
  return <>
    <button disabled={state.isRunning} onClick={click}>{state.isRunning ? "Working…" : label}</button>
    <Failure text={state.error} />
  </>;
}
