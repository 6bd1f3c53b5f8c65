// The views that show data, and the login that they share.

import { useEffect, useMemo, useState } from "preact/hooks";
import { Card, Problem } from "../parts.tsx";
import { CommandLine } from "./command-line.tsx";
import { CommandSession } from "./command-session.ts";
import { HttpConnection, loginProblem } from "./http-connection.ts";
import { KeyBrowser } from "./key-browser.tsx";
import { SlowLog } from "./slow-log.tsx";

export const DATA_VIEWS = [
  { id: "keys", title: "Keys" },
  { id: "commands", title: "Command line" },
  { id: "slowlog", title: "Slow log" },
];

/** Renders nothing if `view` is not one of DATA_VIEWS, but retains the login. */
export function DataViews({ view, isEnabled }: { view: string; isEnabled: boolean }) {
  const [database, setDatabase] = useState(0);
  // The credentials are only in the page's memory, so a reload logs out.
  const [credentials, setCredentials] = useState<string>();
  const [needsLogin, setNeedsLogin] = useState(false);
  const [session, setSession] = useState(() => new CommandSession());
  const connection = useMemo(
    () => new HttpConnection({ database, credentials, onUnauthorized: () => setNeedsLogin(true) }),
    [database, credentials],
  );
  const logIn = (accepted: string) => {
    setCredentials(accepted);
    setNeedsLogin(false);
    setSession(new CommandSession());
  };
  if (!DATA_VIEWS.some(({ id }) => id === view)) return null;
  if (!isEnabled) {
    return (
      <Card title="Data access is off">
        <p>
          To use the key browser, the command line and the slow log, start the node with{" "}
          <code>--console-data yes</code>.
        </p>
      </Card>
    );
  }
  if (needsLogin) return <Login onAccepted={logIn} />;
  if (view === "keys") return <KeyBrowser connection={connection} onSelect={setDatabase} />;
  if (view === "slowlog") return <SlowLog connection={connection} />;
  return <CommandLine connection={connection} session={session} onSelect={setDatabase} />;
}

function Login({ onAccepted }: { onAccepted: (credentials: string) => void }) {
  const [credentials, setCredentials] = useState("");
  const [problem, setProblem] = useState<string>();
  useEffect(() => document.getElementById("credentials")?.focus(), []);
  const submit = (event: Event) => {
    event.preventDefault();
    new HttpConnection({ database: 0, credentials, onUnauthorized: () => {} }).read(["PING"]).then(
      () => onAccepted(credentials),
      ({ message }: Error) => setProblem(loginProblem(message)),
    );
  };
  return (
    <Card title="Log in">
      <form class="toolbar" onSubmit={submit}>
        {/* Password managers need a user name. */}
        <input hidden readOnly autocomplete="username" value="default" />
        <label class="grows">
          Password or ticket
          <input
            id="credentials"
            type="password"
            required
            autocomplete="current-password"
            value={credentials}
            onInput={(event) => setCredentials(event.currentTarget.value)}
          />
        </label>
        <button type="submit">Log in</button>
      </form>
      <Problem text={problem} />
    </Card>
  );
}
