// Under light load, a standalone node stores the changes of a chunk without waiting for the end of the turn.
import { expect, it } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { newDisk, PersistedStore } from "./persisted.ts";
import { SimulatedProcess } from "./simulated-process.ts";

async function start(fsync: "always" | "everysec", isLight: boolean) {
  const disk = newDisk();
  const process = await SimulatedProcess.start({
    disk,
    settings: { fsync },
    isLoadLight: () => isLight,
  });
  await process.runtime.advance(2000);
  const { counters } = process.node.persisted!;
  const before = counters.entries;
  return { process, client: process.client, disk, entries: () => counters.entries - before };
}

it("the changes of a chunk form one entry, which is written before the replies", async () => {
  const { client, disk, entries } = await start("everysec", true);
  client.send(["SET", "a", "1"], ["PING"], ["SET", "b", "2"]);
  expect([client.take(), entries()]).toEqual(["+OK\r\n+PONG\r\n+OK\r\n", 1]);
  expect(new PersistedStore({ disk }).content()).toMatch(/ a 0 1.*\n.* b 0 2/);
});

it.each([
  ["under load", "everysec", false],
  ["with fsync always", "always", true],
] as const)("%s, the chunks of a turn share an entry", async (_, fsync, isLight) => {
  const { process, client, entries } = await start(fsync, isLight);
  client.send(["SET", "a", "1"]);
  client.send(["SET", "b", "2"]);
  expect([client.take(), entries()]).toEqual(["", 0]);
  await process.runtime.advance(100);
  expect([client.take(), entries()]).toEqual(["+OK\r\n+OK\r\n", 1]);
});

it("a write that the disk refuses gets no reply", async () => {
  const { process, client, disk } = await start("everysec", true);
  disk.onChange = (what) => {
    throw new RingletError("DISK_FAILED", what);
  };
  client.send(["SET", "a", "1"]);
  await process.runtime.advance(1);
  expect([client.take(), client.closed]).toEqual(["", true]);
});

it("under load, the changes of large input are written before they pile up", async () => {
  const { process, client, entries } = await start("always", false);
  const value = "v".repeat(1_100_000);
  for (let key = 0; key < 6; key++) client.send(["SET", `${key}`, value]);
  expect([client.take(), entries()]).toEqual(["", 3]);
  await process.runtime.advance(100);
  expect([client.take(), entries()]).toEqual(["+OK\r\n".repeat(6), 3]);
});

it("a listener of the change feed hears of a write only after its reply is queued", async () => {
  const { process, client } = await start("everysec", true);
  let reports = 0;
  const listener = { later() {}, changed: () => void reports++, missed() {} };
  process.node.store.changes.add(listener);
  client.send(["SET", "a", "1"]);
  expect(reports).toBe(0);
  await process.runtime.advance(1);
  expect([client.take(), reports]).toEqual(["+OK\r\n", 1]);
});

it("the time of the write does not count as that of the command", async () => {
  const { process, client } = await start("everysec", true);
  const { runtime, node } = process;
  const startMs = runtime.monotonic();
  const { counters } = node.persisted!;
  const { entries } = counters;
  runtime.monotonic = () => startMs + 50 * (counters.entries - entries);
  expect(client.run("SET", "a", "1")).toBe("OK");
  expect(client.run("SLOWLOG", "LEN")).toBe(0);
});
