// The console's command line.

import { useEffect, useState } from "preact/hooks";
import type { CommandSession } from "./command-session.ts";
import type { Connection } from "./connection.ts";
import { Terminal } from "./terminal.tsx";

interface Props {
  readonly connection: Connection;
  readonly session: CommandSession;
  readonly onSelect: (database: number) => void;
}

export function CommandLine({ connection, session, onSelect }: Props) {
  // Commands must run in order, and the reply to SELECT or MULTI affects the next one.
  const [isRunning, setRunning] = useState(false);
  // Shows the login before the first command is typed, if the node needs one.
  useEffect(() => void connection.send([["PING"]]).catch(() => {}), [connection]);
  const run = async (line: string) => {
    setRunning(true);
    await session.run(line, connection, onSelect);
    setRunning(false);
  };
  return (
    <Terminal
      intro="Commands run on the real data. Quote arguments as in redis-cli, and press ↑ for earlier commands."
      entries={session.entries}
      history={session.history}
      prompt={session.promptFor(connection)}
      isRunning={isRunning}
      onRun={run}
    />
  );
}
