// Tests that third-party cluster-aware clients find the leader of strict databases, and the next
// leader after a kill. Clients with a single address are never redirected.
import { createClient } from "redis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { strictText } from "../../../src/cli/status/strict.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { CountingClients } from "./foreign-clients.ts";
import { pinLeader } from "./pin-leader.ts";

const HOST = "127.0.0.1";
const ignore = () => {};

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startInProcess({
    places: places(3),
    processes: [1, 2],
    flags: ["--strict", "all", "--answer-as", "any"],
    keep: true,
  });
  await cluster.ready();
});
afterAll(() => cluster.stop());

const nodes = () => cluster.members.map(({ port }) => ({ host: HOST, port }));

/** The member that leads, as another one that runs tells it. */
async function findLeader(): Promise<ClusterMember> {
  let leader: ClusterMember | undefined;
  await until(async () => {
    const asked = cluster.members.find(({ runs }) => runs)!;
    const [role] = await asked.send(["ROLE"]);
    if (role?.includes("master") === true) leader = asked;
    else leader = cluster.members.find(({ port }) => role?.includes(`:${port}\r\n`));
    return leader !== undefined;
  });
  return leader!;
}

it("Cluster and Sentinel clients continue at the next leader when the leader is killed", async () => {
  const leader = await pinLeader(cluster, 1);
  const clients = new CountingClients();
  await clients.begin(nodes());
  await leader.kill();
  await clients.goOn();
  await clients.end();
  await leader.start();
  await cluster.ready();
});

/** Transfers leadership to a member. */
async function lead(member: ClusterMember): Promise<void> {
  const { rack } = places(3)[cluster.members.indexOf(member)]!;
  const [reply] = await member.send(["RINGLET", "GROUP", "LEAD", `dc1/${rack}/0`, "strict"]);
  expect(reply, cluster.members.map(({ log }) => log).join("\n")).toBe("+OK\r\n");
}

async function connectTo({ port }: ClusterMember): Promise<RawClient> {
  const client = await RawClient.connect({ host: HOST, port, noDelay: true });
  onTestFinished(() => client.close());
  return client;
}

async function findFollower(): Promise<ClusterMember> {
  const leader = await findLeader();
  return cluster.members.find((member) => member !== leader)!;
}

describe("a connection to a follower", () => {
  it("is served if the client is not cluster-aware", async () => {
    const client = await connectTo(await findFollower());
    const replies = await client.send([
      ["SET", "plain", 1],
      ["INCR", "plain"],
      ["GET", "plain"],
    ]);
    expect(replies).toEqual(["+OK\r\n", ":2\r\n", "$1\r\n2\r\n"]);
    // Some plain clients ask these.
    expect((await client.send([["CLUSTER", "NODES"]]))[0]).toMatch(
      / master - .* connected 0-16383/,
    );
    expect(await client.send([["INCR", "plain"]])).toEqual([":3\r\n"]);
  });

  it("is redirected to the leader after CLUSTER SLOTS, and follows a change of leader", async () => {
    const member = await findFollower();
    const client = await connectTo(member);
    const { port } = await findLeader();
    const [slots] = await client.send([["CLUSTER", "SLOTS"]]);
    expect(slots).toMatch(
      new RegExp(
        `^\\*1\\r\\n\\*5\\r\\n:0\\r\\n:16383\\r\\n\\*4\\r\\n\\$9\\r\\n${HOST}\\r\\n:${port}\\r\\n`,
      ),
    );
    const moved = `-MOVED 12182 ${HOST}:${port}\r\n`;
    expect(await client.send([["GET", "foo"], ["SET", "foo", 1], ["PING"]])).toEqual([
      moved,
      moved,
      "+PONG\r\n",
    ]);
    expect(await client.send([["MULTI"], ["INCR", "foo"], ["EXEC"]])).toEqual([
      "+OK\r\n",
      moved,
      "-EXECABORT Transaction discarded because of previous errors.\r\n",
    ]);
    await lead(member);
    await until(async () => (await client.send([["SET", "foo", 1]]))[0] === "+OK\r\n");
  });

  it("reads locally after READONLY, and is redirected to the leader for writes", async () => {
    const client = await connectTo(await findFollower());
    const leader = await findLeader();
    await leader.send(["SET", "read", "me"]);
    expect(await client.send([["READONLY"]])).toEqual(["+OK\r\n"]);
    await until(async () => (await client.send([["GET", "read"]]))[0] === "$2\r\nme\r\n");
    expect((await client.send([["SET", "read", "no"]]))[0]).toMatch(/^-MOVED \d+ /);
    expect(await client.send([["READWRITE"]])).toEqual(["+OK\r\n"]);
    expect((await client.send([["GET", "read"]]))[0]).toMatch(/^-MOVED \d+ /);
  });
});

it("plain node-redis clients get no MOVED at any member while the leader changes", async () => {
  const clients = await Promise.all(
    nodes().map(async (socket) => {
      const client = createClient({ socket });
      client.on("error", ignore);
      onTestFinished(() => client.destroy());
      await client.connect();
      return client;
    }),
  );
  await lead(await findFollower());
  for (let round = 0; round < 20; round++) {
    await Promise.all(clients.map((client) => client.incr("all")));
  }
  expect(await clients[0]!.get("all")).toBe("60");
});

describe("operators", () => {
  it("see the leader and the lag of the other members", async () => {
    let page = "";
    // Another member may take the lead at any time on a busy machine.
    await until(
      async () => {
        const leader = await findLeader();
        const { strict } = JSON.parse(await leader.page("/ring"));
        const [info] = await leader.send(["INFO", "replication"]);
        page = `${strictText(strict, Date.now())}${await leader.page("/metrics")}${info}`;
        return [
          / \(this\) +leader +\d+ +\d+ s\n/,
          /^ringlet_strict_leads\{group="0"\} 1$/m,
          /^ringlet_strict_member_lag_entries\{group="0",member="dc1\/r3\/0"\} /m,
          /role:master\r\nconnected_slaves:2\r\nslave0:ip=127.0.0.1,port=\d+,state=online,/,
        ].every((wanted) => wanted.test(page));
      },
      () => page,
    );
    const follower = await findFollower();
    await until(async () =>
      /master_link_status:up/.test((await follower.send(["INFO", "replication"]))[0]!),
    );
  });

  it("are warned of possible data loss before a group is recovered from one member", async () => {
    const [one, ...others] = cluster.members;
    const recover = ["RINGLET", "GROUP", "RECOVER", "strict"];
    await until(async () => /nothing to recover: .* leads/.test((await one!.send(recover))[0]!));
    await one!.send(["SET", "kept", 1]);
    await Promise.all(others.map((member) => member.kill()));
    await until(async () =>
      (await one!.send(recover))[0]!.startsWith("-MAYLOSE nothing was changed"),
    );
    // The clients of earlier tests may have got the same errors during an election.
    await one!.send(["CONFIG", "RESETSTAT"]);
    expect((await one!.send(["SET", "kept", 2]))[0]).toMatch(/^-(CLUSTERDOWN|UNKNOWN) /);
    expect((await one!.send(["INFO", "errorstats"]))[0]).toMatch(
      /errorstat_(CLUSTERDOWN|UNKNOWN):count=1\r/,
    );
    expect(await one!.send([...recover, "ACCEPT-DATA-LOSS"])).toEqual(["+OK\r\n"]);
    await until(async () => (await one!.send(["SET", "new", 1]))[0] === "+OK\r\n");
    expect((await one!.send(["EXISTS", "kept"]))[0]).toBe(":1\r\n");
  });
});
