/** A data set in which a ring's snapshot meets strings and counters next to each large collection. */
import { type Endpoint, runLines } from "../migration/servers.ts";

/** The size of streams, and therefore of slices, that divides each of the collections. */
export const STREAM_BYTES = 8000;

const range = (length: number) => Array.from({ length }, (_, i) => i);

export async function writeSlicedKeys(endpoint: Endpoint): Promise<void> {
  const items = range(400).map((i) => `item-${i}-${"x".repeat(20)}`);
  const { client } = endpoint;
  await Promise.all(range(150).flatMap((i) => [client.set(`s${i}`, i), client.incr(`n${i}`)]));
  for (const i of range(6)) await client.rpush(`list${i}`, ...items);
  await runLines(
    endpoint,
    `HSET hash ${items.join(" ")}`,
    `SADD set ${items.join(" ")}`,
    `ZADD zset 1 ${items.join(" 1 ")}`,
    `JSON.SET json $ ${JSON.stringify(items)}`,
  );
  await Promise.all(items.map((item, i) => client.xadd("stream", `${i}-1`, "f", item)));
}
