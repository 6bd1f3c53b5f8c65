// A measuring process of replica.ts. It reads with one client, and asks its parent for the writes.

import { setImmediate } from "node:timers/promises";
import { Redis } from "ioredis";
import { BasicClientSideCache, createClient } from "redis";
import { KEYS, openReplica, RANGE, type ReadName, type Side, SORTED } from "./replica-data.ts";

export interface ReaderResult {
  /** The processor time of this process for one read, in µs. */
  readonly us: number;
  /** The share of the reads that needed no request. */
  readonly local: number;
}

interface Reader {
  readonly reads: Record<ReadName, (key: string, from: number) => Promise<unknown>>;
  readonly localReads: () => number;
}

/** The number of concurrent reads, and of reads between two requests for writes. */
const CONCURRENT = 50;
const READS_PER_REQUEST = 1000;

const [side, name, port, count] = process.argv.slice(2) as [Side, ReadName, string, string];
const random = (limit: number) => Math.floor(Math.random() * limit);

async function open(): Promise<Reader> {
  if (side === "replica") {
    const db = await openReplica(Number(port), `${name}:`);
    return {
      reads: {
        GET: (key) => db.get(key),
        HGETALL: (key) => db.execute(["HGETALL", key]),
        ZRANGE: (key, from) => db.execute(["ZRANGE", key, from, from + RANGE - 1]),
      },
      localReads: () => db.replica.localReads,
    };
  }
  if (side === "ioredis") {
    const redis = new Redis(Number(port), "127.0.0.1");
    return {
      reads: {
        GET: (key) => redis.get(key),
        HGETALL: (key) => redis.hgetall(key),
        ZRANGE: (key, from) => redis.zrange(key, from, String(from + RANGE - 1)),
      },
      localReads: () => 0,
    };
  }
  const cache = new BasicClientSideCache({ ttl: 0, maxEntries: 0 });
  const url = `redis://127.0.0.1:${port}`;
  const redis = await createClient({ url, RESP: 3, clientSideCache: cache }).connect();
  return {
    reads: {
      GET: (key) => redis.get(key),
      HGETALL: (key) => redis.hGetAll(key),
      ZRANGE: (key, from) => redis.zRange(key, from, from + RANGE - 1),
    },
    localReads: () => cache.stats().hitCount,
  };
}

const reader = await open();
const keys = Array.from(
  { length: name === "ZRANGE" ? SORTED.keys : KEYS },
  (_, at) => `${name}:${at}`,
);
const read = () =>
  reader.reads[name](keys[random(keys.length)]!, RANGE * random(SORTED.members / RANGE));

async function run(reads: number): Promise<void> {
  for (let done = 0; done < reads; done += CONCURRENT) {
    const pending: Promise<unknown>[] = [];
    for (let at = 0; at < CONCURRENT; at++) pending.push(read());
    if ((await Promise.all(pending))[0] == null) throw new Error("a read found no key");
    await setImmediate();
    if (done % READS_PER_REQUEST === 0) process.send!(READS_PER_REQUEST);
  }
}

const reads = Number(count);
// The first half warms up the JIT compiler and the cache.
await run(reads);
const [before, localBefore] = [process.cpuUsage(), reader.localReads()];
await run(reads);
const { user, system } = process.cpuUsage(before);
const result: ReaderResult = {
  us: (user + system) / reads,
  local: (reader.localReads() - localBefore) / reads,
};
process.send!(result, () => process.exit(0));
