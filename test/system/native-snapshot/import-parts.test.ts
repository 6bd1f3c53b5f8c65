// Tests that large collections arrive whole, and that an import leaves no partial value unreported.

import { expect, it, vi } from "vitest";
import { EntropyError } from "../../../src/native-snapshot/entropy-error.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { unfriendlyText } from "../../unfriendly-data.ts";
import { places } from "../helpers/cluster-harness.ts";
import { contentsOf } from "../migration/contents.ts";
import { connect, HOST } from "../migration/servers.ts";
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

/** About 2.5 MB, which is more than one entry of a strict log. */
const ITEMS = range(250).map((i) => unfriendlyText(i, 10_000));

async function fill(node: Node): Promise<Node> {
  await ask(node, "RPUSH", "list", ...ITEMS);
  await ask(node, "ZADD", "zset", ...ITEMS.flatMap((item, i) => [i, item]));
  await ask(node, "HSET", "hash", ...ITEMS.flatMap((item, i) => [i, item]));
  await ask(node, "HPEXPIREAT", "hash", 9_000_000_000_000, "FIELDS", 1, 7);
  await Promise.all(ITEMS.map((item, i) => ask(node, "XADD", "stream", `${i}-1`, "f", item)));
  return node;
}

const contents = (node: Node) => contentsOf(connect(node.address.port));

it("divides the collections of a ring, and of a file of release 0.7.0, for a strict log", async () => {
  const ring = await fill((await startRing(places(2))).node(0));
  const source = await fill(await startNode());
  const whole = await readFile(await exported(source), async (stream) =>
    piecesOf(await withoutMarks(stream)),
  );
  const expected = await contents(source);
  for (const path of [await exported(ring), await fileOf(...whole)]) {
    const target = await startNode({ strict: "all" });
    const entries = vi.spyOn(target.served.dispatcher.strict!, "takeRecords");
    await importTo(target, path);
    expect(await contents(target)).toEqual(expected);
    expect(Math.max(...entries.mock.calls.map(([{ length }]) => length))).toBeLessThan(2_200_000);
  }
});

it("names a key that a client changes between two entries of a strict log", async () => {
  const [source, target] = [await startNode(), await startNode({ strict: "all" })];
  await ask(source, "RPUSH", "list", ...ITEMS);
  const strict = target.served.dispatcher.strict!;
  const takeRecords = strict.takeRecords.bind(strict);
  vi.spyOn(strict, "takeRecords").mockImplementationOnce(async (frames) => {
    const counts = await takeRecords(frames);
    await ask(target, "RPUSH", "list", "late");
    return counts;
  });
  await expect(importTo(target, await exported(source))).rejects.toThrow(
    /a client changed the key "list" of database 0 while its parts were being imported/,
  );
});

it("repeats an entry of a strict log whose outcome is unknown, and still notices a client", async () => {
  const [source, target] = [await startNode(), await startNode({ strict: "all" })];
  await ask(source, "RPUSH", "list", ...ITEMS);
  const path = await exported(source);
  const strict = target.served.dispatcher.strict!;
  const takeRecords = strict.takeRecords.bind(strict);
  const loseReply = (...command: string[]) =>
    vi.spyOn(strict, "takeRecords").mockImplementationOnce(async (frames) => {
      await takeRecords(frames);
      await ask(target, ...command);
      const message = "the snapshot import failed: UNKNOWN CLUSTERDOWN there is no leader";
      throw new EntropyError("ENTROPY_NOT_APPLIED", message);
    });
  loseReply("PING");
  expect(await importTo(target, path)).toMatch(/verified 1 key$/);
  expect(await ask(target, "LRANGE", "list", 0, -1)).toEqual(ITEMS);
  await ask(target, "DEL", "list");
  loseReply("RPUSH", "list", "late");
  await expect(importTo(target, path)).rejects.toThrow('a client changed the key "list"');
});

it("removes a collection of which only a part fits", async () => {
  const [source, target] = [await startNode(), await startNode({ maxMemoryBytes: 4_000_000 })];
  await ask(source, "RPUSH", "list", ...ITEMS, ...ITEMS);
  const sending = ask(
    source,
    "RINGLET",
    "SNAPSHOT",
    "SEND",
    `${HOST}:${target.entropyAddress!.port}`,
  );
  await expect(sending).rejects.toThrow(/ENTROPY_NOT_APPLIED.* with 1 new records of 1/);
  expect(await ask(target, "EXISTS", "list")).toBe(0);
});
