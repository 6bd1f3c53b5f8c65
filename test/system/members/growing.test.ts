// Tests a nearly full server that is restarted with a higher `--members`.
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RunningNode, runRinglet } from "../helpers/harness.ts";
import { clientOf, metricOf, startMachine, untilReady } from "./machine.ts";

const LIMIT = 24 * 2 ** 20;
const KEYS = Array.from({ length: 1500 }, (_, i) => `key:${i}`);

async function grownTo(members: number, more: readonly string[] = []) {
  const memory = ["--maxmemory", `${LIMIT}`, "--maxmemory-policy", "allkeys-lru"];
  const flags = ["--data", testDirectory(), ...memory, ...more];
  const first = await startMachine(["--members", "1", ...flags]);
  const client = clientOf(first);
  await Promise.all(KEYS.map((key) => client.set(key, "x".repeat(10_000))));
  await first.stop();
  const machine = await startMachine(["--members", `${members}`, ...flags]);
  await clientOf(machine).set("one", "write");
  const settledMembers = async () => {
    const ring = JSON.parse(await (await fetch(`${machine.statsUrl}/ring`)).text());
    return ring.change ?? ring.members.length;
  };
  await expect.poll(settledMembers).toBe(members);
  await untilReady(machine);
  return machine;
}

async function expectEqualShares(machine: RunningNode, members: number): Promise<void> {
  await expect
    .poll(() => metricOf(machine, "ringlet_memory_limit_bytes"))
    .toEqual(Array(members).fill(LIMIT / members));
  expect(await clientOf(machine).exists(KEYS)).toBe(KEYS.length);
}

it("divides --maxmemory only after the keys have moved", async () => {
  const members = breadth(2, 4);
  await expectEqualShares(await grownTo(members), members);
});

it("keeps the memory of a shard until it is split, and splits it on one connection", async () => {
  const machine = await grownTo(2, ["--strict", "all"]);
  expect((await metricOf(machine, "ringlet_memory_limit_bytes"))[0]).toBe(LIMIT);
  let connections = 0;
  const proxy = createServer((socket) => {
    connections++;
    const upstream = connect(machine.port, machine.host).on("error", () => {});
    socket
      .on("error", () => {})
      .pipe(upstream)
      .pipe(socket);
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void proxy.close());
  const node = ["--node", `127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  expect(await runRinglet(["shard", "split", "0", ...node])).toMatchObject({ code: 0, stderr: "" });
  expect(await runRinglet(["group", "status", ...node])).toMatchObject({ code: 0 });
  expect(connections).toBe(2);
  await expectEqualShares(machine, 2);

  const [port] = await freePorts(1);
  const plan = await runRinglet(["ring", "plan", "--add", `127.0.0.1:${port}:rack1`, ...node]);
  expect(plan.stdout.replaceAll("\n", " ")).toContain("adds capacity after ringlet shard split");
});
