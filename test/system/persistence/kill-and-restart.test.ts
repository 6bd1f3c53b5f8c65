// Kills and restarts real processes in each mode. `npm test` runs this file, so it must stay short
// and need only Node.js.

import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
/** These pass through the largest, a middle and the smallest buffers. */
const JOBS = [1024 * 1024 + 1, 64 * 1024, 100].map((size) => unfriendlyBytes(size, size));

function connect({ port }: { port: number }): Redis {
  const redis = new Redis({ host: "127.0.0.1", port, retryStrategy: () => null });
  // Windows resets the connections of a killed process. Commands still reject.
  redis.on("error", () => {});
  onTestFinished(() => redis.disconnect());
  return redis;
}

it("a standalone node keeps acknowledged writes when it is killed", async () => {
  const flags = ["--data", temporaryFolder(), "--fsync", "always"];
  const node = await startNode({ flags });
  await connect(node)
    .multi()
    .set("greeting", "hello")
    .rpush("jobs", ...JOBS)
    .exec();
  await node.stop("SIGKILL");

  const redis = connect(await startNode({ flags }));
  expect(await redis.get("greeting")).toBe("hello");
  expect(await redis.lrangeBuffer("jobs", 0, -1)).toEqual(JOBS);
});

it.each([
  ["a ring", QUORUM],
  ["a strict cluster", ["--strict", "all"]],
])("%s serves without a killed member, and keeps its data when all are killed", async (_, mode) => {
  const folder = temporaryFolder();
  const cluster = await startCluster({
    places: places(3),
    flags: [...mode, "--fsync", "always"],
    flagsOf: (index) => ["--data", join(folder, String(index))],
  });
  await cluster.ready();
  const [first, second, third] = cluster.members;
  expect(await connect(first).rpush("jobs", JOBS[0]!)).toBe(1);

  await first.kill();
  // A write that is sent to the killed member has an unknown outcome, so wait for the failover.
  await expect.poll(() => second.page("/ring")).toMatch(/"state": ?"(suspect|down)"/);
  await expect.poll(() => second.send(["LLEN", "jobs"])).toEqual([":1\r\n"]);
  expect(await connect(second).rpush("jobs", JOBS[1]!)).toBe(2);

  await cluster.stop();
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.ready();
  expect(await connect(third).rpush("jobs", JOBS[2]!)).toBe(3);
  expect(await connect(first).lrangeBuffer("jobs", 0, -1)).toEqual(JOBS);
});
