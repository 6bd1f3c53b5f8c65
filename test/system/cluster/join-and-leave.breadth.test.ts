// Tests members that join and leave a cluster under load. No client may get an error, and no
// acknowledged write may be lost.
import { afterEach, expect, it } from "vitest";
import { RawClient } from "../differential/raw-client.ts";
import {
  type Cluster,
  ClusterMember,
  freePorts,
  places,
  startCluster,
} from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

let isOver = false;
afterEach(() => {
  isOver = true;
});

/**
 * Writes and reads its own keys at one member, one command after the other, until the test is over.
 */
async function useMember(member: ClusterMember, name: string) {
  const client = await RawClient.connect({ host: HOST, port: member.port, noDelay: true });
  const written = new Map<string, string>();
  const wrong: string[] = [];
  let done = 0;
  const work = (async () => {
    for (let i = 0; !isOver; i++) {
      const key = `${name}${i % 200}`;
      const value = `${i}`;
      const before = written.get(key);
      const [read] = await client.send([["GET", key]]);
      const [answer] = await client.send([["SET", key, value]]);
      const expected = before === undefined ? "$-1\r\n" : `$${before.length}\r\n${before}\r\n`;
      if (read !== expected) wrong.push(`GET ${key}: ${read} instead of ${expected}`);
      if (answer !== "+OK\r\n") wrong.push(`SET ${key}: ${answer}`);
      written.set(key, value);
      done++;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    client.close();
  })();
  return {
    written,
    wrong,
    /** Resolves when all that was sent before has its answers. */
    answered: async () => {
      const before = done;
      await until(
        () => done > before,
        () => `a command of ${name} gets no answer`,
      );
    },
    end: async () => {
      isOver = true;
      await work;
    },
  };
}

/** Starts a member that asks `cluster` to take it in. */
async function join(cluster: Cluster, rack: string): Promise<ClusterMember> {
  const [clients, peers, stats] = (await freePorts(3)) as [number, number, number];
  const flags = [
    ...["--listen", `${HOST}:${clients}`, "--stats-listen", `${HOST}:${stats}`],
    ...["--cluster-name", "tested", "--rack", rack, "--dyn-listen", `${HOST}:${peers}`],
    ...["--join", `${HOST}:${cluster.members[0]!.peerPort}`],
  ];
  const member = new ClusterMember(clients, peers, { flags });
  await member.start();
  return member;
}

const changeAt = async (member: ClusterMember) =>
  (await member.send(["RINGLET", "MEMBER", "STATUS"]))[0]!;

/** Resolves when none of them knows of a change any more. */
async function areQuiet(members: readonly ClusterMember[]) {
  const isQuiet = async (member: ClusterMember) => (await changeAt(member)).includes("no change");
  for (const member of members) {
    await until(
      () => isQuiet(member),
      () => `a change of the members does not end:\n${member.log}`,
    );
  }
}

it("grows from three members to six and shrinks to three under load", async () => {
  isOver = false;
  const cluster = await startCluster({ places: places(3), flags: QUORUM });
  await cluster.ready();
  const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  const loads: Awaited<ReturnType<typeof useMember>>[] = [];
  for (const i of [1, 2, 3, 4]) {
    loads.push(await useMember(first, `a${i}:`), await useMember(second, `b${i}:`));
  }
  const joined: ClusterMember[] = [];
  for (const rack of ["r1", "r2", "r3"]) {
    joined.push(await join(cluster, rack));
    if (rack === "r2") {
      // One of the others dies while data moves, and comes back with nothing.
      await until(async () => !(await changeAt(first)).includes("waiting"));
      await third.kill();
      await third.start();
    }
    await areQuiet(cluster.members);
  }
  await cluster.ready();
  await cluster.equal(cluster.members.map((member, i) => [member, joined[i]!]));
  for (const member of joined) {
    // The last one dies, and does not come back.
    const isDead = member === joined.at(-1);
    if (isDead) {
      // Requests sent to the previous member were lost with it, so each of those writes needs all
      // other replicas.
      for (const load of loads) await load.answered();
      await member.kill();
    }
    const action = isDead ? "REMOVE" : "LEAVE";
    const wish = ["RINGLET", "MEMBER", action, `${HOST}:${member.peerPort}`];
    expect(await second.send(wish)).toEqual([expect.stringMatching(/^\$.+ leaves rack/s)]);
    await areQuiet(cluster.members);
  }
  for (const load of loads) await load.end();
  expect(loads.flatMap(({ wrong }) => wrong)).toEqual([]);
  await cluster.equal();
  const written = loads.flatMap((load) => [...load.written]);
  expect(await third.send(...written.map(([key]) => ["GET", key]))).toEqual(
    written.map(([, value]) => `$${value.length}\r\n${value}\r\n`),
  );
}, 180_000);
