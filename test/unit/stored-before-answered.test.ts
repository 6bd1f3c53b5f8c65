// Tests that a change is acknowledged only after it has been synced. Simulated records survive a
// crash even without a sync, so random histories cannot show that one is missing.
import { setImmediate } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { RingletError } from "../../src/base/errors.ts";
import { SILENT } from "../../src/base/logger.ts";
import { Decisions } from "../../src/cluster/membership/decisions.ts";
import {
  forgetTopology,
  keepSharedSettings,
  keepTopology,
} from "../../src/cluster/membership/persisted.ts";
import { GroupStore } from "../../src/group/storage/group-store.ts";
import { OwnMarks } from "../../src/ring/old-directories/own-marks.ts";
import { nodeCommands } from "../../src/runtime/node/all-commands.ts";
import { nodeRuntime } from "../../src/runtime/node/node-runtime.ts";
import { loadTypes } from "../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../src/runtime/node/wasm/lua.ts";
import { StoredState } from "../../src/runtime/workers/hibernation/stored-state.ts";
import { persistFunctions, storeFunctions } from "../../src/scripts/persisted-functions.ts";
import { persistScripts } from "../../src/scripts/persisted-scripts.ts";
import { usersOf } from "../../src/server/users/users.ts";
import { isError } from "../../src/sim/client/replies.ts";
import type { SimNode } from "../../src/sim/cluster.ts";
import { MemoryPersistence } from "../../src/store/memory-persistence.ts";
import type { Change, Persistence } from "../../src/store/persistence.ts";
import { NotedLogs } from "../../src/strict/disk/noted-logs.ts";
import { openStrict } from "../../src/strict/open.ts";
import { add, begin, done } from "./group/counting-group.ts";
import { type Command, startRing } from "./ring/commands/simulated-ring.ts";
import { TestNode } from "./server/node-under-test.ts";

/** Records whose writes are immediate, and whose syncs wait for `delay`. */
class SlowlySynced extends MemoryPersistence {
  readonly #delay: () => Promise<void>;
  writes = 0;
  syncedWrites = 0;

  constructor(delay: () => Promise<void>) {
    super();
    this.#delay = delay;
  }

  override async write(changes: readonly Change[], sync = false): Promise<void> {
    const count = ++this.writes;
    await super.write(changes);
    if (!sync) return;
    await this.#delay();
    this.syncedWrites = count;
  }
}

describe("a record is synced when its write resolves:", () => {
  const configuration = { voters: ["a"], outgoing: [], learners: [] };
  const snapshot = { at: { index: 1, term: 1 }, configuration };
  const state = { term: 1, vote: "a", committed: 0 };
  const vote = { state, entries: [], snapshot: undefined, isOptional: false };
  const group = (disk: Persistence) => new GroupStore(disk, "group");
  const self = { index: 0, tokens: [0] };
  const document = { version: 0, members: [self] };

  const WRITES: Record<string, (disk: Persistence) => Promise<unknown>> = {
    "the identity of a group member": (disk) => group(disk).begin("a", configuration),
    "a vote in a group": (disk) => group(disk).persist(vote, undefined),
    "the snapshot of a group": (disk) =>
      group(disk).compact({ snapshot, parts: [Uint8Array.of(1)] }, 1),
    "the deletion of a group": (disk) => group(disk).forget(),
    "the deletion of a strict log": (disk) => new NotedLogs(disk, "log").clear(),
    "the topology": (disk) => keepTopology(disk, { document, self: 0 } as never),
    "the deletion of the topology": forgetTopology,
    "the settings of a joining member": (disk) => keepSharedSettings(disk, {}),
    "restored functions": (disk) => storeFunctions(disk, []),
    "a vote on the topology": (persistence) =>
      new Decisions({
        persistence,
        votes: { version: 0 },
        runtime: nodeRuntime,
        ring: { topology: { self } },
        peers: { turn: 0, open: [] },
        document: () => document,
      } as never).vote({ type: "promise", version: 1, ballot: { round: 1, by: 0 }, knows: "" }),
  };

  it.each(Object.keys(WRITES))("%s", async (name) => {
    const disk = new SlowlySynced(setImmediate);
    await WRITES[name]!(disk);
    expect(disk.writes).toBeGreaterThan(0);
    expect(disk.syncedWrites).toBe(disk.writes);
  });
});

describe("a write in the background is synced:", () => {
  it("the script cache", async () => {
    const disk = new SlowlySynced(async () => {});
    const node = new TestNode();
    await persistScripts(node.served.dispatcher.scripts!, disk, SILENT);
    node.connect().send(["SCRIPT", "LOAD", "return 1"]);
    await expect.poll(() => disk.writes).toBe(1);
    await setImmediate();
    expect(disk.syncedWrites).toBe(1);
  });

  it("the state of a hibernating socket", async () => {
    const disk = new SlowlySynced(async () => {});
    (await StoredState.load(disk, SILENT)).setSocket(1, "state");
    await setImmediate();
    expect(disk.syncedWrites).toBe(1);
  });
});

