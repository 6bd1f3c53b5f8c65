/** Adds up the key counts of all shards, for INFO keyspace. */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { countsOf } from "../commands/info/keyspace.ts";
import { NOBODY, NOTHING } from "./calls.ts";
import type { Router, ShardResult } from "./router.ts";
import type { ClusterCounts, KeyCounts } from "./shard-forwarding.ts";

/** Client libraries send INFO when they connect, so it does not wait long for a shard. */
const TIMEOUT_MS = 500;

/** Encodes a 0 byte and the counts of each used database, of which there are at least 16. */
export function encodeCounts(store: EmbeddedStore): Uint8Array {
  const writer = new FieldWriter().u8(0);
  for (const database of store.usedDatabases) {
    const { keys, expires, withFields, meanTtl } = countsOf(database);
    writer.integer(keys).integer(expires).integer(withFields).text(String(meanTtl));
  }
  return writer.done();
}

export async function countKeys(
  router: Router,
  runtime: Pick<Runtime, "after">,
): Promise<ClusterCounts> {
  const call = { kind: "counts", caller: NOBODY, body: NOTHING, writes: false } as const;
  const missing = new Set(router.map.all.map(({ number }) => number));
  const results: ShardResult[] = [];
  const asked = router.map.all.map(async (shard) => {
    const own = await router.callWhole(shard, call);
    if (own.some(({ bytes }) => isError(bytes))) return;
    results.push(...own);
    missing.delete(shard.number);
  });
  await new Promise<void>((resolve) => {
    const timer = runtime.after(TIMEOUT_MS, resolve);
    void Promise.all(asked).then(() => {
      timer.cancel();
      resolve();
    });
  });
  const readers = results.map(({ bytes }) => new FieldReader(bytes.subarray(1)));
  const databases: KeyCounts[] = [];
  while (readers.some(({ isAtEnd }) => !isAtEnd)) {
    let [keys, expires, withFields, totalTtl] = [0, 0, 0, 0];
    for (const reader of readers.filter(({ isAtEnd }) => !isAtEnd)) {
      keys += reader.integer();
      const expiring = reader.integer();
      expires += expiring;
      withFields += reader.integer();
      totalTtl += expiring * Number(reader.text());
    }
    const meanTtl = Math.round(totalTtl / Math.max(expires, 1));
    databases.push({ keys, expires, withFields, meanTtl });
  }
  return { databases, missingShards: [...missing] };
}
