// Many blocked clients and many watched keys at a follower of strict databases.
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { MAX_ATTEMPTS } from "../../../src/strict/clients/attempt-window.ts";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { leads } from "./leads.ts";

let cluster: Cluster;
let follower: ClusterMember;
let other: ClusterMember;

beforeAll(async () => {
  cluster = await startInProcess({ places: places(3), flags: ["--strict", "all"], keep: true });
  await cluster.ready();
  const roles = await Promise.all(cluster.members.map(leads));
  follower = cluster.members[roles.indexOf(false)]!;
  other = cluster.members.find((member) => member !== follower)!;
});
afterAll(() => cluster?.stop());

async function connect(): Promise<RawClient> {
  const client = await RawClient.connect({ host: "127.0.0.1", port: follower.port });
  onTestFinished(() => client.close());
  return client;
}

async function untilBlocked(count: number): Promise<void> {
  await until(async () => {
    const [info] = await follower.send(["INFO", "clients"]);
    return info!.includes(`blocked_clients:${count}\r\n`);
  });
}

it("gives each of many blocked clients one element, and none to those that have left", async () => {
  // The half that stays exceeds the attempts that a member has in the log at once.
  const count = breadth(2 * (MAX_ATTEMPTS + 50), 5000);
  const clients: RawClient[] = [];
  while (clients.length < count) clients.push(await connect());
  const replies = clients.map((client) => client.send([["BLPOP", "jobs", 0]]).catch(() => []));
  await untilBlocked(count);
  const staying = count / 2;
  for (const client of clients.slice(staying)) client.close();
  await untilBlocked(staying);

  const jobs = Array.from({ length: count }, (_, i) => `job${i}`);
  expect(await other.send(["RPUSH", "jobs", ...jobs])).toEqual([`:${count}\r\n`]);
  const received = await Promise.all(replies.slice(0, staying));
  expect(received.map(([reply]) => reply!.split("\r\n").at(-2)).sort()).toEqual(
    jobs.slice(0, staying).sort(),
  );
  expect(await other.send(["LLEN", "jobs"])).toEqual([`:${staying}\r\n`]);
});

it("watches many missing keys, and notices one that was created and deleted", async () => {
  // From 1,024 watches on, each new watch also looks for expired ones.
  const keys = Array.from({ length: breadth(2000, 50_000) }, (_, i) => `watched:${i}`);
  const transaction = [["MULTI"], ["INCR", "done"], ["EXEC"]];
  const client = await connect();
  expect(await client.send([["WATCH", ...keys]])).toEqual(["+OK\r\n"]);
  await other.send(["SET", "watched:1234", 1], ["DEL", "watched:1234"]);
  expect((await client.send(transaction))[2]).toBe("*-1\r\n");
  expect((await client.send([["WATCH", ...keys], ...transaction]))[3]).toBe("*1\r\n:1\r\n");
});
