// Measures the commands that a ring runs on an executor. The cost of a command is the processor
// time of all three members, relative to that of SET in the same repetition.

import { measureOnce } from "./in-turns.ts";
import type { BenchOptions } from "./options.ts";
import type { Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { KEYS } from "./redis-benchmark.ts";
import { areEqual, untilLatestFormat, withRing } from "./ring-servers.ts";
import type { BenchSection, Goal } from "./section.ts";
import { ask, type Server, startRedis } from "./servers.ts";
import { digits, sendAll } from "./types-memory.ts";

interface Row {
  readonly name: string;
  readonly command: string;
  /** The range of `__rand_int__`. Defaults to KEYS. */
  readonly keys?: number;
  /** The maximum cost relative to SET, by pipeline depth. */
  readonly limits?: Readonly<Record<number, number>>;
}

/** Processor time per command in µs, with one value for each repetition. */
interface Times {
  readonly redis: number[];
  readonly ring: number[];
}

const SHAPE = { racks: [["0"], ["0"], ["0"]], level: "dc_quorum" };
const RANDOM = "__rand_int__";
const LARGE_FIELDS = 1_000_000;
const SMALL_FIELDS = 10;
const FIELDS_PER_COMMAND = 100;
/** Maximum cost of HGET in the large hash, relative to the small hash. */
const LARGE_HGET_LIMIT = 1.5;
/** Maximum memory for a field of the large hash, in bytes. */
const FIELD_BYTES = 42;
/** Commands per run, by pipeline depth. Counts are fixed, so that RPOP removes what LPUSH added. */
const COUNTS: Readonly<Record<number, number>> = { 1: 8000, 16: 80_000 };

const LIGHT = { 1: 2.5, 16: 3 };
const ELEMENT = { 1: 2.5, 16: 4 };
const SET: Row = { name: "SET", command: `SET key:${RANDOM} xxx` };
const SMALL_HGET: Row = {
  name: `HGET, hash of ${SMALL_FIELDS} fields`,
  command: `HGET small fld:${RANDOM}`,
  keys: SMALL_FIELDS,
  limits: LIGHT,
};
const LARGE_HGET: Row = {
  name: "HGET, hash of a million fields",
  command: `HGET large fld:${RANDOM}`,
  keys: LARGE_FIELDS,
  limits: LIGHT,
};
const ROWS: readonly Row[] = [
  SET,
  { name: "INCR", command: `INCR counter:${RANDOM}`, limits: LIGHT },
  { name: "SET NX, new keys", command: `SET new:${RANDOM} xxx NX`, keys: 1e9, limits: LIGHT },
  SMALL_HGET,
  LARGE_HGET,
  { name: "HSET, many hashes", command: `HSET hash:${RANDOM} field xxx`, limits: ELEMENT },
  { name: "SADD, one large set", command: `SADD set member:${RANDOM}`, limits: ELEMENT },
  { name: "LPUSH", command: "LPUSH list xxx", limits: ELEMENT },
  { name: "RPOP", command: "RPOP list", limits: ELEMENT },
  { name: "XADD", command: "XADD stream * field xxx", limits: ELEMENT },
  {
    name: "ZADD, one large set",
    command: `ZADD sorted ${RANDOM} member:${RANDOM}`,
    limits: { 1: 3, 16: 5 },
  },
];

export async function ringCommandsBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const redis = await startRedis(processes);
  try {
    return await withRing(processes, SHAPE, async ([executor, ...others]) => {
      // The member of the first rack is the executor. Clients connect to the first of `ring`.
      const ring = [...others, executor!];
      await untilLatestFormat(ring);
      say("ring-commands: filling the hashes");
      await fillHashes(redis);
      const before = await usedBytes(executor!);
      await fillHashes(ring[0]!);
      const fieldBytes = ((await usedBytes(executor!)) - before) / LARGE_FIELDS;
      const byPipeline = new Map<number, ReadonlyMap<Row, Times>>();
      // Deep pipelines come first, because they warm up the JIT compiler sooner.
      for (const pipeline of options.pipelines.filter((depth) => depth in COUNTS).reverse()) {
        byPipeline.set(pipeline, await measure(processes, redis, ring, pipeline, options, say));
      }
      if (!(await areEqual(ring))) throw new Error("the replicas differ after the run");
      return sectionOf(new Map([...byPipeline].reverse()), fieldBytes, options);
    });
  } finally {
    await redis.stop();
  }
}

