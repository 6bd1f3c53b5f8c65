// Real nodes that are filled to their memory ceiling, killed, and started with the same flags.
import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { countMissing, fill, type Load, SHAPES } from "../../fill.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { FULL_FLAGS, senderTo } from "../helpers/full-node.ts";
import { startNode } from "../helpers/harness.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";

const load = (shape: Load["shape"], valueBytes: number, keys = 1): Load => ({
  shape,
  valueBytes,
  keys,
  pipeline: Math.max(4, Math.floor(400_000 / valueBytes)),
});
const everySize = (shapes: readonly Load["shape"][]) =>
  shapes.flatMap((shape) => [
    load(shape, 200, 500),
    load(shape, 30_000),
    load(shape, 1_000_000, 3),
  ]);

describe.each([
  { mode: "standalone", more: [], few: [load("string", 100_000)] },
  { mode: "strict", more: ["--strict", "all"], few: [load("string", 210_000), load("zset", 5000)] },
])("a full $mode node", ({ more, few }) => {
  it.each(breadth(few, everySize(SHAPES)))(
    "has every acknowledged write after kill -9: $shape of $valueBytes bytes",
    async (load) => {
      const flags = ["--data", await newDirectory(), ...FULL_FLAGS, ...more];
      const first = await startNode({ flags });
      const proofs = await fill(await senderTo(first), load);
      expect(proofs.length * load.valueBytes).toBeGreaterThan(4_000_000);
      await first.stop("SIGKILL");
      const send = await senderTo(await startNode({ flags }));
      expect(await countMissing(send, proofs)).toBe(0);
      expect(await send([["SAVE"], ["FLUSHALL"]])).toEqual(["OK", "OK"]);
      expect(await send([["SET", "again", "1"]])).toEqual(["OK"]);
    },
  );
});

describe.each([
  { mode: "ring", more: ["--read-consistency", "DC_QUORUM", "--write-consistency", "DC_QUORUM"] },
  { mode: "strict cluster", more: ["--strict", "all"] },
])("a full $mode", ({ mode, more }) => {
  it.each(breadth([load("string", 100_000)], everySize(["string"])))(
    "has every acknowledged write after all members are killed: $shape of $valueBytes bytes",
    async (load) => {
      const folders = await Promise.all([0, 1, 2].map(newDirectory));
      const cluster = await startCluster({
        places: places(3),
        flags: [...FULL_FLAGS, ...more],
        flagsOf: (index) => ["--data", folders[index]!],
      });
      await cluster.ready();
      // The members of a ring have different buffers, so one can have up to 1 MiB free when the
      // others are full. Only that member stores such a write, whose outcome is therefore unknown.
      const mostUnknown = mode === "ring" ? Math.ceil(2 ** 20 / load.valueBytes) : 0;
      const proofs = await fill(await senderTo(cluster.members[1]!), load, mostUnknown);
      expect(proofs.length * load.valueBytes).toBeGreaterThan(4_000_000);
      await Promise.all(cluster.members.map((member) => member.kill()));
      await Promise.all(cluster.members.map((member) => member.start()));
      for (const member of cluster.members) await member.ready();
      const send = await senderTo(cluster.members[2]!);
      expect(await countMissing(send, proofs)).toBe(0);
      // The other members can copy such a write only after keys have been deleted.
      const keys = new Set(proofs.slice(0, proofs.length / 2).map(({ command }) => command[1]!));
      expect(await send([["DEL", ...keys]])).toEqual([`${keys.size}`]);
      await cluster.ready();
      if (mode === "ring") await cluster.equal();
    },
  );
});
