// Implements `ringlet cli --scan`, which prints the keys of a database.

import { type Bytes, withoutControls } from "../../client/text/bytes.ts";
import { isError } from "../../client/text/replies.ts";
import { CannotAskError } from "../refusals.ts";
import type { Args } from "./client-state.ts";
import type { Connection } from "./connection.ts";
import type { Output } from "./output.ts";

/** `options` are those of SCAN. Rejects with CannotAskError if the list is incomplete. */
export async function scan(connection: Connection, options: Args, output: Output): Promise<void> {
  let cursor = "0";
  do {
    connection.send(["SCAN", cursor, ...options]);
    const reply = await connection.next().catch(() => ({ error: "the connection was lost" }));
    if (isError(reply)) {
      throw new CannotAskError(`the list of keys is incomplete: ${withoutControls(reply.error)}`);
    }
    const [next, keys] = reply as [Bytes, Bytes[]];
    for (const key of keys) await output.print(key, []);
    cursor = next;
  } while (cursor !== "0");
}
