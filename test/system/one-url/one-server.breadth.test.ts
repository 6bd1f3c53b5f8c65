// Tests --one-server with a frozen member, with the previous release, and together with --members.
import { expect, it } from "vitest";
import { PREVIOUS, releasedMain } from "../../long/package/released.ts";
import { expectTrafficCounters } from "../clients/client-traffic.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { places } from "../helpers/cluster-harness.ts";
import { memberPortsOf, metricOf, startMachine, untilReady } from "../members/machine.ts";
import { pinLeader } from "../strict/pin-leader.ts";
import {
  addressOf,
  countNamed,
  errorWith,
  infoField,
  ONE_SERVER,
  onAll,
  open,
  STRICT,
  settingOf,
  statusOf,
  type Three,
} from "./member-clients.ts";

it("leaves out a frozen member, which catches up when it thaws", async () => {
  const flags = [...STRICT, ...ONE_SERVER, "--request-timeout-ms", "1000"];
  const cluster = await startInProcess({ places: places(3), processes: [2], flags });
  await cluster.ready();
  await pinLeader(cluster, 0);
  const all = cluster.members as Three;
  const [first, , frozen] = all;
  const [here, there] = await onAll(all, (member) => open(member, "worker"));
  frozen.pause();
  expect(countNamed(await here!("CLIENT LIST"), "worker")).toBe(2);
  expect(await infoField(first, "members_not_listed")).toBe(addressOf(frozen));
  expect(await here!(`CLIENT TRACKING ON REDIRECT ${there!.id}`)).toBe("OK");
  expect(await here!("CLIENT PAUSE 600000 WRITE")).toEqual(errorWith(addressOf(frozen)));
  expect(await here!("CLIENT UNPAUSE")).toEqual(errorWith(addressOf(frozen)));
  expect(await here!("CONFIG SET maxmemory 50000000")).toBe("OK");
  frozen.goOn();
  await expect.poll(() => infoField(first, "members_not_listed")).toBeUndefined();
  await expect.poll(() => settingOf(frozen, "maxmemory")).toBe("50000000");
  expect(await infoField(frozen, "paused_actions")).toBe("none");
  expect(countNamed(await here!("CLIENT LIST"), "worker")).toBe(3);
});

it("reaches the clients of a member of the previous release, and names it for a setting", async (context) => {
  const main = releasedMain(context, PREVIOUS.release);
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: STRICT,
    flagsOf: (index) => (index === 0 ? [] : ONE_SERVER),
    runOf: (index) => (index === 0 ? { main } : {}),
  });
  await cluster.ready();
  const all = cluster.members as Three;
  const [older, newer, other] = all;
  const [old, here] = await onAll(all, (member) => open(member, "worker"));
  await expect.poll(async () => countNamed(await here!("CLIENT LIST"), "worker")).toBe(3);
  expect(await infoField(newer, "members_not_listed")).toBeUndefined();
  expect(await here!(`CLIENT TRACKING ON REDIRECT ${old!.id}`)).toBe("OK");
  expect(await here!(`CLIENT KILL ID ${old!.id}`)).toBe(1);
  expect(await here!("CONFIG SET maxmemory 50000000")).toEqual(errorWith(addressOf(older)));
  expect(await onAll(all, (one) => settingOf(one, "maxmemory"))).toEqual([
    "0",
    "50000000",
    "50000000",
  ]);
  expect(await statusOf(other)).toContain(`one-server: no on ${addressOf(older)};`);
  await expect.poll(() => statusOf(older)).toContain("Healthy");
});

it("divides a shared maxmemory among the members of a machine, also after a restart", async () => {
  const flags = ["--members", "2", "--data", testDirectory(), ...STRICT, ...ONE_SERVER];
  const start = async () => {
    const machine = await startMachine([...flags, "--maxmemory", "64mb"]);
    await untilReady(machine);
    return machine;
  };
  const first = await start();
  await expectTrafficCounters(first);
  const [own] = await Promise.all(memberPortsOf(first).map((port) => open({ port }, "worker")));
  const shared = await open(first);
  expect(countNamed(await shared("CLIENT LIST"), "worker")).toBe(2);
  expect(countNamed(await own!("CLIENT LIST"), "worker")).toBe(1);
  expect(await shared("CONFIG SET maxmemory 50000000")).toBe("OK");
  const shares = [25_000_000, 25_000_000];
  expect(await metricOf(first, "ringlet_memory_limit_bytes")).toEqual(shares);
  expect(await shared("INFO memory")).toContain("\nmaxmemory:50000000");
  await first.stop();
  const second = await start();
  expect(await metricOf(second, "ringlet_memory_limit_bytes")).toEqual(shares);
  const client = await open(second);
  expect(await client("CONFIG GET maxmemory")).toEqual(["maxmemory", "50000000"]);
});