it("a member reveals a mark of its data directory only after it is synced", async () => {
  const events: string[] = [];
  const note = (event: string) => events.push(`${event} with ${own.history!.marks.length} marks`);
  const persistence = new SlowlySynced(async () => {
    await setImmediate();
    note("synced");
  });
  const own: OwnMarks = new OwnMarks({
    runtime: nodeRuntime,
    persistence,
    run: "run",
    seen: () => [],
    isLinked: () => true,
    idleMs: () => 1000,
    announce: () => note("announced"),
  });
  own.history = { since: 0, marks: [] };
  await own.flush();
  expect(events).toEqual(["synced with 0 marks", "announced with 1 marks"]);

  vi.spyOn(persistence, "write").mockRejectedValue(new RingletError("DISK_FAILED", "EIO"));
  const { history } = own;
  await own.flush();
  expect(own.history).toBe(history);
  expect(events).toHaveLength(2);
});

/** The duration of a slow sync in virtual time, in ms. */
const SLOW_MS = 60;

const DEFINITIONS: ((n: number) => Command)[] = [
  (n) => ["ACL", "SETUSER", `user${n}`],
  (n) => ["CONFIG", "SET", "set-max-intset-entries", `${n}`],
  (n) => ["FUNCTION", "LOAD", `#!lua name=l${n}\nredis.register_function('f${n}', function() end)`],
  (n) => ["FT.CREATE", `index${n}`, "SCHEMA", "title", "TEXT"],
];
const DATA: ((n: number) => Command)[] = [
  (n) => ["SET", "string", `${n}`],
  () => ["INCR", "counter"],
  (n) => ["HSET", "hash", "field", `${n}`],
];

it.each(["ring", "strict"])("a %s cluster replies only after a quorum has synced", async (mode) => {
  const isStrict = mode === "strict";
  const ring = await startRing({
    disks: true,
    settings: {
      fsync: "always",
      diskReserveBytes: 4096,
      ...(isStrict && { strictDatabases: "all" }),
    },
    services: (node, disk) => ({
      commands: nodeCommands,
      ...(isStrict && { strict: openStrict({ node, disk, makeKernel: loadTypes, lua: loadLua }) }),
    }),
  });
  for (const { served, process, disk } of ring.nodes) {
    const { dispatcher } = served!;
    const records = new SlowlySynced(
      () => new Promise((resolve) => process!.after(disk!.delayMs, resolve)),
    );
    await usersOf(dispatcher).open(records);
    await persistFunctions(dispatcher.scripts!, records);
    await dispatcher.ring!.search?.catalog.persistIn(records);
  }
  await ring.world.advance(2000);
  const [own] = ring.nodes;
  const send = await ring.connect(own);
  let count = 0;

  async function waitsFor(slow: SimNode[], commandOf: (n: number) => Command): Promise<boolean> {
    for (const node of ring.nodes) node.disk!.delayMs = slow.includes(node) ? SLOW_MS : 0;
    const since = ring.world.nowMs;
    const replies = await ring.finish(send(commandOf(++count)));
    expect(replies.filter(isError)).toEqual([]);
    const hasWaited = ring.world.nowMs - since >= SLOW_MS;
    for (const node of ring.nodes) node.disk!.delayMs = 0;
    await ring.world.advance(2 * SLOW_MS);
    return hasWaited;
  }

  for (const commandOf of isStrict ? DATA : [...DEFINITIONS, ...DATA]) {
    const [name] = commandOf(0);
    expect(await waitsFor([], commandOf), `${name} on fast disks`).toBe(false);
    for (const fast of ring.nodes) {
      const slow = ring.nodes.filter((node) => node !== fast);
      expect(await waitsFor(slow, commandOf), `${name}, synced only by ${fast.host}`).toBe(true);
    }
    if (DEFINITIONS.includes(commandOf)) {
      expect(await waitsFor([own], commandOf), `${name} on the client's member`).toBe(true);
    }
  }
});

it("a group applies a command only after a majority has stored it", async () => {
  const group = await begin();
  for (const fast of group.nodes) {
    for (const node of group.nodes) node.diskDelayMs = node === fast ? 0 : SLOW_MS;
    const since = group.world.nowMs;
    await done(group, add(group.leader!, 1));
    expect(group.world.nowMs - since).toBeGreaterThanOrEqual(SLOW_MS);
    await group.world.advance(2 * SLOW_MS);
  }
});
