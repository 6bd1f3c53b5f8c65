/** Facts of members by their names, as CLUSTER and SENTINEL answer them. */
import type { RespWriter } from "../codec/resp-writer.ts";

/** `areTexts`: numbers are texts, too, as those of a Sentinel. */
export function writeFacts(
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
