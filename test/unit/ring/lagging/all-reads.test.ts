// Compares every read in the command table with a standalone node, on keys whose creation, last
// change or both some replicas have missed. A read repairs its key, so each case has a new key.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { LIMIT_AHEAD_MS } from "../../../../src/cluster/stamps/stamp-limit.ts";
import { commands } from "../../../../src/commands/commands.ts";
import { type NodePlace, places, type SimNode } from "../../../../src/sim/cluster.ts";
import { Random } from "../../../../src/sim/random.ts";
import { recordStamp } from "../../../../src/store/replication/record-frames.ts";
import { breadth } from "../../../breadth.ts";
import { SEED } from "../../../seed.ts";
import { type Connection, SIX, THREE, TWO_DATACENTERS } from "../simulated-ring.ts";
import { commandsFor, EXPIRED_MS, FLUSH, HISTORIES, type History, withKeys } from "./histories.ts";
import { LaggingRing, withSharedRack, write } from "./lagging-ring.ts";
import { comparable, findReads, loadScripts, type Read, STABLE_KEYS, stableKey } from "./reads.ts";

const LEVELS = ["DC_QUORUM", "DC_SAFE_QUORUM", "DC_EACH_SAFE_QUORUM"] as const;
const PATHS = ["alone", "pipeline", "host", "transaction", "script"] as const;
const MISSED = ["the creation", "the change", "both"] as const;

/** The reads that the client's member answers from the replicas' frames, without the executor. */
const COORDINATED = ["EXISTS", "GET", "MGET", "PTTL", "STRLEN", "TOUCH", "TTL"];
/** The reads that reply with an error for every key. Only servers have DUMPPART. */
const UNUSABLE = ["DUMPPART", "OBJECT FREQ"];
/** How many of the coordinated reads each history gets, and how many histories each read gets. */
const READS_PER_HISTORY = breadth(2, COORDINATED.length);
/** Most settings get only one of this many combinations of a history and its missed writes. */
const HISTORY_STRIDE = breadth(5, 1);
const HISTORIES_PER_READ = breadth(3, 30);
const FLUSHED_DATABASE = 2;

interface Setting {
  readonly shape: readonly NodePlace[];
  /** Chooses the members that miss writes. */
  lags(place: NodePlace, executors: readonly NodePlace[]): boolean;
  /** True if the writes are only held back on open links, and arrive while the reads are running. */
  readonly isLate?: boolean;
  /** True if the setting gets every combination of a history and its missed writes. */
  readonly isExhaustive?: boolean;
  /** Defaults to DC_QUORUM. */
  readonly writeLevel?: (typeof LEVELS)[number];
  readonly readLevels?: readonly (typeof LEVELS)[number][];
}

const SETTINGS: Readonly<Record<string, Setting>> = {
  "the executor of three replicas lags": {
    shape: THREE,
    isExhaustive: true,
    lags: ({ rack }, executors) => rack === executors[0]!.rack,
  },
  "one rack of two members lags": {
    shape: SIX,
    lags: ({ rack }, executors) => rack === executors[0]!.rack,
  },
  "one rack receives the writes during the reads": {
    shape: SIX,
    lags: ({ rack }, executors) => executors.every((executor) => executor.rack !== rack),
    isLate: true,
  },
  "a whole datacenter lags": {
    shape: TWO_DATACENTERS,
    lags: ({ datacenter }) => datacenter === "dc2",
    readLevels: ["DC_EACH_SAFE_QUORUM"],
  },
};

/** The same reads on further shapes, for the full run. */
const FURTHER_SETTINGS: Readonly<Record<string, Setting>> = {
  "two of five replicas lag": {
    shape: withSharedRack(places({ dc1: 5 })),
    lags: ({ rack }) => rack === "rack2" || rack === "rack3",
  },
  "one replica in each of two datacenters lags": {
    shape: withSharedRack(TWO_DATACENTERS),
    lags: ({ rack }) => rack === "rack2",
    writeLevel: "DC_EACH_SAFE_QUORUM",
  },
};

interface Case {
  readonly key: string;
  readonly database: number;
  readonly history: History;
  readonly missed: (typeof MISSED)[number];
  readonly name: string;
  readonly words: readonly string[];
  readonly path: (typeof PATHS)[number];
  readonly level: (typeof LEVELS)[number];
  readonly reader: SimNode;
}

/** The reads do not depend on the setting, so only the first test has to find them. */
let foundReads: Read[] | undefined;

