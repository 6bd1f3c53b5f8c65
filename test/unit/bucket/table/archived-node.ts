// Whole nodes in virtual time whose tables are archived, and nodes that are restored from archives.
import { expect, onTestFinished } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import type { Runtime } from "../../../../src/base/runtime.ts";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { type LoadedData, TableLoader } from "../../../../src/bucket/table/table-loader.ts";
import { ServedNode } from "../../../../src/doors/served-node.ts";
import { type NodeParts, RingletNode } from "../../../../src/node-lifecycle/node.ts";
import { persistOn } from "../../../../src/node-lifecycle/open-disk-table.ts";
import { nodeCommands, redisValues } from "../../../../src/runtime/node/all-commands.ts";
import { openStrict } from "../../../../src/runtime/node/cluster/strict.ts";
import { PROCESS_FACTS } from "../../../../src/runtime/node/process-facts.ts";
import { loadTypes } from "../../../../src/runtime/node/wasm/kernel.ts";
import { persistFunctions } from "../../../../src/scripts/persisted-functions.ts";
import { restoreValues } from "../../../../src/server/archived-values.ts";
import { usersOf } from "../../../../src/server/users/users.ts";
import type { SimDisk } from "../../../../src/sim/disk.ts";
import { World } from "../../../../src/sim/world.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import { strictRing } from "../../cluster/membership/strict-ring.ts";
import { THREE } from "../../ring/simulated-ring.ts";
import { TestClient } from "../../server/node-under-test.ts";
import { settle } from "../../sim/settle.ts";
import { readReply } from "../../store/decode-reply.ts";

export type Words = readonly (string | number)[];
// biome-ignore lint/suspicious/noExplicitAny: each test knows the shape of its replies.
type Reply = any;
type Given = Partial<SettingValues>;

const END = "$8\r\nthe end.\r\n";

export class Client {
  readonly world: World;
  readonly served: ServedNode;
  readonly stream = new TestClient("127.0.0.1:50000");
  /** Called after each event of the world while the client waits. */
  onEvent = () => {};

  constructor(world: World, served: ServedNode) {
    this.world = world;
    this.served = served;
    served.accept(this.stream, true);
  }

  /** Sends a pipeline, and returns its replies. */
  async all(commands: readonly Words[]): Promise<Reply[]> {
    this.stream.send(...commands.map((words) => words.map(String)), ["ECHO", "the end."]);
    let received = "";
    await this.until(() => {
      const part = this.stream.take();
      received += part;
      return part !== "" && received.endsWith(END);
    });
    let at = 0;
    return commands.map(() => {
      const { value, end } = readReply(received, at);
      at = end;
      return value;
    });
  }

  async run(...words: Words): Promise<Reply> {
    return (await this.all([words]))[0];
  }

  async until(condition: () => boolean): Promise<void> {
    const look = () => {
      this.onEvent();
      return condition();
    };
    expect(await this.world.until(look, 60_000)).toBe(true);
    expect(this.world.failures).toEqual([]);
  }

  /** Advances the time until a promise has settled. */
  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isDone = false;
    const done = () => {
      isDone = true;
    };
    promise.then(done, done);
    await this.until(() => isDone);
    return promise;
  }
}

function serve(world: World, parts: Omit<NodeParts, "log">): Client {
  const node = new RingletNode({ ...parts, log: SILENT });
  node.store.valueFormat = redisValues;
  return new Client(world, new ServedNode({ node, facts: PROCESS_FACTS, commands: nodeCommands }));
}

export async function standalone(settings: Given = {}, disk?: SimDisk): Promise<Client> {
  const world = new World({ seed: "archive", settle });
  const runtime = world.process("node");
  const table = disk && persistOn(disk.lend(runtime));
  const client = serve(world, { runtime, kernel: loadTypes(), settings, table });
  const { dispatcher, node } = client.served;
  const persistence = disk && new MemoryPersistence();
  if (persistence) await persistFunctions(dispatcher.scripts!, persistence);
  await usersOf(dispatcher).open(persistence);
  await client.finish(node.start());
  return client;
}

