// Tests operator procedures for lost members, which first report the data that would be lost. Also
// covers members whose data is not waited for, adding and removing a datacenter, and a new member
// that dies while copying.
import { expect, it } from "vitest";
import { ClusterMember, freePorts, places, startCluster } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
// Nothing here is about time: a busy machine may take long to answer.
const FLAGS = [
  ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
  ...["--request-timeout-ms", "30000", "--copy-page", "4kb"],
];
const KEYS = Array.from({ length: 2000 }, (_, i) => `key${i}`);
const textOf = (key: string) => `${key} `.repeat(12);

it("lost members are removed by name, a datacenter joins and leaves, and a change reports what blocks it", async () => {
  // Two members in each of two racks, and one in the third: the first two racks share their keys
  // alike.
  const cluster = await startCluster({ places: places(3, 2).slice(0, 5), flags: FLAGS });
  const [lost, first, alsoLost, second, third] = cluster.members as ClusterMember[] as [
    ...[ClusterMember, ClusterMember, ClusterMember, ClusterMember, ClusterMember],
  ];
  await cluster.ready();
  await first.send(...KEYS.map((key) => ["SET", key, textOf(key)]));

  const tellAt = async ({ port }: ClusterMember, ...words: string[]) => {
    const at = ["--node", `${HOST}:${port}`];
    const { stdout, stderr } = await runRinglet([...words, ...at]);
    return (stdout + stderr).replace(/\s+/g, " ");
  };
  const tell = (...words: string[]) => tellAt(first, ...words);
  const told = (wanted: RegExp, ...words: string[]) => {
    let text = "";
    return until(
      async () => wanted.test((text = await tell(...words))),
      () => `${words.join(" ")} says ${text}`,
    );
  };
  const isQuiet = () => told(/no change is under way/, "member", "status");
  const hasAll = async (member: ClusterMember) => {
    await member.ready();
    const read = await member.send(...KEYS.map((key) => ["GET", key]));
    expect(KEYS.filter((key, i) => !read[i]!.includes(textOf(key)))).toEqual([]);
  };
  const joining = async (...flags: string[]) => {
    const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
    return new ClusterMember(clients, peers, {
      flags: [
        ...["--listen", `${HOST}:${clients}`, "--dyn-listen", `${HOST}:${peers}`],
        ...["--stats-listen", `${HOST}:${stats}`, "--cluster-name", "tested", ...FLAGS],
        ...["--join", `${HOST}:${first.peerPort}`, ...flags],
      ],
    });
  };
  const addressOf = ({ peerPort }: ClusterMember) => `${HOST}:${peerPort}`;

  // They vote when they have heard from all that have started with them.
  const mayVote = async (member: ClusterMember) =>
    /way $/.test(await tellAt(member, "member", "status"));
  for (const member of cluster.members) await until(() => mayVote(member));

  // Two of the three replicas of half the keys are gone for good.
  await Promise.all([lost.kill(), alsoLost.kill()]);
  const both = [lost, alsoLost].map(addressOf).join();
  await told(/What moves/, "ring", "plan", "--remove", both);
  await told(/most replicas of [\d.]+ % of the keys are down: .*--lose-writes/, "ring", "commit");
  await told(/What moves/, "ring", "plan", "--remove", both, "--lose-writes", both);
  await told(/leaves rack r1 of dc1, .* leaves rack r2/, "ring", "commit");
  await isQuiet();
  await hasAll(second);

  // An address that a member has is given to nobody else.
  const [free] = (await freePorts(1)) as [number];
  const taken = ["--dyn-listen", `${HOST}:${free}`, "--dyn-advertise", addressOf(third)];
  const flags = ["--listen", `${HOST}:0`, "--cluster-name", "tested", ...taken];
  expect(await runRinglet(["serve", "--join", addressOf(first), ...flags])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/did not admit this node: .* of a member that is up: give/),
  });
  await first.logs(/is refused as a member: .* is the address of a member that is up/);

  // A datacenter comes with a copy of all, and goes by name.
  const far = await joining("--datacenter", "dc2", "--rack", "r1");
  await far.start();
  await isQuiet();
  await hasAll(far);
  await told(/datacenter dc2 would have no member.*--lose-copy dc2/, "leave", addressOf(far));
  await told(/leaves rack r1 of dc2/, "leave", addressOf(far), "--lose-copy", "dc2");
  await isQuiet();

  // A new member that dies while it copies holds the change up, which can be called off.
  const dying = await joining("--rack", "r1", "--move-bytes-per-second", "4kb");
  await dying.start();
  await told(/copying/, "member", "status");
  await dying.kill();
  await told(
    /copying\)\. It waits for [\d.:]+, which is down: start it again, or cancel the change with ringlet member cancel/,
    ...["member", "status"],
  );
  await told(/called off: .* joins rack r1/, "member", "cancel");
  await isQuiet();

  // One that has no room for its share does so by itself: writes would need it.
  const small = await joining("--rack", "r1", "--maxmemory", "40kb");
  await small.start();
  await small.logs(/not have enough memory for its share of the data, and is cancelling/);
  await isQuiet();
  await hasAll(first);

  // A member that leaves on shutdown does not wait forever. The others copy the rest from each
  // other.
  const hasty = await joining(
    "--rack",
    "r1",
    "--leave-on-stop",
    "yes",
    "--leave-timeout-ms",
    "100",
  );
  await hasty.start();
  await isQuiet();
  await hasty.ready();
  await first.send(["CONFIG", "SET", "move-bytes-per-second", "4kb"]);
  expect(await hasty.stop()).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/Timed out while leaving \(--leave-timeout-ms\)/),
  });
  await first.send(["CONFIG", "SET", "move-bytes-per-second", "100mb"]);
  await isQuiet();
  await hasAll(first);
  await cluster.equal([[first], [second], [third]]);
}, 240_000);
