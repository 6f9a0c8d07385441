// Logging in and out, and the choice of a database.
import { type FormEvent, useState } from "react";
import { type Login, post, setLogin, useRows } from "./api";
import { Card, Failure } from "./widgets";

export function LoginForm() {
  const [error, setError] = useState<string>();
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const fields = Object.fromEntries(new FormData(event.currentTarget)) as Record<string, string>;
    post<{ token: string }>("login", fields).then(
      ({ token }) => setLogin({ token, user: fields.user, database: fields.database }),
      (failure: Error) => setError(failure.message));
  };
  return (
    <form className="login" onSubmit={submit}>
      <Card title="Log in" note="You see what your SQL role may see.">
        <label>Role<input name="user" defaultValue="postgres" autoComplete="username" required autoFocus /></label>
        <label>Password<input name="password" type="password" autoComplete="current-password" /></label>
        <label>Database<input name="database" defaultValue="postgres" required /></label>
        <Failure text={error} />
        <button className="primary">Log in</button>
      </Card>
    </form>
  );
}

export function Account({ login }: { login: Login }) {
  const { data } = useRows(`SELECT datname FROM pg_database
    WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1`, 60);
  const names = new Set([login.database, ...(data ?? []).map((row) => row.datname)]);
  const logOut = (): void => {
    post("logout", {}).catch(() => {});  // the node forgets its logins when it stops
    sessionStorage.clear();
    setLogin(null);
  };
  return <>
    <select aria-label="Database" value={login.database}
      onChange={(event) => setLogin({ ...login, database: event.target.value })}>
      {[...names].sort().map((name) => <option key={name} value={name}>{name}</option>)}
    </select>
    <button onClick={logOut}>Log out {login.user}</button>
  </>;
}
