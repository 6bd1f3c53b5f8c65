// Tests the records of dropped values in a ring with a member of the previous release.
import { expect, it } from "vitest";
import { type ClusterMember, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { ask, askLocally } from "./package/upgrade-load.ts";

const VALUE = "v".repeat(4000);
const ITEMS = Array.from({ length: 3000 }, (_, i) => `item ${i}`);

const usedBytes = async (member: ClusterMember) =>
  Number(/used_memory:(\d+)/.exec(String(await ask(member, "INFO", "memory")))![1]);

it("an extension on the previous release restores dropped values", async (context) => {
  const released = releasedMain(context, PREVIOUS.release);
  const folders = [await newDirectory(), await newDirectory()];
  const cluster = await startCluster({
    places: places(2).map((place, index) => ({ ...place, datacenter: `dc${index}` })),
    // Hints would carry the values.
    flags: ["--hint-bytes", "0"],
    flagsOf: (index) => ["--data", folders[index]!],
    runOf: (index) => (index === 1 ? { main: released } : {}),
  });
  await cluster.ready();
  const { members } = cluster;
  const [first, old] = [members[0]!, members[1]!];
  await first.logs(`uses ring format ${PREVIOUS.ringFormat}`);
  const empty = await usedBytes(first);
  for (const key of ["text", "gone text"]) await ask(first, "SET", key, VALUE);
  for (const key of ["sketch", "gone sketch"]) await ask(first, "PFADD", key, ...ITEMS);
  const keys = ["text", "sketch", "gone text", "gone sketch"];
  const expected = [VALUE, await ask(first, "GET", "sketch"), null, null];
  await cluster.equal();

  await old.stop();
  for (const key of keys) expect(await ask(first, "PEXPIRE", key, "100")).toBe(1);
  await until(
    async () => (await usedBytes(first)) - empty < 200 * keys.length,
    () => "the values were not dropped",
  );
  await first.stop();
  await old.start();
  for (const key of ["text", "sketch"]) {
    await expect.poll(() => askLocally(old, "EXPIRE", key, "900"), { timeout: 60_000 }).toBe(1);
  }
  await first.start();
  await cluster.ready();
  await cluster.equal();
  for (const member of members) expect(await askLocally(member, "MGET", ...keys)).toEqual(expected);
}, 180_000);
