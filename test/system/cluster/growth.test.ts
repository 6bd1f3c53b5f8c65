// What an operator learns before and while a fourth member joins, and --require-hash-tags.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import type { Overview } from "../../../src/doors/admin-http/console/overview.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { type ClusterMember, freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { completeSurvey } from "./complete-survey.ts";
import { MixedMember } from "./in-process.ts";
import { peersCluster } from "./peers-cluster.ts";

const HOST = "127.0.0.1";
const COUNT =
  "Atomic commands whose keys span hash tags: 6 (LMOVE 3, MULTI 2, RENAME 1), counted on";
const NO_GAIN =
  "Capacity: 256 MiB before the change, 256 MiB after it. The change adds no capacity, because every rack holds all keys. With one more member in each of the racks rack2 and rack3, the capacity is 512 MiB.";
const HALF_FAIL = "They work before the change, and about 50 % will fail after it.";

/** Runs a command of the CLI, and returns its output with each paragraph on one line. */
async function output(member: ClusterMember, ...words: string[]): Promise<string[]> {
  const { code, stdout, stderr } = await completeSurvey(() =>
    runInProcess([...words, "--node", `${HOST}:${member.port}`]),
  );
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return stdout.split("\n\n").map((paragraph) => paragraph.replace(/\s+/g, " ").trim());
}

it("status, ring plan and the joining member report the capacity and the commands that will fail", async () => {
  const ports = await freePorts(10);
  const peers = ports.slice(4).map((port) => `${HOST}:${port}`);
  const memberOf = (n: number, listed: number) =>
    new MixedMember(ports[n]!, ports[4 + n]!, {
      flags: [
        ...["--listen", `${HOST}:${ports[n]}`, "--stats-listen", `${HOST}:0`],
        ...["--dyn-listen", peers[n]!, "--peers", peers.slice(0, listed).join()],
        ...["--maxmemory", "256mb", "--strict", "no"],
      ],
    });
  const members = [memberOf(0, 3), memberOf(1, 3), memberOf(2, 3)] as const;
  const [first, second, third] = members;
  await Promise.all(members.map((member) => member.start()));
  for (const member of members) await member.ready();
  for (const member of members) await member.linkedTo(members.filter((one) => one !== member));

  const move = ["LMOVE", "waiting", "active", "LEFT", "RIGHT"];
  const transaction = [["MULTI"], ["INCR", "a"], ["INCR", "b"], ["EXEC"]];
  await second.send(move, move, ...transaction, ["MSET", "c", "1", "d", "2"]);
  await third.send(...transaction, move, ["RENAME", "c", "e"], ["RENAME", "{u}a", "{u}b"]);

  expect(await output(first, "status")).toEqual(
    expect.arrayContaining([
      "Capacity: 256 MiB. One more member adds no capacity, because every rack holds all keys. With one more member in each of the racks rack1, rack2 and rack3, the capacity is 512 MiB.",
      expect.stringContaining(`${COUNT} 3 members`),
      expect.stringContaining("about half of them will fail as soon as a rack has two members"),
    ]),
  );
  const overHttp = await completeSurvey(() =>
    runRinglet(["status", "--stats", new URL(first.statsUrl).host]),
  );
  expect(overHttp.stdout.replace(/\s+/g, " ")).toContain(COUNT);
  let overview!: Overview;
  await until(async () => {
    overview = JSON.parse(await first.page("/console/overview"));
    return overview.growth!.unanswered.length === 0;
  });
  expect(overview.growth!.commands).toEqual({ lmove: 3, multi: 2, rename: 1 });
  expect(await second.page("/metrics")).toContain(
    'ringlet_ring_cross_tag_commands_total{command="lmove"} 2\n',
  );

  const plan = await output(first, "ring", "plan", "--add", peers[3]!);
  expect(plan).toEqual([
    expect.stringMatching(/^MEMBER RACK NOW THEN/),
    expect.stringMatching(/^What moves/),
    NO_GAIN,
    expect.stringContaining(`${COUNT} 3 members`),
    expect.stringMatching(/^Recommended first: ringlet ring plan --hash slot/),
    expect.stringMatching(/^Nothing has changed yet/),
  ]);
  expect(plan[3]).toContain(HALF_FAIL);
  const threeMore = peers.slice(3).flatMap((address) => ["--add", address]);
  expect(await output(first, "ring", "plan", ...threeMore)).toContain(
    "Capacity: 256 MiB before the change, 512 MiB after it.",
  );

  const fourth = memberOf(3, 4);
  await fourth.start();
  await fourth.logs(COUNT);
  const warning = JSON.parse(fourth.log.split("\n").find((line) => line.includes(COUNT))!);
  expect(warning.level).toBe("warn");
  expect(warning.msg).toContain(NO_GAIN);
  expect(warning.msg).toContain(HALF_FAIL);

  await fourth.ready();
  await until(async () => JSON.parse(await first.page("/ring")).change === undefined);
  const removal = await output(first, "ring", "plan", "--remove", peers[3]!);
  expect(removal[2]).toBe("Capacity: 256 MiB before the change, 256 MiB after it.");
  expect(removal[3]).toContain("About 50 % of them fail before the change, and all will work");
});

it("requireHashTags refuses commands of the in-process API and of clients, except in a strict database", async () => {
  const cluster = await peersCluster(1, false, { requireHashTags: true, strict: "1" });
  const node = (await cluster.startAll([0]))[0]!;
  await node.execute(["RPUSH", "{q}a", "job"]);
  for (const name of ["RPOPLPUSH", "RENAME", "SINTERSTORE"]) {
    await expect(node.execute([name, "{q}a", "b"])).rejects.toMatchObject({ code: "CROSSSLOT" });
  }
  expect(await node.execute(["RPOPLPUSH", "{q}a", "{q}b"], { as: "text" })).toBe("job");

  const increments = ["a", "b"].map((key) => ["INCR", key]);
  await expect(node.transaction(increments)).rejects.toThrow(/require-hash-tags is on/);

  const redis = new Redis(node.url);
  onTestFinished(() => redis.disconnect());
  await expect(redis.multi().incr("a").incr("b").exec()).rejects.toMatchObject({
    previousErrors: [{ message: expect.stringMatching(/^CROSSSLOT .*common hash tag/) }],
  });
  expect(await redis.exists("a", "b")).toBe(0);
  await redis.select(1);
  expect(await redis.multi().incr("a").rename("a", "b").exec()).toEqual([
    [null, 1],
    [null, "OK"],
  ]);
});

it("a standalone node refuses requireHashTags, because it would not check the keys", async () => {
  const advice = /standalone nodes .* `ringlet dev --strict no`/;
  await expect(createNode({ listen: false, requireHashTags: true })).rejects.toThrow(advice);
  const node = await createNode({ listen: false });
  onTestFinished(() => node.close());
  await expect(node.execute(["CONFIG", "SET", "require-hash-tags", "yes"])).rejects.toThrow(advice);
});
