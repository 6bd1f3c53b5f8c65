// Tests that an import into a ring succeeds only when enough replicas have its data.
import { expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { places } from "../helpers/cluster-harness.ts";
import { ask, exported, importTo, QUORUM, range, startNode, startRing } from "./import-rig.ts";

const KEYS = 2000;

async function file(): Promise<string> {
  const source = await startNode();
  await ask(source, "MSET", ...range(KEYS - 1).flatMap((i) => [`k${i}`, "v".repeat(500)]));
  await ask(source, "RPUSH", "list", ...range(100));
  return exported(source);
}

/** Returns the number of keys in the member's own table. */
const ownKeys = (node: Node) => node.served.node.store.databases[0]!.size;

it("a quorum of each rack's members has the keys when the import ends", async () => {
  const [path, ring] = [await file(), await startRing(places(2, 2))];
  expect(await importTo(ring.node(0), path)).toContain("belong to other members");
  expect(ownKeys(ring.node(2))).toBe(ownKeys(ring.node(0)));
  await importTo(ring.node(1), path);
  expect(ownKeys(ring.node(2)) + ownKeys(ring.node(3))).toBe(KEYS);
});

it("a level that spans datacenters needs a quorum in each", async () => {
  const level = { writeConsistency: "dc_each_safe_quorum" } as const;
  const ring = await startRing([...places(1), ...places(1, 1, "dc2")], () => level);
  const path = await file();
  await importTo(ring.node(0), path);
  expect(ownKeys(ring.node(1))).toBe(KEYS);
  await ring.stopMember(1);
  await expect(importTo(ring.node(0), path)).rejects.toThrow("ENTROPY_NO_QUORUM");
});

it("fails while the other replicas are full or down, and succeeds with a majority", async () => {
  const [path, ring] = [await file(), await startRing(places(3))];
  await ring.stopMember(2);
  const { settings } = ring.node(1).served.node;
  settings.set("maxMemoryBytes", 1);
  await expect(importTo(ring.node(0), path)).rejects.toThrow(
    /ENTROPY_NO_QUORUM.*needs 2 of 3 replicas, and only 1 .*maxmemory/,
  );
  settings.set("maxMemoryBytes", 0);
  await importTo(ring.node(0), path);
  expect(ownKeys(ring.node(1))).toBe(KEYS);
  await ring.stopMember(1);
  await expect(importTo(ring.node(0), path)).rejects.toThrow(/NO_QUORUM.*nothing of the stream/);
});

it("DC_ONE waits for a majority that is up, and otherwise says that there was none", async () => {
  const ring = await startRing(places(2), () => ({ ...QUORUM, writeConsistency: "dc_one" }));
  const path = await file();
  expect(await importTo(ring.node(0), path)).not.toContain("minority");
  expect(ownKeys(ring.node(1))).toBe(KEYS);
  await ring.stopMember(1);
  expect(await importTo(ring.node(0), path)).toContain("only a minority");
});
