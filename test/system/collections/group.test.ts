/** Tests Raft groups of embedded nodes over TCP. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import {
  decodeKeyedAnswer,
  encodeKeyedCommand,
  type Held,
} from "../../../src/collections/keyed/command.ts";
import { type KeyedMachine, keyedMachines } from "../../../src/collections/keyed/machine.ts";
import type { Hosted } from "../../../src/group/state/hosted.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { linked } from "../helpers/linked.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { GROUP_HOST, startMember } from "./group-member.ts";

const KEY = Uint8Array.of(1);

it("a group orders the writes of several nodes, and continues if one node is down", async () => {
  const ports = await freePorts(3);
  const start = (i: number) => startMember(ports, i);
  const nodes = await Promise.all([0, 1, 2].map(start));
  onTestFinished(() => Promise.all(nodes.map((node) => node.close())).then(() => {}));
  await linked(nodes);
  const open = ({ group }: Node) => group.open(keyedMachines(), { name: "m", type: "bytes" });
  const machines = await Promise.all(nodes.map(open));

  // Each counts on from what it has seen; nobody's step is lost, and none is made twice.
  const ROUNDS = 100;
  await Promise.all(machines.map((machine) => count(machine, ROUNDS)));
  expect(await newest(machines[1]!)).toBe(3 * ROUNDS);

  // Any node tells an operator who decides, and has it changed.
  const ask = async (...words: string[]) => {
    const { port } = nodes[0]!.address;
    const run = words[0] === "lead" ? runRinglet : runInProcess;
    const { code, stdout, stderr } = await run([
      "group",
      ...words,
      "--node",
      `${GROUP_HOST}:${port}`,
    ]);
    return { code, said: `${stdout}${stderr}` };
  };
  expect((await ask("lead", "--member", "dc/rack1/0")).said).toBe("OK\n");
  expect((await ask("status")).said).toMatch(/^leader: dc\/rack1\/0\nterm: \d+\n/);
  expect((await ask("status")).said).toMatch(/\nrestart: one node, .+\n$/);
  expect(await ask("status", "--group", "x")).toMatchObject({
    code: 1,
    said: expect.stringContaining("there is no group x on this node"),
  });

  await nodes[2]!.close();
  await until(async () =>
    (await ask("status")).said.includes("\nrestart: none now: 2 of 3 voters"),
  );
  await Promise.all(machines.slice(0, 2).map((machine) => count(machine, ROUNDS)));
  expect(await newest(machines[0]!)).toBe(5 * ROUNDS);

  // The beginning of the log goes, and who comes back with nothing needs a whole state, of several
  // parts.
  const LONG = 1200;
  for (let i = 0; i < LONG; i++) {
    const entry = [Uint8Array.of(2, i >> 8, i), new Uint8Array(1000)] as const;
    await machines[0]!.propose(encodeKeyedCommand({ type: "set", entries: [entry] }));
  }
  nodes[2] = await start(2);
  const back = await open(nodes[2]);
  await until(async () => (await newest(back)) === 5 * ROUNDS);
  expect(back.machine.size).toBe(1 + LONG);
  await count(back, 1);
  expect(await newest(machines[0]!)).toBe(5 * ROUNDS + 1);
}, 60_000);

it("a group with data directories keeps its state when all nodes restart", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-group-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const ports = await freePorts(3);
  for (const total of [1, 2]) {
    const nodes = await Promise.all(
      ports.map((_, i) => startMember(ports, i, join(folder, String(i)))),
    );
    try {
      const machine = await nodes[total]!.group.open(keyedMachines(), { name: "m", type: "bytes" });
      expect(await newest(machine)).toBe(total - 1);
      await count(machine, 1);
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  }
}, 60_000);

async function count(machine: Hosted<KeyedMachine>, times: number): Promise<void> {
  for (let done = 0; done < times;) {
    const held: Held | undefined = machine.machine.get(KEY);
    const expected =
      held === undefined
        ? ({ type: "nothing" } as const)
        : ({ type: "version", version: held.version } as const);
    const next = new Uint8Array(Uint32Array.of(numberOf(held) + 1).buffer);
    const command = encodeKeyedCommand({ type: "swap", key: KEY, expected, next });
    const { answer } = await machine.propose(command);
    if (decodeKeyedAnswer("swap", answer).type === "swapped") done++;
  }
}

async function newest(machine: Hosted<KeyedMachine>): Promise<number> {
  await machine.catchUp();
  return numberOf(machine.machine.get(KEY));
}

const numberOf = (held: Held | undefined): number =>
  held === undefined ? 0 : new Uint32Array(held.value.slice().buffer)[0]!;
