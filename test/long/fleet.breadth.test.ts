// Starts as many member processes as a two-core machine can handle, all at once. They must find
// each other, however long that takes, and admit one more member. Runs alone, because it needs both
// cores.
import { expect, it } from "vitest";
import {
  ClusterMember,
  freePorts,
  places,
  startCluster,
} from "../system/helpers/cluster-harness.ts";

const HOST = "127.0.0.1";
const RACKS = 3;
/** RINGLET_FLEET: how many members there are, where a machine bears more. */
const MEMBERS_PER_RACK = Math.ceil(Number(process.env.RINGLET_FLEET ?? 12) / RACKS);
/** How long a machine may take for all of them, in ms. */
const TIMEOUT_MS = 200_000;

/** Resolves when `holds` does; the test ends it otherwise. */
async function untilAll(members: readonly ClusterMember[], holds: (one: ClusterMember) => unknown) {
  for (const member of members) {
    while (!(await holds(member))) await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

it(
  "a large cluster whose members start simultaneously becomes ready, and admits another member",
  async () => {
    const quorum = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
    // A busy machine may take long to answer.
    const flags = [...quorum, "--request-timeout-ms", "30000", "--log-level", "error"];
    const cluster = await startCluster({ places: places(RACKS, MEMBERS_PER_RACK), flags });
    const [first] = cluster.members as [ClusterMember];
    await untilAll(cluster.members, async (member) => (await member.status("/readyz")) === 200);
    // Not only a quorum: each has a link with each.
    const linksOf = async (member: ClusterMember) => {
      const { members } = JSON.parse(await member.page("/ring"));
      return members.filter(({ state }: { readonly state: string }) => state !== "down").length;
    };
    const count = RACKS * MEMBERS_PER_RACK;
    await untilAll(cluster.members, async (member) => (await linksOf(member)) === count);

    const keys = Array.from({ length: 1000 }, (_, i) => `key${i}`);
    const written = await first.send(...keys.map((key) => ["SET", key, key]));
    expect(written.filter((reply) => reply !== "+OK\r\n")).toEqual([]);

    const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
    const joined = new ClusterMember(clients, peers, {
      flags: [
        ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`, ...flags],
        ...["--cluster-name", "tested", "--dyn-listen", `${HOST}:${peers}`],
        ...["--join", `${HOST}:${first.peerPort}`],
      ],
    });
    await joined.start();
    const all = [...cluster.members, joined];
    await untilAll(all, async (member) =>
      (await member.send(["RINGLET", "MEMBER", "STATUS"]))[0]!.includes("no change"),
    );
    await untilAll(all, async (member) => (await linksOf(member)) === count + 1);
    const read = await joined.send(...keys.map((key) => ["GET", key]));
    expect(read).toEqual(keys.map((key) => `$${key.length}\r\n${key}\r\n`));
  },
  TIMEOUT_MS,
);
