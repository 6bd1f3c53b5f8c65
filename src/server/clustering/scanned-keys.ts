/**
 * Iterates over all keys of a client's database with SCAN, so that other clients can run in
 * between.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { CommandError } from "../../store/command.ts";
import type { SessionCall } from "../session-command.ts";

const KEYS_OF_A_PAGE = "1000";
const [MINUS, CR] = [45, 13];

/**
 * Yields the keys page by page. A key may appear twice if the table grows. Throws CommandError if
 * SCAN fails.
 */
export async function* scannedKeys({
  host,
  session,
}: Pick<SessionCall, "host" | "session">): AsyncGenerator<readonly Uint8Array[], void> {
  let cursor = "0";
  do {
    const command = ["SCAN", cursor, "COUNT", KEYS_OF_A_PAGE].map(fromLatin1);
    const reply = await host.runWithin(session, command);
    if (reply[0] === MINUS) throw new CommandError(latin1(reply.subarray(1, reply.length - 2)));
    const [next, ...keys] = bulksIn(reply);
    cursor = latin1(next!);
    yield keys;
  } while (cursor !== "0");
}

/** Returns all bulk strings in a reply, flattening nested arrays. */
function bulksIn(reply: Uint8Array): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let at = 0; at < reply.length;) {
    const end = reply.indexOf(CR, at);
    const line = latin1(reply.subarray(at, end));
    at = end + 2;
    if (!line.startsWith("$")) continue;
    const length = Number(line.slice(1));
    found.push(reply.subarray(at, at + length));
    at += length + 2;
  }
  return found;
}
