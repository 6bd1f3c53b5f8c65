/**
 * Tests state machines in applications that reach a group through one member at a time. Their state
 * never goes back, and each command is applied once.
 */
import { describe, expect, it } from "vitest";
import { RemoteMachine } from "../../../src/client/remote-machine.ts";
import { defineCell } from "../../../src/collections/cell.ts";
import { collectionMachines } from "../../../src/collections/machines.ts";
import type { FeedMessage } from "../../../src/group/observers/messages.ts";
import { type GroupNode, GroupWorld } from "../../../src/sim/group/group-world.ts";
import { World } from "../../../src/sim/world.ts";
import { Random } from "../../fuzz/random.ts";
import { CONTRACTS } from "../collections/contract.ts";
import { expectAnswers, expectContent, makeChanges } from "../collections/contract-round.ts";
import { COUNTER } from "../group/counter.ts";
import { done, machinesOf } from "../group/counting-group.ts";
import { RemoteProgram } from "./remote-world.ts";

const SETTINGS = { groupSnapshotEntries: 100, groupTimeoutMs: 50_000 };

async function begin(seed: string): Promise<GroupWorld> {
  const group = new GroupWorld({
    seed,
    nodes: 3,
    loss: 0.01,
    kinds: collectionMachines(),
    settings: SETTINGS,
  });
  await group.start();
  return group;
}

describe.each(CONTRACTS)("a $kind", (contract) => {
  it.each([1, 2])(
    "matches the reference model through crashes, partitions and disconnections (seed %i)",
    async (seed) => {
      const random = new Random(seed);
      const group = await begin(`remote/${contract.kind}/${seed}`);
      const programs = [0, 1].map(
        (i) => new RemoteProgram(group, `program ${i}`, group.node(i), SETTINGS),
      );
      const [writing] = programs;
      const writer = await done(group, contract.definition.writer(writing!));
      const reader = await done(group, contract.definition.reader(programs[1]!));
      const seen = [0, 0];
      for (const [i, one] of [writer, reader].entries()) {
        one.addEventListener("change", () => {
          expect(one.version).toBeGreaterThanOrEqual(seen[i]!);
          seen[i] = one.version;
        });
      }
      const model = contract.newModel();
      for (let round = 0; round < 60; round++) {
        const made = makeChanges(contract, random, [writer], 10);
        await group.world.advance(random.below(30));
        if (random.oneIn(4)) group.partition([group.leader ?? group.node(0)], [...group.nodes]);
        const crashed: GroupNode | undefined = random.oneIn(6)
          ? random.pick(group.nodes)
          : undefined;
        crashed?.crash();
        for (const program of programs) {
          if (random.oneIn(3)) program.member = random.pick(group.nodes);
          if (random.oneIn(3)) program.cut();
          program.isReading = !random.oneIn(4);
        }
        await group.world.advance(random.below(1000));
        group.heal();
        crashed?.start();
        for (const program of programs) program.readOn();
        expectAnswers(await done(group, made), model);
        await done(group, expectContent(contract, reader, model));
      }
      const member = await done(
        group,
        contract.definition.reader({ group: machinesOf(group.node(2)) }),
      );
      await done(group, expectContent(contract, member, model));
      expect(group.world.failures).toEqual([]);
      // It has met both: a member that could go on where it was, and one that could not.
      const count = (type: string) => programs[1]!.told.filter((told) => told === type).length;
      expect(count("state")).toBeGreaterThan(1);
      expect(count("opened")).toBeGreaterThan(count("state"));
    },
  );
});

