// Tests that an import deletes the target's keys only as asked, and counts them.
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { nextStamp } from "../../../src/cluster/stamps/stamp-limit.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { HOST, runSnapshot } from "../migration/servers.ts";
import {
  ask,
  exported,
  fileOf,
  importTo,
  piecesOf,
  range,
  readFile,
  startNode,
  startRing,
} from "./import-rig.ts";
import { withoutMarks } from "./unmarked-stream.ts";

const CUSTOMERS = range(40).map((i) => `customer${i}`);
const fill = (node: Node) => Promise.all(CUSTOMERS.map((key) => ask(node, "SET", key, 1)));

/**
 * Waits until a write in another cluster is newer than all writes of these members. Stamps are up to
 * 250 ms ahead of the clock after the executor of a range has changed, as it does while a ring starts.
 */
async function pastStampsOf(nodes: readonly Node[]): Promise<void> {
  const times = nodes.map(({ served }) => Number(nextStamp(served.node.store, 0) >> 16n));
  await until(() => Date.now() > Math.max(...times));
}

/** Returns the snapshot of a ring that runs the commands now. */
async function fileAfter(...commands: string[]): Promise<string> {
  const source = (await startRing(places(2))).node(0);
  await setTimeout(2);
  for (const command of commands) await ask(source, ...command.split(" "));
  await pastStampsOf([source]);
  return exported(source);
}

const TARGETS = {
  "a standalone node": async () => [await startNode()],
  "strict databases": async () => [await startNode({ strict: "all" })],
  "a ring with two members per rack": async () => {
    const ring = await startRing(places(2, 2));
    return [ring.node(0), ring.node(1)];
  },
};

it.each(Object.entries(TARGETS))(
  "a flush deletes keys of %s only if asked to",
  async (_, start) => {
    const nodes = await start();
    const target = nodes[0]!;
    await fill(target);
    await ask(target, "SET", "catalogue", "old");
    await pastStampsOf(nodes);
    const file = await fileAfter("FLUSHALL", "SET catalogue new");
    await ask(target, "SET", "later", 1);
    const importAll = async (flush: string) => {
      const lines: string[] = [];
      for (const node of nodes) lines.push(await importTo(node, file, "--flush", flush));
      return lines[0];
    };

    await expect(importTo(target, file)).rejects.toThrow(
      /ENTROPY_WOULD_DELETE.* delete 40 keys .*nothing was imported.*--flush skip/,
    );
    expect(await ask(target, "GET", "catalogue")).toBe("old");
    expect(await importAll("skip")).toContain("; the file's flush was skipped");
    expect(await ask(target, "GET", "catalogue")).toBe("new");
    expect(await ask(target, "EXISTS", ...CUSTOMERS)).toBe(40);
    expect(await importAll("apply")).toContain("; 40 keys of the target were deleted");
    expect(await ask(target, "EXISTS", ...CUSTOMERS, "catalogue", "later")).toBe(2);
  },
);

it("a flush that deletes nothing does not hide the records of a later import", async () => {
  const [source, target] = [await startNode(), (await startRing(places(2))).node(0)];
  await fill(source);
  const older = await exported(source);
  expect(await importTo(target, await fileAfter("FLUSHALL", "SET k v"))).not.toMatch(/flush|delet/);
  await importTo(target, older);
  expect(await ask(target, "DBSIZE")).toBe(41);
});

// A standalone node counts them with the same code as a ring.
it.each(Object.entries(TARGETS).slice(breadth(1, 0)))(
  "counts the keys that tombstones delete in %s",
  async (_, start) => {
    const nodes = await start();
    const target = nodes[0]!;
    await ask(target, "MSET", "{a}gone", 1, "{a}expired", 1, "{a}kept", 1, "{a}replaced", 1);
    await pastStampsOf(nodes);
    const ring = await startRing(places(2));
    await setTimeout(2);
    await ring.send(
      0,
      ...["SET {a}gone 2", "DEL {a}gone", "SET {a}unknown 2", "DEL {a}unknown"].map(words),
      ...["SET {a}expired 2 PX 1", "SADD {a}replaced 1 2", "SREM {a}replaced 1"].map(words),
    );
    await setTimeout(2);
    const file = await exported(ring.node(0));
    let lines = "";
    for (const node of nodes) lines += await importTo(node, file);
    expect(lines).toContain("; 2 keys of the target were deleted");
    // As in Redis, DBSIZE counts an expired key until the node has removed it.
    await expect.poll(() => ask(target, "DBSIZE")).toBe(2);
    expect((await ask(target, "KEYS", "*")).sort()).toEqual(["{a}kept", "{a}replaced"]);
  },
);

const words = (line: string) => line.split(" ");

