// The SQL editor. Each run has a connection of its own.
import { autocompletion } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { PostgreSQL, sql } from "@codemirror/lang-sql";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { useEffect, useRef, useState } from "react";
import { type Result, type Row, describe, query, runScript } from "../api";
import { DataTable } from "../DataTable";
import { millis } from "../format";
import { Card, Failure } from "../widgets";

const APPEARANCE = [
  EditorView.theme({
    "&": { height: "220px", fontSize: "13px" },
    "&.cm-focused": { outline: "none" },
    ".cm-content": { caretColor: "var(--text)", fontFamily: "var(--mono)" },
    ".cm-gutters, .cm-tooltip": { background: "var(--page)", color: "var(--muted)", border: "none" },
  }),
  syntaxHighlighting(HighlightStyle.define([
    { tag: [tags.keyword, tags.typeName], color: "var(--accent)" },
    { tag: [tags.string, tags.number], color: "var(--healthy)" },
    { tag: tags.comment, color: "var(--muted)" },
  ])),
];

function ResultTable({ result: { columns, numeric, rows, command, truncated } }: { result: Result }) {
  const data: Row[] = rows.map((row) => Object.fromEntries(row.flatMap((v, i) => (v === null ? [] : [[i, v]]))));
  const show = (value?: string) => (value === undefined ? <i className="muted">NULL</i> : <samp>{value}</samp>);
  return (
    <Card title={command} note={truncated && `Only the first ${rows.length} rows are shown.`}>
      {columns[0] === "QUERY PLAN" ? <pre>{rows.join("\n")}</pre> : columns.length > 0 && (
        <DataTable source={{ data }} empty="No rows."
          columns={columns.map((title, i) => ({ key: `${i}`, title, show, isNumeric: numeric[i] }))} />
      )}
    </Card>
  );
}

interface Run { application?: string; results?: Result[]; notices?: string[]; error?: string; ms?: number }

export default function Editor() {
  const host = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const view = useRef<EditorView>(null);
  const [run, setRun] = useState<Run>({});
  useEffect(() => {
    // In a shadow root, CodeMirror needs no inline style sheet, which the content security policy forbids.
    view.current = new EditorView({
      parent: host.current!.shadowRoot ?? host.current!.attachShadow({ mode: "open" }),
      doc: sessionStorage.getItem("script") ?? "",
      extensions: [
        keymap.of([{ key: "Mod-Enter", run: () => (button.current?.click(), true) }]),
        keymap.of([...defaultKeymap, ...historyKeymap]), history(), lineNumbers(), autocompletion(), APPEARANCE,
        sql({ dialect: PostgreSQL, upperCaseKeywords: true }), placeholder("SELECT version()"),
        EditorView.contentAttributes.of({ "aria-label": "SQL" }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged) sessionStorage.setItem("script", update.state.sliceDoc());
        }),
      ],
    });
    return () => view.current?.destroy();
  }, []);
  const start = async (): Promise<void> => {
    const { state } = view.current!;
    const script = state.sliceDoc(state.selection.main.from, state.selection.main.to) || state.sliceDoc();
    const application = `orrery editor ${crypto.getRandomValues(new Uint32Array(1))[0]}`;
    const begun = performance.now();
    setRun({ application });
    setRun(await runScript(script, application).then(
      ({ error, ...rest }) => ({ ...rest, error: error && describe(error), ms: performance.now() - begun }),
      (error: Error) => ({ error: error.message })));
  };
  const cancel = (): void =>
    void query(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = '${run.application}'`)
      .catch((error: Error) => setRun((current) => ({ ...current, error: error.message })));
  return <>
    <Card title="Script" note="Ctrl+Enter runs the selection, or all of it, in a new connection.">
      <div ref={host} className="editor" />
      <div className="toolbar">
        <button ref={button} className="primary" disabled={!!run.application} onClick={start}>Run</button>
        {run.application && <button onClick={cancel}>Cancel</button>}
        <span className="muted" role="status">{run.application ? "Running…" : run.ms && millis(run.ms)}</span>
      </div>
      {run.notices?.map((notice, i) => <p key={i} className="muted">{notice}</p>)}
      <Failure text={run.error} />
    </Card>
    {run.results?.map((result, i) => <ResultTable key={i} result={result} />)}
  </>;
}
