// The playground: a command line beside the console's key browser, on a local database.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { LocalDatabase } from "../../local/local-database.ts";
import { KeyBrowser } from "../data/key-browser.tsx";
import { Terminal } from "../data/terminal.tsx";
import { CodePane } from "./code-pane.tsx";
import { DataActions, type Notice } from "./data-actions.tsx";
import { EXAMPLES } from "./examples.ts";
import { complete, hintFor, isKnownCommand } from "./hints.tsx";
import { History } from "./history.ts";
import { Session } from "./session.ts";
import { type Accept, StreamConnection } from "./stream-connection.ts";
import { useRevision } from "./use-revision.ts";

interface Props {
  readonly db: LocalDatabase;
  /** The error that prevents storing the data. Undefined if the database is persistent. */
  readonly storageError: Error | undefined;
}

export function Playground({ db, storageError }: Props) {
  const [, setRenders] = useState(0);
  const accept = useMemo((): Accept => (stream) => db.served.acceptEmbedded(stream), [db]);
  const [session] = useState(() => new Session(accept, () => setRenders((count) => count + 1)));
  const [history] = useState(() => new History(() => localStorage));
  const [notice, setNotice] = useState<Notice>();
  const { database, running } = session;
  const connection = useMemo(() => new StreamConnection(accept, database), [accept, database]);
  useEffect(() => () => connection.close(), [connection]);
  const revision = useRevision(db, database, ({ message }) =>
    setNotice({ tone: "bad", text: `${message} Reload the page to continue.` }),
  );
  useEffect(() => {
    const interrupt = ({ key }: KeyboardEvent) => key === "Escape" && session.interrupt();
    addEventListener("keydown", interrupt);
    return () => removeEventListener("keydown", interrupt);
  }, [session]);
  useEffect(() => {
    // After a Reset in another tab, the transcript and the program describe deleted data.
    const follow = (event: StorageEvent) => history.follow(event) && session.reset();
    addEventListener("storage", follow);
    return () => removeEventListener("storage", follow);
  }, [history, session]);
  const run = (line: string) => {
    history.add(line, isKnownCommand(line));
    void session.run(line);
  };
  const runExample = (line: string) => {
    history.add(line, true);
    void session.runExample(line);
  };
  const forget = () => {
    session.reset();
    history.clear();
  };
  return (
    <>
      <header>
        <h1>Ringlet playground</h1>
        <p class="muted">A Redis-compatible database that runs in this page, without a server.</p>
        <DataActions db={db} onNotice={setNotice} onReset={forget} />
      </header>
      <main>
        {storageError && (
          <p class="health warning" role="alert">
            <strong>The data is only in memory, and a reload loses it:</strong>{" "}
            {storageError.message}
          </p>
        )}
        {notice && (
          <p class={`health notice ${notice.tone}`} role="status">
            {notice.text}
            <button type="button" aria-label="Dismiss" onClick={() => setNotice(undefined)}>
              ×
            </button>
          </p>
        )}
        <div class="panes">
          <div class="stack">
            <section class="examples" aria-label="Examples">
              <span class="muted">Try</span>
              {Object.entries(EXAMPLES).map(([title, lines]) => (
                <button key={title} type="button" onClick={() => lines.forEach(runExample)}>
                  {title}
                </button>
              ))}
            </section>
            <Terminal
              intro="Type a command as in redis-cli, or click an example. The data never leaves this browser."
              entries={session.entries}
              history={history.lines}
              prompt={session.prompt}
              isRunning={false}
              onRun={run}
              hintFor={hintFor}
              complete={complete}
            >
              <ul class="jobs" aria-label="Running commands">
                {[...session.jobs, ...(running ? [running] : [])].map((job) => (
                  <li key={job.entry.id} class={job === running ? "recent" : ""}>
                    <span class="data">{job.entry.line}</span>
                    <button type="button" onClick={job.stop}>
                      Stop
                    </button>
                  </li>
                ))}
              </ul>
            </Terminal>
            <CodePane program={session.program.text} />
          </div>
          <KeyBrowser
            connection={connection}
            revision={revision}
            onSelect={(index) => run(`SELECT ${index}`)}
          />
        </div>
      </main>
    </>
  );
}
