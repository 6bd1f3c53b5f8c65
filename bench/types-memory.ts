// Compares the memory use of a standalone node and Valkey, per key and per element of large and
// small collections.

import { once } from "node:events";
import { expiredSessionGoal } from "./expired-sessions.ts";
import type { BenchOptions } from "./options.ts";
import { isInstalled, type Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { settled } from "./server-memory.ts";
import { open, type Server, startRedis, startRinglet } from "./servers.ts";

/** The number of keys, or the total number of elements, in each measurement. */
const COUNT = 1_000_000;
/** The number of elements in a small collection. */
const SMALL = 10;
/** Commands per socket write. */
const TOGETHER = 1000;

/** Maximum bytes for a 16-byte key with a 3-byte value. */
const KEY_BYTES = 55;
/** Maximum bytes per element, relative to the other server. */
const LARGE_RATIO = 0.8;
const SMALL_RATIO = 1.1;

interface Row {
  readonly name: string;
  readonly limit: number;
  /** Returns the command that adds item `n`. */
  add(n: number): readonly string[];
}

/** Formats a number as redis-benchmark does for `__rand_int__`. */
export const digits = (n: number) => String(n).padStart(12, "0");

const COLLECTIONS: Readonly<Record<string, (key: string, n: number) => readonly string[]>> = {
  hash: (key, n) => ["HSET", key, `field:${digits(n)}`, "xxx"],
  set: (key, n) => ["SADD", key, `member:${digits(n)}`],
  "sorted set": (key, n) => ["ZADD", key, String(n), `member:${digits(n)}`],
  list: (key, n) => ["RPUSH", key, `element:${digits(n)}`],
};

const ROWS: readonly Row[] = [
  {
    name: "a key of 16 B with 3 B",
    limit: KEY_BYTES,
    add: (n) => ["SET", `key:${digits(n)}`, "xxx"],
  },
  ...Object.entries(COLLECTIONS).flatMap(([kind, add]): Row[] => [
    { name: `an element of one large ${kind}`, limit: LARGE_RATIO, add: (n) => add("key", n) },
    {
      name: `an element of a ${kind} of ${SMALL}`,
      limit: SMALL_RATIO,
      add: (n) => add(`key:${digits(Math.floor(n / SMALL))}`, n),
    },
  ]),
];

export async function typesMemoryBench(
  processes: Processes,
  { fills }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const peer = isInstalled("valkey-server") ? "valkey-server" : "redis-server";
  const rows: string[][] = [];
  const goals: Goal[] = [];
  for (const row of ROWS) {
    say(`types-memory: ${row.name}`);
    const theirs = await medianOf(fills, () => startRedis(processes, peer), row);
    const ours = await medianOf(fills, () => startRinglet(processes), row);
    // The goal for keys is in bytes, and the goal for elements is a ratio.
    const isKey = row.limit === KEY_BYTES;
    const value = isKey ? ours : ours / theirs;
    const goal: Goal = {
      what: `memory for ${row.name}${isKey ? ", bytes" : ` over ${peer}`}`,
      value: value.toFixed(isKey ? 1 : 2),
      limit: `≤ ${row.limit}`,
      met: value <= row.limit,
    };
    // Lists have no goal.
    const isPromised = !row.name.includes("list");
    if (isPromised) goals.push(goal);
    const cells = [theirs.toFixed(1), ours.toFixed(1), (ours / theirs).toFixed(2)];
    rows.push([row.name, ...cells, goalCell(isPromised ? goal : undefined)]);
  }
  goals.push(await expiredSessionGoal(processes));
  const title =
    "Growth of the resident memory in bytes per key or element, with one million stored";
  return {
    tables: [{ title, columns: ["", peer, "Ringlet", "ratio", "goal"], rows }],
    goals,
    notes: [`Each fill uses a server that has just started. Medians of ${fills} fills.`],
  };
}

/**
 * Returns the median of several fills. Each uses a new server, because a process's overhead varies
 * by a few MB.
 */
async function medianOf(fills: number, start: () => Promise<Server>, row: Row): Promise<number> {
  const bytes: number[] = [];
  for (let done = 0; done < fills; done++) bytes.push(await bytesFor(await start(), row));
  return median(bytes);
}

async function bytesFor(server: Server, row: Row): Promise<number> {
  try {
    const before = await settled(server.pid);
    await sendAll(server, COUNT, row.add);
    return ((await settled(server.pid)) - before) / COUNT;
  } finally {
    await server.stop();
  }
}

/** Sends commands 0 to `count` - 1 over one connection, and waits for their replies. */
async function sendAll(
  server: Server,
  count: number,
  commandOf: (n: number) => readonly string[],
): Promise<void> {
  const socket = await open(server.port);
  let end = "";
  const isDone = new Promise<void>((resolve, reject) => {
    socket.on("error", reject);
    socket.on("end", () => reject(new Error(`${server.name} closed the connection`)));
    socket.on("data", (bytes: Buffer) => {
      end = (end + bytes.toString("latin1")).slice(-LAST.length);
      if (end === LAST) resolve();
    });
  });
  for (let n = 0; n < count; n += TOGETHER) {
    const length = Math.min(TOGETHER, count - n);
    const commands = Array.from({ length }, (_, i) => requestOf(commandOf(n + i)));
    if (!socket.write(commands.join(""))) await once(socket, "drain");
  }
  socket.write(requestOf(["ECHO", "done"]));
  await isDone;
  socket.destroy();
}

const LAST = "$4\r\ndone\r\n";

const requestOf = (words: readonly string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
