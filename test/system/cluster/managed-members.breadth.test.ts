// Tests membership operations on a running cluster with persistence: restarts during changes,
// plans, replacements and refused requests.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join as inFolder } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const SECRET = "the secret of this test";
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
/** So many pages that there is time to do something between them. */
const PAGES = ["--copy-page", "4kb"];
const KEYS = Array.from({ length: 3000 }, (_, i) => `key${i}`);
const wordsOf = (key: string) => `${key} `.repeat(12);

it("members with disks restart during membership changes, move, are replaced, and leave permanently", async () => {
  const folder = mkdtempSync(inFolder(tmpdir(), "ringlet-members-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const dataOf = (name: string) => ["--data", inFolder(folder, name)];
  const cluster = await startCluster({
    places: places(3),
    flags: [...QUORUM, ...PAGES],
    flagsOf: (i) => dataOf(`first${i}`),
    secretOf: () => SECRET,
  });
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.ready();
  await first.send(...KEYS.map((key) => ["SET", key, wordsOf(key)]));

  /** Flags of a member that asks `second` to take it in. */
  const joining = async (name: string, flags: readonly string[] = []) => {
    const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
    const all = [
      ...[
        "--listen",
        `${HOST}:${clients}`,
        "--dyn-listen",
        `${HOST}:${peers}`,
        ...QUORUM,
        ...PAGES,
      ],
      ...["--stats-listen", `${HOST}:${stats}`],
      ...["--cluster-name", "tested", "--join", `${HOST}:${second.peerPort}`, ...dataOf(name)],
      ...flags,
    ];
    return { clients, peers, flags: all, env: { RINGLET_CLUSTER_SECRET: SECRET } };
  };
  const memberOf = ({ clients, peers, ...options }: Awaited<ReturnType<typeof joining>>) =>
    new ClusterMember(clients, peers, options);
  const tell = async (...words: string[]) => {
    const at = ["--node", `${HOST}:${first.port}`];
    const { stdout, stderr } = await runRinglet([...words, ...at]);
    return stdout + stderr;
  };
  const isAt = (step: string) =>
    until(
      async () => (await first.send(["RINGLET", "MEMBER", "STATUS"]))[0]!.includes(step),
      () => `it does not come to ${step}`,
    );
  const areWhole = async (members: readonly ClusterMember[]) => {
    for (const member of members) await member.ready();
    const read = await members.at(-1)!.send(...KEYS.map((key) => ["GET", key]));
    const wrong = KEYS.filter((key, i) => !read[i]!.includes(wordsOf(key)));
    expect(wrong).toEqual([]);
  };

  // A node of another cluster is refused, and both sides report the reason.
  const other = await joining("other", ["--cluster-name", "another"]);
  expect(await runRinglet(["serve", ...other.flags], other)).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/did not admit this node.*belongs to the cluster/s),
  });
  const liar = { ...other, env: { RINGLET_CLUSTER_SECRET: "the secret of another one" } };
  const flags = [...other.flags, "--cluster-name", "tested"];
  expect(await runRinglet(["serve", ...flags], liar)).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/did not admit this node.*secret/s),
  });
  await second.logs(/refused.*belongs to the cluster/i);
  await second.logs(/refused.*secret/i);

  // Two members come as one change; one of them, and one that was there, restart while the data
  // moves.
  const slow = ["--move-bytes-per-second", "16kb"];
  const [fourth, fifth] = [await joining("fourth", slow), await joining("fifth")];
  const adds = [`${HOST}:${fourth.peers}:r1`, `${HOST}:${fifth.peers}:r2`];
  const plan = await tell("ring", "plan", "--add", adds.join());
  expect(plan).toMatch(/r1 +100\.0 % +50\.0 %/);
  expect(plan).toMatch(/What moves: about 3,0\d\d keys, .*\. That is the\s+minimum/);
  expect(await tell("ring", "commit")).toMatch(/joins rack r1 of dc1.*Start .* with --join/s);
  const [slowOne, fastOne] = [memberOf(fourth), memberOf(fifth)];
  await Promise.all([slowOne.start(), fastOne.start()]);
  await isAt("copying");
  expect(await tell("leave", `${HOST}:${third.peerPort}`)).toMatch(
    /another change is under way: .*joins rack r1.*since 20.*copying/s,
  );
  await until(async () =>
    /About\s+\d+\s+\w+\s+remaining/.test(
      (await runRinglet(["status", "--stats", slowOne.statsUrl])).stdout,
    ),
  );
  for (const member of [slowOne, third]) {
    await member.kill();
    await member.start();
  }
  await isAt("copying");
  expect(await slowOne.send(["CONFIG", "SET", "move-bytes-per-second", "100mb"])).toEqual([
    "+OK\r\n",
  ]);
  await slowOne.ready();
  await isAt("no change");
  const all = [first, second, third, slowOne, fastOne];
  await areWhole(all);

  // All of them stop at the same time, and know each other afterwards. One has moved to another
  // address.
  await Promise.all(all.map((member) => member.kill()));
  const [newPort] = (await freePorts(1)) as [number];
  const moved = memberOf({
    ...fifth,
    peers: newPort,
    flags: [...fifth.flags, "--dyn-listen", `${HOST}:${newPort}`],
  });
  const now = [first, second, third, slowOne, moved];
  await Promise.all(now.map((member) => member.start()));
  await areWhole(now);

  // The last of a rack goes only by name; another one can take its place.
  expect(await tell("leave", `${HOST}:${third.peerPort}`)).toMatch(/--lose-copy dc1\/r3/);
  const sixth = await joining("sixth");
  const by = ["--by", `${HOST}:${sixth.peers}`];
  await third.kill();
  await until(async () =>
    /takes the place of/.test(await tell("replace", `${HOST}:${third.peerPort}`, ...by)),
  );
  const heir = memberOf(sixth);
  await heir.start();
  await isAt("no change");

  // One leaves by its new address, and one because it is told to stop.
  await until(async () => /leaves rack r2/.test(await tell("leave", `${HOST}:${newPort}`)));
  await isAt("no change");
  expect(await slowOne.send(["CONFIG", "SET", "leave-on-stop", "yes"])).toEqual(["+OK\r\n"]);
  expect(await slowOne.stop()).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(
      /Leaving the cluster before shutdown.*has left the cluster: to have it join, start/s,
    ),
  });
  await isAt("no change");
  await areWhole([first, second, heir]);

  // A member that has left cannot rejoin, and logs what to do.
  await slowOne.start();
  await slowOne.logs(
    /"warn".*has left the cluster: to have it join, start it with an empty directory/,
  );
}, 240_000);
