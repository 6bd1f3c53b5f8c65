// Opens a local database, on which the console's and the playground's logic runs without a browser.
import { onTestFinished } from "vitest";
import { Session } from "../../../src/console/playground/session.ts";
import {
  type Accept,
  StreamConnection,
} from "../../../src/console/playground/stream-connection.ts";
import type { openLocal as OpenLocal } from "../../../src/runtime/web/local/exports.ts";

// Only the built file contains the kernel.
const built: string = "../../../dist/lib/local.js";
export const { openLocal }: { openLocal: typeof OpenLocal } = await import(built);

/** Returns the database, the playground's command line, and a connection such as the views use. */
export async function openSession() {
  const db = await openLocal();
  onTestFinished(() => db.close());
  const accept: Accept = (stream) => db.served.acceptEmbedded(stream);
  const session = new Session(accept, () => {});
  /** Runs lines in order, and resolves to the last output. */
  const run = async (...lines: string[]) => {
    for (const line of lines) await session.run(line);
    return session.entries.at(-1)?.output;
  };
  const outputs = () => session.entries.map(({ output }) => output);
  return { db, session, run, outputs, connection: new StreamConnection(accept, 0) };
}
