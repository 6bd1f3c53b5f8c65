// The command line: a transcript and an input with a history, as in redis-cli.

import { useEffect, useRef, useState } from "preact/hooks";
import type { CommandSession } from "./command-session.ts";
import type { Connection } from "./connection.ts";

interface Props {
  readonly connection: Connection;
  readonly session: CommandSession;
  readonly onSelect: (database: number) => void;
}

export function CommandLine({ connection, session, onSelect }: Props) {
  const [line, setLine] = useState("");
  const [isRunning, setRunning] = useState(false);
  /** How many entries back the arrow keys have moved. */
  const back = useRef(0);
  const input = useRef<HTMLInputElement>(null);
  const transcript = useRef<HTMLDivElement>(null);
  useEffect(() => input.current!.focus(), []);
  // Shows the login before the first command is typed, if the node needs one.
  useEffect(() => void connection.send([["PING"]]).catch(() => {}), [connection]);
  useEffect(() => transcript.current!.scrollTo(0, transcript.current!.scrollHeight), [isRunning]);
  const submit = async (event: Event) => {
    event.preventDefault();
    // Commands must run in order, and the reply to SELECT or MULTI affects the next one.
    if (isRunning || line.trim() === "") return;
    back.current = 0;
    setLine("");
    setRunning(true);
    await session.run(line, connection, onSelect);
    setRunning(false);
  };
  const recall = (event: KeyboardEvent) => {
    if (event.key !== "ArrowUp" && event.key !== "ArrowDown") return;
    event.preventDefault();
    const { entries } = session;
    const wanted = back.current + (event.key === "ArrowUp" ? 1 : -1);
    back.current = Math.min(Math.max(wanted, 0), entries.length);
    setLine(entries[entries.length - back.current]?.line ?? "");
  };
  return (
    <section class="card terminal" aria-label="Command line">
      <div class="transcript" role="log" ref={transcript}>
        <p class="muted">
          Commands run on the real data. Quote arguments as in redis-cli, and press ↑ for earlier
          commands.
        </p>
        {session.entries.map(({ id, prompt, line, output, isError }) => (
          <div key={id} class="data">
            <span class="muted">{prompt}</span> <strong>{line}</strong>
            <pre class={isError ? "error" : ""}>{output ?? "…"}</pre>
          </div>
        ))}
      </div>
      <form class="toolbar" onSubmit={submit} aria-busy={isRunning}>
        <span class="data muted">{session.promptFor(connection)}</span>
        <input
          id="command"
          class="data grows"
          aria-label="Command"
          placeholder="SET greeting hello"
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          ref={input}
          value={line}
          onInput={(event) => setLine(event.currentTarget.value)}
          onKeyDown={recall}
        />
        <button type="submit">Run</button>
      </form>
    </section>
  );
}