async function fillHashes(server: Server): Promise<void> {
  const hset = (key: string, first: number, length: number) => [
    ...["HSET", key],
    ...Array.from({ length }, (_, i) => [`fld:${digits(first + i)}`, "xxx"]).flat(),
  ];
  await sendAll(server, 1, () => hset("small", 0, SMALL_FIELDS));
  await sendAll(server, LARGE_FIELDS / FIELDS_PER_COMMAND, (n) =>
    hset("large", n * FIELDS_PER_COMMAND, FIELDS_PER_COMMAND),
  );
  const length = await ask(server.port, "HLEN large");
  if (length !== `:${LARGE_FIELDS}`) throw new Error(`HLEN at ${server.name} answered ${length}`);
}

async function usedBytes({ port }: Server): Promise<number> {
  return Number(/^used_memory:(\d+)/m.exec(await ask(port, "INFO memory"))?.[1]);
}

/** Runs all rows alternately. The first repetition is a warm-up and is not counted. */
async function measure(
  processes: Processes,
  redis: Server,
  ring: readonly Server[],
  pipeline: number,
  { repetitions }: BenchOptions,
  say: (line: string) => void,
): Promise<ReadonlyMap<Row, Times>> {
  const times = new Map<Row, Times>(ROWS.map((row) => [row, { redis: [], ring: [] }]));
  for (let repetition = 0; repetition <= repetitions; repetition++) {
    say(`ring-commands: pipeline ${pipeline}, ${repetition} of ${repetitions}`);
    for (const [{ command, keys = KEYS }, ofRow] of times) {
      const load = { command: [command], valueBytes: 3, pipeline, keys };
      for (const [servers, values] of [
        [[redis], ofRow.redis],
        [ring, ofRow.ring],
      ] as const) {
        const { cpuUs } = await measureOnce(processes, servers, load, COUNTS[pipeline]!);
        if (repetition > 0) values.push(cpuUs.reduce((sum, one) => sum + one));
      }
    }
  }
  return times;
}

function sectionOf(
  byPipeline: ReadonlyMap<number, ReadonlyMap<Row, Times>>,
  fieldBytes: number,
  { repetitions }: BenchOptions,
): BenchSection {
  const goals = [
    atMost("ring: memory for a field of a large hash, bytes", fieldBytes, FIELD_BYTES),
  ];
  const columns = ["command"];
  const rows = ROWS.map(({ name }) => [name]);
  const ofLarge: string[] = [];
  for (const [pipeline, times] of byPipeline) {
    const ratioOf = (row: Row, base: Row) =>
      median(times.get(row)!.ring.map((us, i) => us / times.get(base)!.ring[i]!));
    columns.push(`µs at pipeline ${pipeline}`, "ratio to SET");
    for (const [i, row] of ROWS.entries()) {
      const { redis, ring } = times.get(row)!;
      const ratio = ratioOf(row, SET);
      rows[i]!.push(
        `${median(redis).toFixed(1)} / ${median(ring).toFixed(1)}`,
        `**${ratio.toFixed(2)}**`,
      );
      const limit = row.limits?.[pipeline];
      const what = `ring: ${row.name}, pipeline ${pipeline}: processor time over SET`;
      if (limit !== undefined) goals.push(atMost(what, ratio, limit));
    }
    const large = ratioOf(LARGE_HGET, SMALL_HGET);
    const what = `ring: HGET, pipeline ${pipeline}: processor time in a large hash over a small one`;
    goals.push(atMost(what, large, LARGE_HGET_LIMIT));
    ofLarge.push(`${large.toFixed(2)} times as much at pipeline ${pipeline}`);
  }
  const method = `Three members in three racks at \`DC_QUORUM\`, with 50 clients at a member that is not the executor. Each pair of times is the processor time per command of one redis-server without replicas, then of all three members together. The ratio compares the ring's time with that of its own \`SET\` in the same run. Medians of ${repetitions} runs.`;
  const hashes = `Compared with the small hash, \`HGET\` in the large hash costs ${ofLarge.join(", and ")}. A field of the large hash, with a name of 16 B and a value of 3 B, takes ${fieldBytes.toFixed(1)} B on each replica.`;
  return {
    tables: [{ title: "Counters and collections in a ring", columns, rows }],
    goals,
    notes: [method, hashes],
  };
}

function atMost(what: string, value: number, limit: number): Goal {
  return { what, value: value.toFixed(2), limit: `≤ ${limit}`, met: value <= limit };
}
