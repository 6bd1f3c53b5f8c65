// Tests that a long removal is all or nothing across crashes and restarts.

import { expect, it } from "vitest";
import { LIST, SIZE, STREAM, storedSize, words } from "./large-collections.ts";
import { expectAllOrNothing, restart, SOLE } from "./removal-crashes.ts";
import { startRing } from "./simulated-ring.ts";

it("XADD and its trim are atomic at each crash of a sole replica", () =>
  expectAllOrNothing({
    ...STREAM,
    removal: "XADD k MAXLEN 2 * a b",
    role: "sole replica",
    rewrites: false,
  }));

it("each replica completes a removal alone after a rewrite of its table and a power failure", async () => {
  const ring = await startRing({ disks: true, latencyMs: () => 200 });
  const executor = ring.replicasOf("k")[0]!;
  await ring.ask(executor, ...LIST.fill);
  await ring.until(() => ring.nodes.every((node) => storedSize(node) === SIZE));
  void (await ring.connect(executor))(words("LTRIM k -1 -1"));
  await ring.until(() => ring.nodes.every((node) => storedSize(node) < SIZE));
  await ring.finish(
    Promise.all(ring.nodes.map(({ served }) => served!.node.persisted!.writeTable())),
  );
  for (const node of ring.nodes) {
    expect(storedSize(node)).toBeGreaterThan(1);
    node.crash("power");
  }
  for (const node of ring.nodes) {
    await restart(ring, node);
    expect(storedSize(node)).toBe(1);
    node.end();
  }
});

it("a restart completes a removal that an orderly stop has interrupted", async () => {
  const ring = await startRing(SOLE);
  const node = ring.replicasOf("k")[0]!;
  await ring.ask(node, ...LIST.fill);
  void (await ring.connect(node))(words("LTRIM k -1 -1"));
  await ring.until(() => storedSize(node) < SIZE);
  await ring.finish(node.served!.close());
  await restart(ring, node);
  await ring.whole();
  expect(await ring.ask(node, words("LRANGE k 0 -1"))).toEqual([["23999"]]);
});

it("a trim that a restart has completed does not affect a later stream with the same IDs", async () => {
  const ring = await startRing(SOLE);
  const node = ring.replicasOf("k")[0]!;
  const askAfterCrash = async (...commands: string[]) => {
    node.served!.node.persisted!.flush();
    node.crash("process");
    await restart(ring, node);
    await ring.whole();
    return ring.ask(node, ...commands.map(words));
  };
  await ring.ask(node, ...STREAM.fill);
  void (await ring.connect(node))(words("XADD k MAXLEN 1 30000-1 a b"));
  await ring.until(() => !node.served!.node.ring!.claims!.locks.isEmpty);
  const rest = [["30000-1", ["a", "b"]]];
  expect(await askAfterCrash("XRANGE k - +")).toEqual([rest]);
  expect(await askAfterCrash("XRANGE k - +", "DEL k", "XADD k 5-1 c d")).toEqual([rest, 1, "5-1"]);
  expect(await askAfterCrash("XRANGE k - +")).toEqual([[["5-1", ["c", "d"]]]]);
});
