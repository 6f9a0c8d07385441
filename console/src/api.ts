// Requests to the node, the login, and polling.
import { useEffect, useState, useSyncExternalStore } from "react";

export interface ServerError { code: string; message: string; detail: string; hint: string }
export interface Result {
  columns: string[]; numeric: boolean[]; rows: (string | null)[][]; command: string; truncated: boolean;
}
export interface ScriptResponse { results: Result[]; notices: string[]; error?: ServerError }
/** Values as PostgreSQL's text, which keeps 64-bit IDs exact. NULL is the empty string. */
export type Row = Record<string, string>;

export interface Alert {
  id: string; alert: string; title: string; subject: string; node: number; severity: "warning" | "critical";
  status: "firing" | "resolved"; summary: string; raised: number; resolved: number | null;
}
/** The optional fields are absent for a node that does not respond. */
export interface NodeHealth {
  node: number; state: string; locality: string; version: string; sql: string; http: string;
  silent_seconds?: number; uptime_seconds?: number; cpu?: number; cpu_peak?: number; memory_bytes?: number;
  store_bytes?: number; disk_free_bytes?: number; disk_bytes_per_day?: number | null; days_until_full?: number | null;
  trend_seconds?: number; ranges?: number; leases?: number; connections?: number; encryption_key?: string;
}
export interface Health {
  cluster: string; node: number; time: number; status: "healthy" | "warning" | "critical"; summary: string;
  nodes: NodeHealth[]; alerts: Alert[];
}

export interface Login { token: string; user: string; database: string }
let login: Login | null = JSON.parse(sessionStorage.getItem("login") ?? "null");

export function setLogin(next: Login | null): void {
  login = next;
  sessionStorage.setItem("login", JSON.stringify(next));
  dispatchEvent(new Event("login"));
}

export function listener(event: string): (notify: () => void) => () => void {
  return (notify) => {
    addEventListener(event, notify);
    return () => removeEventListener(event, notify);
  };
}
const onLogin = listener("login");
export const useLogin = (): Login | null => useSyncExternalStore(onLogin, () => login);

export const describe = (error: ServerError): string =>
  [`${error.message} (${error.code})`, error.detail, error.hint].filter(Boolean).join("\n");

export async function request<T>(path: string, options: RequestInit = { signal: AbortSignal.timeout(15_000) }) {
  const response = await fetch(path, options).catch(() => {
    throw new Error("This node does not respond. Any other node serves the same console.");
  });
  if (response.ok) return await response.json() as T;
  if (response.status === 401 && login) setLogin(null);
  const isJson = response.headers.get("Content-Type") === "application/json";
  throw new Error(isJson ? describe((await response.json()).error) : await response.text());
}

export const post = <T>(action: string, body: Record<string, string | undefined>): Promise<T> =>
  request<T>(`/api/console/${action}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${login?.token}` },
    body: JSON.stringify(body),
  });

export const runScript = (sql: string, application?: string): Promise<ScriptResponse> =>
  post("sql", { sql, database: login?.database, application });

/** The fixed search path keeps other roles' functions and operators out of an administrator's queries. */
export async function query(sql: string): Promise<Row[]> {
  const { results, error } = await runScript(`SET search_path = pg_catalog; SET statement_timeout = '20s';
    SET DateStyle = ISO; SET TimeZone = UTC; SET orrery.trace = off; ${sql}`);
  if (error) throw new Error(describe(error));
  const { columns, rows, truncated } = results[results.length - 1];
  const objects = rows.map((row) => Object.fromEntries(columns.map((name, i) => [name, row[i] ?? ""])));
  return Object.assign(objects, { truncated });
}

/** Runs a statement as the user's own. */
export async function execute(sql: string): Promise<void> {
  const { error } = await runScript(sql, "orrery console action");
  if (error) throw new Error(describe(error));
}

export interface Loaded<T> { data?: T; error?: string }

/** Loads whenever `key` changes or an action has run, and periodically while the tab is visible. */
export function usePolling<T>(key: string, load: () => Promise<T>, seconds: number): Loaded<T> {
  const [state, setState] = useState<Loaded<T> & { key: string }>({ key });
  const [round, setRound] = useState(0);
  useEffect(() => listener("refresh")(() => setRound((n) => n + 1)), []);
  useEffect(() => {
    let isCurrent = true;
    let timer = 0;
    const poll = async (): Promise<void> => {
      const start = performance.now();
      const isSkipped = document.hidden && timer !== 0;
      if (!isSkipped) {
        const next = await load().then((data) => ({ data }), (error: Error) => ({ error: error.message }));
        if (isCurrent) setState((old) => ({ key, data: old.key === key ? old.data : undefined, ...next }));
      }
      // An expensive page polls less often.
      const pause = isSkipped ? 1000 : Math.max(seconds * 1000, Math.min(30_000, 5 * (performance.now() - start)));
      if (isCurrent) timer = setTimeout(poll, pause);
    };
    void poll();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [key, round]);
  return state.key === key ? state : {};
}

export const useRows = (sql: string, seconds = 10): Loaded<Row[]> =>
  usePolling(`${useLogin()?.database} ${sql}`, () => query(sql), seconds);

/** The only values that pages put into SQL. */
export const integer = (text: string): string => (/^-?\d{1,19}$/.test(text) ? `'${text}'` : "NULL");