/** Starts three members with strict databases. Returns the ring, and a client of each member. */
export async function strictCluster(settings: Given = {}) {
  const ring = await strictRing(
    THREE,
    { diskReserveBytes: 4096, ...settings },
    {
      services: (node, disk) => ({
        strict: openStrict({ node, disk, makeKernel: loadTypes }),
        commands: nodeCommands,
      }),
    },
  );
  return { ring, clients: ring.nodes.map(({ served }) => new Client(ring.world, served!)) };
}

export function loaderOf(runtime: Runtime, settings: Given = {}, kernel = loadTypes()) {
  return new TableLoader({ kernel, runtime, log: SILENT, settings: new Settings(settings) });
}

export function load(loader: TableLoader, parts: readonly Uint8Array[]): LoadedData {
  loader.reset();
  for (const part of parts) loader.take(part);
  return loader.finish();
}

/** Starts a standalone node without a disk from the pages and changes in `parts`. */
export async function restored(world: World, parts: readonly Uint8Array[], settings: Given = {}) {
  const runtime = world.process(`restored ${restores++}`);
  const loaded = load(loaderOf(runtime, settings), parts);
  const client = serve(world, { runtime, kernel: loaded.kernel, settings, loaded });
  onTestFinished(() => client.served.close());
  const { dispatcher } = client.served;
  await usersOf(dispatcher).open(await restoreValues(dispatcher, loaded.values));
  return Object.assign(client, { loaded });
}
let restores = 0;

export async function collect(pages: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for await (const part of pages) parts.push(part);
  return parts;
}

const READS: Record<string, (key: string) => Words[]> = {
  string: (key) => [["GET", key]],
  list: (key) => [["LRANGE", key, 0, -1]],
  set: (key) => [["SORT_RO", key, "ALPHA"]],
  zset: (key) => [["ZRANGE", key, 0, -1, "WITHSCORES"]],
  hash: (key) => [
    ["HGETALL", key],
    ["HPEXPIRETIME", key, "FIELDS", 3, "f0", "f1", "f2"],
  ],
  stream: (key) => [
    ["XRANGE", key, "-", "+"],
    ["XPENDING", key, "g"],
  ],
  "MBbloom--": (key) => [
    ["BF.CARD", key],
    ["BF.SCANDUMP", key, 1],
  ],
  "ReJSON-RL": (key) => [["JSON.GET", key]],
};

/** Returns everything that clients can read from databases 0 to 2, one line for each key. */
export async function contents(client: Client): Promise<string[]> {
  const lines: string[] = [];
  for (const database of [2, 1, 0]) {
    const [, keys, indexes] = await client.all([["SELECT", database], ["KEYS", "*"], ["FT._LIST"]]);
    keys.sort();
    const types = await client.all(keys.map((key: string) => ["TYPE", key]));
    const reads: Words[] = keys.flatMap((key: string, at: number) => [
      ["PEXPIRETIME", key],
      ...READS[types[at].simple ?? types[at]]!(key),
    ]);
    const replies = await client.all(reads);
    for (const [at, words] of reads.entries()) {
      const reply = words[0] === "HGETALL" ? sortedPairs(replies[at]) : replies[at];
      lines.push(`${database} ${words.join(" ")} ${JSON.stringify(reply)}`);
    }
    lines.push(`${database} indexes ${JSON.stringify(indexes.map(JSON.stringify).sort())}`);
  }
  const others = [
    ["FUNCTION", "LIST", "WITHCODE"],
    ["ACL", "LIST"],
    ["CONFIG", "GET", "set-max-intset-entries"],
    ["FT.DICTDUMP", "words"],
  ];
  return [...lines, ...(await client.all(others)).map((reply) => JSON.stringify(reply))];
}

const sortedPairs = (items: string[]): string[] =>
  items.flatMap((item, at) => (at % 2 === 0 ? [`${item}=${items[at + 1]}`] : [])).sort();

/** Returns the start of each line that only one side has. */
export function differences(one: readonly string[], other: readonly string[]): string[] {
  const [ofOne, ofOther] = [new Set(one), new Set(other)];
  const lines = [...one, ...other].filter((line) => !ofOne.has(line) || !ofOther.has(line));
  return lines.map((line) => line.slice(0, 200));
}