describe("a cell on a remote client", () => {
  const config = defineCell<string>({ name: "config", type: "text@1" });
  const memberCell = (group: GroupWorld, node: GroupNode) =>
    done(group, config.writer({ group: machinesOf(node) }));

  async function follow(group: GroupWorld, member = group.node(0)) {
    const program = new RemoteProgram(group, "program", member, SETTINGS);
    return { program, cell: await done(group, config.writer(program)) };
  }

  it("gets the current state instead of the changes that it was too slow to read", async () => {
    const group = await begin("slow");
    const { program, cell } = await follow(group);
    const writer = await memberCell(group, group.node(1));
    program.isReading = false;
    program.told.length = 0;
    for (let at = 0; at < 60; at++) await done(group, writer.set(`${at}`.padEnd(100_000)));
    await group.world.advance(1000);
    expect([cell.value, program.told]).toEqual([undefined, []]);
    program.readOn();
    await group.world.advance(1000);
    expect(cell.value?.trim()).toBe("59");
    expect(program.told.filter((type) => type !== "reached")).toEqual(["part", "state"]);
  });

  it("keeps its value until a lagging member reaches its version, then follows that member", async () => {
    const group = await begin("behind");
    const { program, cell } = await follow(group);
    const late = group.node(2);
    group.partition([late], [group.node(0), group.node(1)]);
    for (let at = 0; at < 5; at++) await done(group, cell.set(`lost ${at}`));
    const { version } = cell;
    // All but the member that is behind are lost for good, and an operator gives them up.
    for (const node of [group.node(0), group.node(1)]) node.loseDisk();
    program.member = late;
    await group.world.advance(3000);
    late.group!.recover();
    const rest = await memberCell(group, late);
    expect([cell.value, cell.isOnline]).toEqual(["lost 4", false]);
    while (rest.version < version) {
      expect(cell.value).toBe("lost 4");
      await done(group, rest.set("left"));
    }
    await done(group, cell.when.online());
    expect([cell.value, cell.version >= version]).toEqual(["left", true]);
  });

  it("rejects updates older than its current version", () => {
    const runtime = new World({ seed: "back" }).process("program");
    const identity = { name: "config", kind: COUNTER.name, type: "" };
    const machine = new RemoteMachine({ kind: COUNTER, identity, runtime, send: () => {} });
    const applied = (index: number): FeedMessage => ({
      type: "applied",
      at: { index, term: 1 },
      commands: [Uint8Array.of(1)],
    });
    machine.received({ type: "state", at: { index: 5, term: 1 } });
    machine.received(applied(6));
    const earlier: FeedMessage[] = [applied(5), { type: "state", at: { index: 4, term: 2 } }];
    for (const message of earlier) {
      expect(() => machine.received(message)).toThrow("than this client has (entry 6)");
    }
    expect([machine.version, machine.machine.sum]).toEqual([6, 1]);
  });

  it("is closed if the group is recreated, and can be reopened", async () => {
    const group = await begin("anew");
    const { program, cell } = await follow(group);
    await done(group, cell.set("gone"));
    const closed = new Promise((resolve) => cell.addEventListener("closed", resolve));
    for (const node of group.nodes) node.loseDisk();
    for (const node of group.nodes) node.start();
    await done(group, closed);
    await expect(cell.set("x")).rejects.toMatchObject({ code: "COLLECTION_CLOSED" });
    const again = await done(group, config.writer(program));
    expect(again.value).toBeUndefined();
  });

  it("reports whether an unanswered change was never sent or has an unknown outcome", async () => {
    const group = await begin("unknown");
    const { program, cell } = await follow(group);
    for (const node of group.nodes) node.crash();
    await group.world.advance(100);
    const never = cell.set("never sent");
    await expect(done(group, never)).rejects.toMatchObject({ code: "COLLECTION_OFFLINE" });
    await group.start();
    await done(group, cell.when.online());
    group.partition([group.node(0)], [group.node(1)], [group.node(2)]);
    await expect(done(group, cell.set("sent"))).rejects.toMatchObject({ outcome: "unknown" });
    program.group.close();
    await expect(cell.set("x")).rejects.toMatchObject({ code: "COLLECTION_CLOSED" });
  });

  it("cannot be opened with another type, and gets no updates after it is closed", async () => {
    const group = await begin("open");
    const { program, cell } = await follow(group);
    const other = defineCell<string>({ name: "config", type: "text@2" });
    const mismatch = { code: "COLLECTION_TYPE_MISMATCH" };
    await expect(done(group, other.writer(program))).rejects.toMatchObject(mismatch);
    const second = new RemoteProgram(group, "second", group.node(1), SETTINGS);
    await expect(done(group, other.writer(second))).rejects.toMatchObject(mismatch);
    await cell.close();
    await group.world.advance(1000);
    program.told.length = 0;
    await done(group, (await memberCell(group, group.node(0))).set("unheard"));
    await group.world.advance(1000);
    expect(program.told).toEqual([]);
  });
});
