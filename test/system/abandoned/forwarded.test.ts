// Tests the commands of clients that give up while another process is frozen than the one that runs
// them: a shard's leader, the supervisor of --members, or an instance that forwards.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { Fleet } from "../autopilot/fleet.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { membersOf, startMachine, untilReady } from "../members/machine.ts";
import {
  HIGH,
  restorePreferredLeader,
  slotOf,
  slotsAt,
  startSharded,
} from "../shards/sharded-cluster.ts";
import { expectAbandonedCommandsDropped, FREEZE_MS, textClient, untilServedBy } from "./clients.ts";

it.each([["is cancelled", FREEZE_MS], ...breadth([], [["loses its link", 4500] as const])])(
  "a shard's leader that thaws drops a forwarded command that %s",
  async (_, freezeMs) => {
    const cluster = await startSharded({ processes: [3] });
    const frozen = cluster.members[3]!;
    const slot = slotOf(HIGH);
    const { ports } = (await slotsAt(frozen)).find(({ from, to }) => from <= slot && slot <= to)!;
    const outside = cluster.members.find(({ port }) => !ports.includes(port))!;
    const follower = cluster.members.find((one) => one !== frozen && ports.includes(one.port))!;
    await expectAbandonedCommandsDropped({
      port: outside.port,
      elsewhere: untilServedBy(follower),
      freeze: () => restorePreferredLeader(cluster).then(() => frozen.pause()),
      thaw: () => frozen.goOn(),
      freezeMs,
      isUnsent: false,
    });
  },
);

it.each(["supervisor", ...breadth([], ["members"])])(
  "--members drops the commands of closed connections after a freeze of the %s",
  async (part) => {
    const machine = await startMachine(["--members", "2"]);
    await untilReady(machine);
    const pids = part === "members" ? membersOf(machine) : [machine.process.pid!];
    const reader = await textClient(machine.port);
    await reader.ask("PING\r\n");
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await sleep(100);
    const clients = await Promise.all(Array.from({ length: 50 }, () => textClient(machine.port)));
    for (const { socket } of clients) socket.end("INCR abandoned\r\n");
    const patient = await textClient(machine.port);
    patient.socket.write("INCR patient\r\n");
    await sleep(FREEZE_MS);
    for (const pid of pids) process.kill(pid, "SIGCONT");
    for (const client of clients) expect(await client.rest()).toMatch(/^-CLUSTERDOWN .*not run/);
    expect(await patient.ask("")).toBe(":1\r\n");
    expect(await reader.ask("EXISTS abandoned\r\n")).toBe(":0\r\n");
  },
);

it("a standby drops the commands of closed connections after a freeze", async () => {
  const [ownerPort, port] = (await freePorts(2)) as [number, number];
  const fleet = new Fleet(undefined);
  onTestFinished(() => fleet.close());
  await fleet.start({ listen: `127.0.0.1:${ownerPort}` });
  const { child } = await fleet.start({ listen: `127.0.0.1:${port}` });
  const owner = await RawClient.connect({ host: "127.0.0.1", port: ownerPort });
  onTestFinished(() => owner.close());
  await expectAbandonedCommandsDropped({
    port,
    elsewhere: untilServedBy({ send: (command) => owner.send([command]) }),
    freeze: () => child.kill("SIGSTOP"),
    thaw: () => child.kill("SIGCONT"),
    blocksBefore: false,
  });
});