it.each(Object.entries({ ...SETTINGS, ...breadth({}, FURTHER_SETTINGS) }))(
  "every read gives the reply of a standalone node if %s",
  async (title, setting) => {
    const random = new Random(`${SEED} ${title}`);
    const cluster = await LaggingRing.start(setting.shape);
    const { ring } = cluster;
    const standalone = await cluster.standalone();
    const { executors } = cluster;
    const lagging = ring.nodes.filter(({ place }) => setting.lags(place, executors));
    const writer = ring.nodes.find((node) => !lagging.includes(node))!;
    const level = `RINGLET CONSISTENCY ${setting.writeLevel ?? "DC_QUORUM"}`;
    const clients = [];
    for (const database of [0, FLUSHED_DATABASE]) {
      const onRing = await cluster.connect(writer, level, `SELECT ${database}`);
      const alone = await cluster.connect(standalone, `SELECT ${database}`);
      clients.push({ database, onRing, alone });
    }
    const [main, flushed] = clients;
    await loadScripts(main.onRing);
    await loadScripts(main.alone);
    foundReads ??= await findReads(main.alone, new Random(`${SEED} reads`));
    const reads = foundReads;
    for (const pipeline of [main.onRing, main.alone]) await write(pipeline, STABLE_KEYS);
    // A read that is listed here needs values for its arguments in reads.ts, or a type in histories.ts.
    expect(reads.filter(({ calls }) => calls.size === 0).map(({ name }) => name)).toEqual(UNUSABLE);
    const cases = drawCases(reads, setting, [...ring.nodes, ...lagging, ...lagging], random);

    /** Runs one step of the histories of the cases with these kinds of missed writes. */
    const run = async (step: "creation" | "change", ...missed: Case["missed"][]) => {
      for (const { database, onRing, alone } of clients) {
        const writes = cases
          .filter((each) => each.database === database && missed.includes(each.missed))
          .flatMap(({ history, key }) => commandsFor(history[step], key));
        for (const pipeline of [onRing, alone]) await write(pipeline, writes);
      }
    };
    const writeUnseen = async () => {
      await run("creation", "the creation", "both");
      await run("change", "the change", "both");
      for (const pipeline of [flushed.onRing, flushed.alone]) await write(pipeline, [[FLUSH]]);
      await ring.settle(EXPIRED_MS);
    };
    for (const pipeline of [main.onRing, flushed.onRing]) {
      await write(pipeline, [["RINGLET", "PIPELINE-ORDER", "KEY"]]);
    }
    const groups = await connectReaders(cluster, cases);
    await run("creation", "the change");
    await ring.settle();
    const links = ring.nodes.flatMap((from) => lagging.map((to) => [from.host, to.host] as const));
    if (setting.isLate) {
      for (const link of links) ring.network.block(...link);
      await writeUnseen();
      // The executors have sent the writes, so the answers of the other replicas overtake them.
      for (const link of links) {
        const isExecutor = executors.some(({ host }) => host === link[0]);
        ring.world.schedule(isExecutor ? 20 : 5, "unblock", () => ring.network.unblock(...link));
      }
    } else {
      await cluster.without(lagging, writeUnseen);
      await run("change", "the creation");
      // A collection expires only after its stamp, which runs ahead after a change of the executor.
      await ring.settle(EXPIRED_MS + LIMIT_AHEAD_MS);
      cluster.prefer(lagging);
    }
    const isHeld = ({ key, database }: Case) =>
      lagging.some(({ served }) => recordStamp(served!.node.store, database, fromLatin1(key)));
    expect(cases.filter((each) => each.missed === "both" && isHeld(each)).length).toBe(0);

    const actual = await readAll(cluster, groups);
    const wrong: string[] = [];
    for (const { database, alone } of clients) {
      const some = cases.filter((each) => each.database === database);
      const expected = await runPipelined(alone, some);
      for (const [i, each] of some.entries()) {
        const [right, given] = [expected[i], actual.get(each)].map((reply) =>
          JSON.stringify(comparable(each.name, reply)),
        );
        if (given !== right) wrong.push(`${describeCase(each, lagging)}: ${given}, not ${right}`);
      }
    }
    expect(wrong.slice(0, 20), `${wrong.length} of ${cases.length} are wrong`).toEqual([]);
  },
);

it("leaves out only the reads without keys, which have their own tests", () => {
  const keyless = commands.filter(
    ({ flags, keys, findKeys, subcommands, group }) =>
      flags.includes("readonly") && !keys.first && !findKeys && !subcommands && group !== "search",
  );
  expect(keyless.map(({ name }) => name).sort()).toEqual(["dbsize", "keys", "randomkey", "scan"]);
});