it.each(["FLUSHALL", "FLUSHDB", "SWAPDB 0 1"])(
  "%s in a command file needs --flush",
  async (line) => {
    const target = await startNode();
    const commands = [line, "SET k v"].map((one) => loadCodec().writeRequest(words(one)));
    const file = await fileOf(commands);
    await fill(target);
    await expect(importTo(target, file)).rejects.toThrow(/ENTROPY_WOULD_DELETE.* delete 40 keys/);
    expect(await ask(target, "DBSIZE")).toBe(40);
    await importTo(target, file, "--flush", "skip");
    expect(await ask(target, "DBSIZE")).toBe(41);
    await importTo(target, file, "--flush", "apply");
    expect(await ask(target, "DBSIZE")).toBe(1);
  },
);

it("counts the keys of slow members, and does not take silence for an empty member", async () => {
  const ring = await startRing(places(2, 2));
  const target = ring.node(0);
  await fill(target);
  const fileWith = (...lines: string[]) =>
    fileOf(lines.map((line) => loadCodec().writeRequest(words(line))));
  const file = await fileWith("FLUSHDB");
  const doubts = vi.spyOn(target.served.node.ring!, "isDoubted").mockReturnValue(true);
  await expect(importTo(target, file)).rejects.toThrow("would delete 40 keys");
  doubts.mockRestore();

  await Promise.all([ring.stopMember(1), ring.stopMember(3)]);
  const { size } = target.served.node.store.databases[0]!;
  await expect(importTo(target, file)).rejects.toThrow(`would delete at least ${size} keys`);
  await expect(importTo(target, await fileWith("SELECT 1", "FLUSHDB"))).rejects.toThrow(
    "would delete any keys",
  );
});

it("the channel between running nodes still applies a flush", async () => {
  const [source, target] = [(await startRing(places(2))).node(0), await startNode()];
  await fill(target);
  await setTimeout(2);
  await ask(source, "FLUSHALL");
  await ask(source, "RINGLET", "SNAPSHOT", "SEND", `127.0.0.1:${target.entropyAddress!.port}`);
  expect(await ask(target, "DBSIZE")).toBe(0);
});

async function withBothKinds(node: Node): Promise<Node> {
  await ask(node, "SET", "string", "old");
  await ask(node, "SADD", "set", "old");
  await ask(node, "RPUSH", "list", "old");
  return node;
}

it("fails to restore into a ring that was flushed, and names a way that works", async () => {
  const ring = await withBothKinds((await startRing(places(2))).node(0));
  await ask(ring, "SET", "deleted", 1);
  await ask(ring, "DEL", "deleted");
  const path = await exported(ring);
  await ask(ring, "FLUSHALL");
  const old = await readFile(path, async (stream) => piecesOf(await withoutMarks(stream)));
  for (const file of [path, await fileOf(...old)]) {
    await expect(importTo(ring, file)).rejects.toThrow(
      /ENTROPY_NOT_APPLIED.* 3 of the file's keys were not restored.*empty standalone node.*RDB file/,
    );
  }
  expect(await ask(ring, "DBSIZE")).toBe(0);

  const [spare, rdb] = [await startNode(), join(temporaryFolder(), "restored.rdb")];
  await importTo(spare, path);
  await runSnapshot("export", rdb, "--node", `${HOST}:${spare.address.port}`);
  await runSnapshot("import", rdb, "--node", `${HOST}:${ring.address.port}`);
  expect(await ask(ring, "EXISTS", "string", "set", "list")).toBe(3);
});

it("fails if the flush of a ring hides some elements of a collection", async () => {
  const [source, target] = [await startRing(places(2)), await startRing(places(2))];
  await ask(source.node(0), "SADD", "set", "before");
  await pastStampsOf([source.node(0)]);
  await ask(target.node(0), "FLUSHALL");
  await pastStampsOf([target.node(0)]);
  await ask(source.node(0), "SADD", "set", "after");
  await expect(importTo(target.node(0), await exported(source.node(0)))).rejects.toThrow(
    "1 of the file's keys were not restored",
  );
});

it("treats strings and collections alike after --flush apply", async () => {
  const older = await exported(await withBothKinds(await startNode()));
  const flush = await fileAfter("FLUSHALL");
  const [standalone, strict] = [await startNode(), await startNode({ strict: "all" })];
  for (const target of [standalone, strict]) await importTo(target, flush, "--flush", "apply");
  await expect(importTo(standalone, older)).rejects.toThrow("3 of the file's keys were not");
  expect(await ask(standalone, "DBSIZE")).toBe(0);
  // Strict members must agree, and one that has restarted would not know the flush.
  expect(await importTo(strict, older)).toMatch(/3 were new; verified 3 keys$/);
});
