/** Writes member metadata as name-value pairs, for CLUSTER and SENTINEL replies. */
import type { RespWriter } from "../codec/resp-writer.ts";

/** Writes `facts` as a map. With `areTexts`, numbers are written as strings, as Sentinel does. */
export function writeFields(
  reply: RespWriter,
  facts: Readonly<Record<string, string | number>>,
  areTexts = false,
): void {
  const entries = Object.entries(facts);
  reply.map(entries.length);
  for (const [name, value] of entries) {
    reply.bulk(name);
    if (typeof value === "number" && !areTexts) reply.integer(value);
    else reply.bulk(String(value));
  }
}
