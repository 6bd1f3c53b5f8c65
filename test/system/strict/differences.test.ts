/**
 * Corrupts one element in the memory of a leader process, and checks what operators and clients
 * see.
 */
import { expect, it } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { pinLeader } from "./pin-leader.ts";

const FAULTY_MEMORY = new URL("./faulty-memory.mjs", import.meta.url);

it("logs and counts the difference, and serves the majority's data again", async () => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: ["--strict", "all"],
    runOf: () => ({ env: { NODE_OPTIONS: `--import=${FAULTY_MEMORY}` } }),
  });
  await cluster.ready();
  const metric = async (name: string): Promise<number[]> => {
    const pages = await Promise.all(cluster.members.map((member) => member.page("/metrics")));
    const line = new RegExp(`^ringlet_strict_${name}\\{.*\\} (\\S+)$`, "m");
    return pages.map((page) => Number(line.exec(page)![1]));
  };
  const leader = await pinLeader(cluster, 0);
  await leader.send(["RPUSH", "list", "first", "right!", "last"]);
  const element = async (member = leader) => (await member.send(["LINDEX", "list", "1"]))[0];
  process.kill(leader.pid, "SIGUSR2");
  await until(
    async () => leader.log.includes("differ from those of the majority"),
    () => leader.log,
  );
  await until(
    async () => (await element()) === "$6\r\nright!\r\n",
    () => leader.log,
  );
  for (const member of cluster.members) expect(await element(member)).toBe("$6\r\nright!\r\n");
  const onlyLeader = cluster.members.map((member) => (member === leader ? 1 : 0));
  expect(await metric("differences_total")).toEqual(onlyLeader);
  expect(await metric("copied_states")).toEqual(onlyLeader);
  await until(
    async () => !(await metric("matched_slices_total")).includes(0),
    () => "no slice has matched",
  );
});
