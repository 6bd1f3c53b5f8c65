// Restarts a replica from each state that its disk has had during a long removal.

import { expect } from "vitest";
import type { SimNode } from "../../../../src/sim/cluster.ts";
import { storedSize, words } from "./large-collections.ts";
import { type Command, type SimulatedRing, startRing, TWO_PER_RACK } from "./simulated-ring.ts";

export const SOLE = { places: TWO_PER_RACK.slice(0, 2), disks: true };

export async function restart(ring: SimulatedRing, node: SimNode): Promise<void> {
  node.start();
  await ring.until(() => node.served !== undefined);
}

export interface Crashes {
  readonly fill: Command[];
  readonly removal: string;
  readonly role: "sole replica" | "executor" | "replica";
  /** True if the node rewrites its table continuously. */
  readonly rewrites: boolean;
}

export async function expectAllOrNothing({ fill, removal, role, rewrites }: Crashes) {
  // The latency makes the removal outlast several rewrites.
  const ring = await startRing(
    role === "sole replica" ? SOLE : { disks: true, latencyMs: () => 15 },
  );
  const replicas = ring.replicasOf("k");
  const node = replicas[role === "replica" ? 1 : 0]!;
  const disk = node.disk!;
  const table = node.served!.node.persisted!;
  await ring.ask(replicas[0]!, ...fill);
  await ring.world.advance(500);
  const before = storedSize(node);
  const images: ReturnType<typeof disk.files>[] = [];
  disk.onChange = (what) => {
    if (/^(rename table|(?!sync).* changes)/.test(what)) images.push(disk.files());
  };
  let replies: unknown[] | undefined;
  void (await ring.connect(replicas[0]!))(words(removal)).then((all) => {
    replies = all;
  });
  await ring.until(() => {
    const isRemoving = !node.served!.node.ring!.claims!.locks.isEmpty;
    // The replies to other clients would have the same effect.
    table.flush();
    if (rewrites && isRemoving) void table.writeTable();
    return replies !== undefined && !isRemoving && !table.isWritingTable;
  });
  const after = storedSize(node);
  expect(after).toBeLessThan(10);
  images.push(disk.files());
  disk.onChange = () => {};
  const sizes: number[] = [];
  for (const image of images) {
    for (const each of ring.nodes) each.end();
    disk.restore(image);
    await restart(ring, node);
    if (storedSize(node) !== sizes.at(-1)) sizes.push(storedSize(node));
  }
  expect(images.length).toBeGreaterThan(5);
  expect(sizes).toEqual([before, after]);
}
