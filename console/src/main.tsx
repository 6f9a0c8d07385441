// The frame of the console, and its routes.
import { Component, type ComponentType, type ReactNode, Suspense, lazy } from "react";
import { useEffect, useRef, useState, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import { Account, LoginForm } from "./Account";
import { type Health, listener, request, useLogin, usePolling } from "./api";
import { Advice } from "./pages/Advice";
import { Alerts, Runbook } from "./pages/Alerts";
import { Connections } from "./pages/Connections";
import { HeatMap } from "./pages/HeatMap";
import { History } from "./pages/History";
import { Backups, Jobs } from "./pages/Jobs";
import { Capacity, NodePage } from "./pages/Nodes";
import { Overview } from "./pages/Overview";
import { Regions } from "./pages/Regions";
import { Replication } from "./pages/Replication";
import { Standby } from "./pages/Standby";
import { Statements } from "./pages/Statements";
import { Ranges, Tables } from "./pages/Tables";
import { Traces } from "./pages/Traces";
import { Verification } from "./pages/Verification";
import { Await, Empty, Failure, type PageProps } from "./widgets";
import "./style.css";

interface Route { name: string; title: string; group?: string; isPublic?: boolean; page: ComponentType<PageProps> }
const ROUTES: Route[] = [
  { name: "", title: "Overview", group: "Cluster", isPublic: true, page: Overview },
  { name: "alerts", title: "Alerts", group: "Cluster", isPublic: true, page: Alerts },
  { name: "capacity", title: "Capacity", group: "Cluster", isPublic: true, page: Capacity },
  { name: "statements", title: "Statements", group: "Workload", page: Statements },
  { name: "history", title: "History", group: "Workload", page: History },
  { name: "connections", title: "Connections", group: "Workload", page: Connections },
  { name: "traces", title: "Traces", group: "Workload", page: Traces },
  { name: "advice", title: "Advice", group: "Workload", page: Advice },
  { name: "sql", title: "SQL editor", group: "Workload", page: lazy(() => import("./pages/Editor")) },
  { name: "tables", title: "Tables", group: "Data", page: Tables },
  { name: "ranges", title: "Ranges", group: "Data", page: Ranges },
  { name: "regions", title: "Regions", group: "Data", page: Regions },
  { name: "heat", title: "Heat map", group: "Data", page: HeatMap },
  { name: "jobs", title: "Jobs", group: "Data", page: Jobs },
  { name: "verification", title: "Verification", group: "Data", page: Verification },
  { name: "backups", title: "Backups", group: "Data", page: Backups },
  { name: "replication", title: "Replication", group: "Data", page: Replication },
  { name: "standby", title: "Standby", group: "Data", page: Standby },
  { name: "nodes", title: "Node", isPublic: true, page: NodePage },
  { name: "runbook", title: "Runbook", isPublic: true, page: Runbook },
];
const NOT_FOUND: Route = { name: "?", title: "Not found", isPublic: true, page: () => <Empty>No such page.</Empty> };
const onNavigation = listener("hashchange");

class Boundary extends Component<{ children: ReactNode }, { error?: string }> {
  state: { error?: string } = {};
  static getDerivedStateFromError = (error: Error) => ({ error: `Reload this page: ${error.message}` });
  render = (): ReactNode => (this.state.error ? <Failure text={this.state.error} /> : this.props.children);
}

function ThemeButton() {
  const preferred = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const [theme, setTheme] = useState(localStorage.getItem("theme") ?? preferred);
  useEffect(() => void (document.documentElement.dataset.theme = theme), [theme]);
  const other = theme === "dark" ? "light" : "dark";
  const toggle = (): void => {
    localStorage.setItem("theme", other);
    setTheme(other);
  };
  return <button onClick={toggle}>{other === "dark" ? "Dark" : "Light"}</button>;
}

function Navigation({ current, alerts }: { current: Route; alerts: number }) {
  return (
    <nav aria-label="Pages">
      <div className="brand"><img src="/icon.svg" alt="" />OrreryDB</div>
      {["Cluster", "Workload", "Data"].map((group) => (
        <div key={group} className="group">
          <span>{group}</span>
          {ROUTES.filter((route) => route.group === group).map((route) => (
            <a key={route.name} href={`#/${route.name}`} aria-current={route === current ? "page" : undefined}>
              {route.title}{route.name === "alerts" && alerts > 0 && <b className="badge critical">{alerts}</b>}
            </a>
          ))}
        </div>
      ))}
    </nav>
  );
}

function App() {
  const hash = useSyncExternalStore(onNavigation, () => location.hash);
  const [name = "", ...path] = hash.split("/").slice(1);
  const route = ROUTES.find((candidate) => candidate.name === name) ?? NOT_FOUND;
  const login = useLogin();
  const health = usePolling("health", () => request<Health>("/api/health"), 3);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${route.title} · OrreryDB`;
    if (hash && (login || route.isPublic)) heading.current?.focus();
  }, [hash]);
  const current = (data: Health): Health =>
    health.error ? { ...data, status: "warning", summary: "The cluster's current state is unknown" } : data;
  return <>
    <Navigation current={route} alerts={health.data?.alerts.filter((alert) => !alert.resolved).length ?? 0} />
    <main>
      <header className="toolbar">
        <h1 className="grow" tabIndex={-1} ref={heading}>{route.title}</h1>
        {login ? <Account login={login} /> : route.isPublic && <a href="#/statements">Log in</a>}
        <ThemeButton />
      </header>
      <Boundary key={hash}>
        <Suspense fallback={<p className="empty" aria-busy="true">Loading…</p>}>
          <Await source={health}>
            {(data) => (login || route.isPublic ? <route.page health={current(data)} path={path} /> : <LoginForm />)}
          </Await>
        </Suspense>
      </Boundary>
    </main>
  </>;
}

createRoot(document.getElementById("root")!).render(<App />);
