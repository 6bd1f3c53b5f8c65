/**
 * Tests that many collections in one group cause no more elections and heartbeats than one
 * collection.
 */
import { expect, it, vi } from "vitest";
import { defineCell } from "../../../src/collections/cell.ts";
import { collectionMachines } from "../../../src/collections/machines.ts";
import { decodePacket } from "../../../src/group/links/packets.ts";
import { DELAY_CHANNEL } from "../../../src/group/slowness/report.ts";
import { GroupWorld } from "../../../src/sim/group/group-world.ts";
import { breadth } from "../../breadth.ts";
import { done, machinesOf } from "../group/counting-group.ts";

const QUIET_MS = 10_000;

/**
 * Measures the idle traffic and the number of elections of three nodes with the given number of
 * cells.
 */
async function costOf(cells: number) {
  const group = new GroupWorld({ seed: "cells", nodes: 3, kinds: collectionMachines() });
  await group.start();
  for (const node of group.nodes) {
    const names = Array.from({ length: cells }, (_, at) => `cell${at}`);
    const open = names.map((name) =>
      defineCell<number>({ name, type: "number@1" }).writer({ group: machinesOf(node) }),
    );
    const opened = await done(group, Promise.all(open));
    await done(group, Promise.all(opened.map((cell, at) => cell.set(at))));
  }
  await group.world.advance(1000);
  const carry = vi.spyOn(group, "carry");
  await group.world.advance(QUIET_MS);
  const sent: Record<string, number> = {};
  let bytes = 0;
  for (const [, , channel, packet] of carry.mock.calls) {
    const read = channel.endsWith(DELAY_CHANNEL)
      ? ({ type: "delay" } as const)
      : decodePacket(packet);
    const type = read.type === "raft" ? read.message.type : read.type;
    sent[type] = (sent[type] ?? 0) + 1;
    bytes += packet.length;
  }
  return { sent, bytes, term: group.leader!.group!.status!.term };
}

it("hundreds of cells share one election and one heartbeat stream", async () => {
  // Every 50 ms, or a moment later, one to both others, and their answers.
  const most = (QUIET_MS / 50) * 2;
  for (const cells of [1, breadth(200, 1000)]) {
    const { sent, bytes, term } = await costOf(cells);
    expect(term, `elections with ${cells}`).toBe(1);
    expect(Object.keys(sent).sort()).toEqual(["alive", "delay", "heartbeat"]);
    const { heartbeat = 0, alive = 0 } = sent;
    expect(heartbeat, `heartbeats with ${cells}`).toBeLessThanOrEqual(most);
    expect(alive).toBeLessThanOrEqual(most);
    // Each voter reports its delay to both others, with every third heartbeat.
    expect(sent.delay).toBeLessThanOrEqual(6 * Math.ceil(QUIET_MS / 150));
    // They say nothing of what is in the group.
    expect(bytes / (heartbeat + alive)).toBeLessThan(100);
  }
});