function drawCases(
  reads: readonly Read[],
  { isLate, isExhaustive, readLevels = LEVELS }: Setting,
  readers: readonly SimNode[],
  random: Random,
): Case[] {
  const cases: Case[] = [];
  // A link delivers in order, and a flush reaches a member as soon as it is connected.
  const missable = ({ change }: History) => (isLate || change === FLUSH ? MISSED.slice(1) : MISSED);
  const add = (read: Read, history: History, chosen: Pick<Case, "missed" | "path" | "level">) => {
    const key = `{${cases.length}}key`;
    const database = history.change === FLUSH ? FLUSHED_DATABASE : 0;
    const call = random.pick(read.calls.get(history.type) ?? [...read.calls.values()][0]!);
    const path = chosen.path === "script" && !read.isAllowedInScripts ? "alone" : chosen.path;
    // Transactions and scripts need keys of one owner.
    const isAtomic = path === "transaction" || path === "script" || !read.isAllowedInScripts;
    const other = isAtomic || random.chance(0.5) ? key : stableKey(history.type);
    const words = withKeys(call, key, other);
    const reader = random.pick(readers);
    cases.push({ ...chosen, key, database, history, name: read.name, words, path, reader });
  };
  const coordinated = reads.filter(({ name }) => COORDINATED.includes(name));
  let turn = 0;
  let combination = 0;
  for (const history of readLevels.includes("DC_QUORUM") ? HISTORIES : []) {
    for (const missed of missable(history)) {
      if (!isExhaustive && combination++ % HISTORY_STRIDE !== 0) continue;
      for (let i = 0; i < READS_PER_HISTORY; i++) {
        const path = isLate || random.chance(0.8) ? "pipeline" : "alone";
        const read = coordinated[turn++ % coordinated.length]!;
        add(read, history, { missed, path, level: "DC_QUORUM" });
      }
    }
  }
  for (const read of reads.filter(({ calls }) => calls.size > 0)) {
    const fitting = HISTORIES.filter(({ type }) => read.calls.has(type));
    for (let i = 0; i < HISTORIES_PER_READ; i++) {
      const history = random.pick(random.chance(0.85) ? fitting : HISTORIES);
      const [path, level] = [PATHS[i % PATHS.length]!, readLevels[i % readLevels.length]!];
      add(read, history, { missed: random.pick(missable(history)), path, level });
    }
  }
  return cases;
}

/** Returns the commands of a case. The last one has the reply of the read. */
function requestOf({ path, words, key }: Case): (readonly string[])[] {
  if (path === "transaction") return [["MULTI"], words, ["EXEC"]];
  if (path !== "script") return [words];
  return [["EVAL", "return redis.pcall(unpack(ARGV))", "1", key, ...words]];
}

/** Returns the last of each case's replies. */
function lastReplies<T>(cases: readonly Case[], replies: readonly T[]): T[] {
  let end = 0;
  return cases.map((each) => {
    end += requestOf(each).length;
    return replies[end - 1]!;
  });
}

const runPipelined = async (pipeline, cases: readonly Case[]) =>
  lastReplies(cases, await pipeline(cases.flatMap(requestOf)));

interface Group {
  readonly connection: Connection;
  readonly cases: Case[];
}

/** Opens a connection for each combination of member, level, path and database. */
async function connectReaders({ ring }: LaggingRing, cases: readonly Case[]): Promise<Group[]> {
  const groups = new Map<string, Group>();
  for (const each of cases) {
    const { reader, level, path, database, name } = each;
    const id = [reader.host, level, path, database, COORDINATED.includes(name)].join();
    if (!groups.has(id)) {
      const connection = await ring.connect(reader);
      if (path === "host") {
        const clientId = await connection.run("CLIENT ID");
        reader
          .served!.dispatcher.clients.get(Number(clientId))!
          .session.setHostOnly("logged", true);
      }
      connection.send(`RINGLET CONSISTENCY ${level}`, `SELECT ${database}`);
      groups.set(id, { connection, cases: [] });
    }
    groups.get(id)!.cases.push(each);
  }
  await ring.settle();
  for (const { connection } of groups.values()) {
    expect(connection.replies.splice(0)).toEqual(["OK", "OK"]);
  }
  return [...groups.values()];
}

/** Runs all groups at once. Only the path "alone" waits for each reply before the next request. */
async function readAll({ ring }: LaggingRing, groups: readonly Group[]) {
  const pending = groups.map((group) => ({
    ...group,
    left: group.cases.flatMap(requestOf),
    sent: 0,
  }));
  const advance = (group: (typeof pending)[number]): boolean => {
    if (group.connection.replies.length < group.sent) return false;
    const next = group.left.splice(0, group.cases[0]!.path === "alone" ? 1 : group.left.length);
    if (next.length > 0) group.connection.sendWords(...next);
    group.sent += next.length;
    return next.length === 0;
  };
  for (let open = pending; open.length > 0; await ring.settle(1)) {
    open = open.filter((group) => !advance(group));
  }
  return new Map(
    groups.flatMap(({ connection, cases }) =>
      lastReplies(cases, connection.replies).map((reply, i) => [cases[i]!, reply] as const),
    ),
  );
}

function describeCase(each: Case, lagging: readonly SimNode[]): string {
  const { history, missed, words, path, level, reader } = each;
  const at = `${lagging.includes(reader) ? "lagging " : ""}${reader.host}`;
  return `${words.join(" ")} (${path}, ${level}, at ${at}) after «${history.creation}» and «${history.change}», missing ${missed}`;
}
