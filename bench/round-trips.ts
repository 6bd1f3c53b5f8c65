// Measures two cases in which a cluster can lose its pipelining: WATCH, compared with Valkey, and
// CLIENT REPLY, compared with the same pipeline with replies.

import { lowestTimes, type Pair, withPair } from "./cliffs.ts";
import type { BenchOptions, Mode } from "./options.ts";
import { PipelinedClients, type Plan, type Words } from "./pipelined-clients.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";

const CONNECTIONS = 32;
const TAGS = 1_000_000;
/** The operations of one connection in a round: transactions, and pipelines of DEPTH writes. */
const TRANSACTIONS = 40;
const PIPELINES = 8;
const DEPTH = 200;
const VALUE = "v".repeat(100);
const WATCH_LIMITS: Partial<Record<Mode, number>> = { strict: 2.5, ring: 5 };
const REPLY_LIMIT = 1.5;

interface Row {
  readonly what: string;
  /** The processor time of an operation and of its peer, in µs. */
  readonly us: number;
  readonly peerUs: number;
  readonly limit: number | undefined;
}

export async function roundTripsBench(
  processes: Processes,
  { modes, repetitions }: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const rows: string[][] = [];
  const goals: Goal[] = [];
  for (const mode of modes) {
    say(`round-trips: ${mode}`);
    await withPair(processes, mode, async (pair) => {
      // The first rounds warm up V8.
      for (const { what, us, peerUs, limit } of await measure(mode, pair, 3 * repetitions)) {
        const ratio = us / peerUs;
        const goal = limit ? goalAtMost(`${what} (${mode})`, ratio, limit, "×") : undefined;
        if (goal !== undefined) goals.push(goal);
        rows.push([what, mode, us.toFixed(2), peerUs.toFixed(2), ratio.toFixed(1), goalCell(goal)]);
      }
    });
  }
  const columns = ["operation", "mode", "µs", "peer, µs", "ratio", "goal"];
  const method = `${CONNECTIONS} connections use existing keys with values of 100 bytes. The peer of \`WATCH\` is Valkey, with two replicas for a cluster. The peer of \`CLIENT REPLY\` is Ringlet with replies, in pipelines of ${DEPTH} \`SET\` commands. A time is the processor time of all members in the cheapest of several alternating rounds.`;
  return { tables: [{ title: "WATCH and CLIENT REPLY", columns, rows }], notes: [method], goals };
}

async function measure(mode: Mode, pair: Pair, rounds: number): Promise<Row[]> {
  const clients = await Promise.all(
    pair.map(([first]) => PipelinedClients.plain(first!, CONNECTIONS)),
  );
  const plan = (length: number, depth: number, commands: (key: string) => Words[]) =>
    clients[0]!.plan({ length, depth, tags: TAGS }, (tag) => commands(`key:{${tag}}`));
  const usOf = async (side: number, load: Plan) =>
    (await clients[side]!.measure(pair[side]!, load)).reduce((sum, us) => sum + us);
  const set = (key: string): Words => ["SET", key, VALUE];
  const trips = [
    (key: string): Words[] => [["WATCH", key]],
    (key: string): Words[] => [["GET", key]],
    (key: string): Words[] => [["MULTI"], set(key), ["EXEC"]],
  ];
  const rows: Row[] = [];
  try {
    for (const side of clients) await side.run(plan(1, TRANSACTIONS, (key) => [set(key)]));
    const inThree = inTurn(trips.map((trip) => plan(TRANSACTIONS, 1, trip)));
    const inOne = plan(TRANSACTIONS, 1, (key) => trips.flatMap((trip) => trip(key)));
    for (const [what, load, limit] of [
      ["WATCH in three round trips", inThree, WATCH_LIMITS[mode]],
      ["WATCH in one pipeline", inOne, undefined],
    ] as const) {
      const { valkey, ringlet } = await lowestTimes(rounds, (side) => usOf(side, load));
      rows.push({ what, us: ringlet, peerUs: valkey, limit });
    }
    const normal = plan(PIPELINES, DEPTH, (key) => [set(key)]);
    const skipping = plan(PIPELINES, DEPTH, (key) => [["CLIENT", "REPLY", "SKIP"], set(key)]);
    for (const [what, load] of [
      ["CLIENT REPLY OFF", withOneReply(normal, "CLIENT REPLY OFF\r\n")],
      ["CLIENT REPLY SKIP", withOneReply(skipping, "")],
    ] as const) {
      const times = await lowestTimes(rounds, (side) => usOf(1, side === 0 ? normal : load));
      rows.push({ what, us: times.ringlet, peerUs: times.valkey, limit: REPLY_LIMIT });
    }
  } finally {
    for (const side of clients) side.close();
  }
  return rows;
}

/** Combines the plans of an operation's round trips. Only the first round trip counts. */
const inTurn = (trips: readonly Plan[]): Plan =>
  trips[0]!.map((pipelines, connection) =>
    pipelines.flatMap((_, at) =>
      trips.map((trip, index) => ({ ...trip[connection]![at]!, operations: index === 0 ? 1 : 0 })),
    ),
  );

/** Puts `first` before each pipeline, and CLIENT REPLY ON after it. */
const withOneReply = (plan: Plan, first: string): Plan =>
  plan.map((pipelines) =>
    pipelines.map(({ bytes, operations }) => ({
      bytes: Buffer.concat([Buffer.from(first), bytes, Buffer.from("CLIENT REPLY ON\r\n")]),
      replies: 1,
      operations,
    })),
  );
