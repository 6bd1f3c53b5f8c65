// Finds the keys that would add more than about a second to the pause of a cut-over, if they were
// compared and copied again.

import { stringOf } from "../../../codec/resp-value.ts";
import { numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import { PartReader, RefusedRead } from "../../compare/part-reader.ts";
import type { Server } from "../../compare/server.ts";
import type { Side } from "../../compare/side.ts";

const MAX_BYTES = 8 * 1024 * 1024;
const MAX_ELEMENTS = 50_000;
const MAX_OF_TYPE: ReadonlyMap<string, number> = new Map([
  ["string", MAX_BYTES],
  // Each field can have an expiry, which takes a command of its own.
  ["hash", 20_000],
  // A stream is read twice if it differs, and copied entry by entry. Pending entries count too.
  ["stream", 10_000],
]);
/** A key with less memory has too few elements to be large. */
const FEW_BYTES = 32 * 1024;

/** Resolves to true for each key that is large on this side. Rejects with CompareError. */
export async function findLarge(side: Side, keys: readonly Uint8Array[]): Promise<boolean[]> {
  if (!side.hasDatabase) return keys.map(() => false);
  const servers = await side.serversOf(keys);
  return Promise.all(keys.map((key, at) => isLarge(servers[at]!, key)));
}

async function isLarge(server: Server, key: Uint8Array): Promise<boolean> {
  const usage = await server.ask("MEMORY", "USAGE", key);
  if (usage.type !== "error" && numberOf(usage) <= FEW_BYTES) return false;
  if (numberOf(usage) > MAX_BYTES) return true;
  const type = stringOf(await server.ask("TYPE", key));
  const limit = MAX_OF_TYPE.get(type) ?? MAX_ELEMENTS;
  try {
    return (await new PartReader(server, key).countElements(type)) > limit;
  } catch (error) {
    // The comparison of the key reports the refusal.
    if (error instanceof RefusedRead) return false;
    throw error;
  }
}
