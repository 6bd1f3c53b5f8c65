// Measures the pause of `ringlet migrate` with one large key that is written all the time.

import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { MissingProgramError, type Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { ask, type Server, startRedis, startRinglet } from "./servers.ts";
import { migrate } from "./timed-migration.ts";

const VALKEY = fileURLToPath(new URL("../valkey-9.1/bin/valkey-server", import.meta.url));
const LIMIT_SECONDS = 1.5;
const FILL_ELEMENTS = 10_000;
/** The load runs its Lua statements this many times, and then waits for WRITE_PAUSE_MS. */
const WRITES_AT_A_TIME = 10;
const WRITE_PAUSE_MS = 10;

/** The Lua statements can use `call`, the counter `i`, the size `n`, and the time `now` in ms. */
export interface LargeKey {
  readonly name: string;
  readonly from: "Ringlet" | "Valkey";
  readonly size: number;
  readonly fill: string;
  readonly write: string;
  /** True if the key is read whole in the pause, so that the goal does not apply. */
  readonly isWhole?: boolean;
  /** True if the target is another node, because Valkey has no JSON without a module. */
  readonly needsJson?: boolean;
}

const expiring = (name: string, ms: string): LargeKey => ({
  name,
  from: "Valkey",
  size: 200_000,
  fill: `call('HSETEX', 'k', 'PXAT', string.format('%d', now + ${ms}), 'FIELDS', 1, i, 1)`,
  write: `call('HSET', 'k', i, 2) call('HPEXPIRE', 'k', ${ms}, 'FIELDS', 1, i) call('HINCRBY', 'k', i * 7 % n, 1)`,
});

const leaving = (name: string, fill: string, write: string): LargeKey => ({
  name,
  from: "Ringlet",
  size: 400_000,
  fill,
  write,
});

export const LARGE_KEYS: readonly LargeKey[] = [
  expiring("fields that expire tomorrow, each at its own time", "86400000 + i"),
  expiring("fields that expire during the cut-over, 5,000 a second", "1000 + math.floor(i / 5)"),
  leaving(
    "stream with a consumer group and trimming",
    "call('XADD', 'k', '*', 'f', i) if i == 0 then call('XGROUP', 'CREATE', 'k', 'g', 0) end",
    "call('XADD', 'k', 'MAXLEN', n, '*', 'f', i) local id = call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'k', '>')[1][2][1][1] if i % 10 > 0 then call('XACK', 'k', 'g', id) end",
  ),
  leaving("hash", "call('HSET', 'k', i, i)", "call('HINCRBY', 'k', i * 7 % n, 1)"),
  leaving("list", "call('RPUSH', 'k', i)", "call('LPUSH', 'k', i) call('RPOP', 'k')"),
  leaving("set", "call('SADD', 'k', i)", "call('SADD', 'k', n + i) call('SPOP', 'k')"),
  leaving("sorted set", "call('ZADD', 'k', i, i)", "call('ZINCRBY', 'k', 0.5, i * 7 % n)"),
  {
    ...leaving(
      "string, in pieces of 40 bytes",
      "call('APPEND', 'k', redis.sha1hex(i))",
      "call('SETRANGE', 'k', i * 7919 % n * 40, i)",
    ),
    size: 150_000,
    isWhole: true,
  },
  {
    ...leaving(
      "JSON array of strings of 40 bytes",
      "if i == 0 then call('JSON.SET', 'k', '$', '[]') end if i % 10000 == 0 then local items = {} for j = 1, 10000 do items[j] = redis.sha1hex(i + j) end call('JSON.ARRAPPEND', 'k', '$', cjson.encode(items)) end",
      "if i % 100 == 0 then call('JSON.SET', 'k', '$[0][0]', i) end",
    ),
    size: 100_000,
    isWhole: true,
    needsJson: true,
  },
];

export async function largeKeysBench(
  processes: Processes,
  quick: boolean,
  say: (line: string) => void,
): Promise<BenchSection> {
  const rows: string[][] = [];
  const goals: Goal[] = [];
  for (const key of LARGE_KEYS) {
    for (const size of quick ? [key.size] : [key.size, 10 * key.size]) {
      say(`cutover: ${key.name}, ${size} elements`);
      const { servers, times } = await migrateLargeKey(processes, key, size);
      await Promise.all(servers.map((server) => server.stop()));
      const what = `the pause with ${size} elements (${key.name})`;
      const goal = key.isWhole ? undefined : goalAtMost(what, times[2], LIMIT_SECONDS, " s");
      if (goal !== undefined) goals.push(goal);
      const seconds = times.map((time) => time.toFixed(1));
      rows.push([key.name, key.from, `${size}`, ...seconds, goalCell(goal)]);
    }
  }
  const phases = ["first copy, s", "before the pause, s", "pause, s"];
  return {
    tables: [
      {
        title: "The cut-over with a large busy key, between a standalone node and Valkey",
        columns: ["key", "source", "elements", ...phases, "goal"],
        rows,
      },
    ],
    notes: [
      "A client changes up to 1,000 elements of the large key a second. The JSON document moves to another standalone node.",
    ],
    goals,
  };
}

/** Resolves to the paused source and the target, and to the times of migrate(). */
export async function migrateLargeKey(processes: Processes, key: LargeKey, size: number) {
  if (!existsSync(VALKEY)) {
    throw new MissingProgramError(
      "Run: micromamba create --prefix ./build/valkey-9.1 --channel conda-forge valkey-server=9.1.0",
    );
  }
  const other = key.needsJson
    ? await startRinglet(processes)
    : await startRedis(processes, VALKEY, ["--repl-diskless-sync-delay", "0"]);
  const ringlet = await startRinglet(processes);
  const isLeaving = key.from === "Ringlet";
  const [source, target] = isLeaving ? [ringlet, other] : [other, ringlet];
  for (let at = 0; at < size; at += FILL_ELEMENTS) {
    await runLua(source, key.fill, size, at, FILL_ELEMENTS);
  }
  let isRunning = true;
  const write = async () => {
    for (let at = 0; isRunning; at += WRITES_AT_A_TIME) {
      await runLua(source, key.write, size, at, WRITES_AT_A_TIME);
      await sleep(WRITE_PAUSE_MS);
    }
  };
  // The last write stays blocked until the source is stopped.
  const failure = write();
  failure.catch(() => {});
  const flags = isLeaving && !key.needsJson ? ["--target", "valkey"] : [];
  const times = await Promise.race([migrate(processes, source, target, ...flags), failure]).finally(
    () => (isRunning = false),
  );
  return { servers: [source, target], times: times! };
}

async function runLua({ port }: Server, body: string, size: number, from: number, count: number) {
  const head = `local call, n, now = redis.call, ${size}, tonumber(ARGV[3])`;
  const script = `${head} for i = tonumber(ARGV[1]), ARGV[1] + ARGV[2] - 1 do ${body} end`;
  const reply = await ask(port, `EVAL "${script}" 1 k ${from} ${count} ${Date.now()}`);
  if (reply.startsWith("-")) throw new Error(reply);
}
