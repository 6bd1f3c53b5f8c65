// Tests that a write at one member of a ring is reported as a key change at another member.
import { execFile } from "node:child_process";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { startInProcess } from "./in-process.ts";

let cluster: Cluster;
let one: ClusterMember;
let two: ClusterMember;
let three: ClusterMember;
beforeAll(async () => {
  cluster = await startInProcess({ places: places(3), processes: [2], keep: true });
  [one, two, three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.ready();
});
afterAll(() => cluster?.stop());

/** A connection that follows keys, and the position that it was answered. */
async function follow(member: ClusterMember, ...words: string[]) {
  const client = await RawClient.connect({ host: "127.0.0.1", port: member.port });
  onTestFinished(() => client.close());
  const [, position] = await client.send([
    ["HELLO", "3"],
    ["RINGLET", "CHANGES", ...words],
  ]);
  return { client, position: decodeReply(position!) as string };
}

/** The next pushes, without their topic. */
async function told(client: RawClient, count: number): Promise<unknown[][]> {
  const pushes = await client.receive(count);
  return pushes.map((push) => (decodeReply(push) as unknown[]).slice(1));
}

it("a change stream reports writes at other members, and resumes after a reconnect", async () => {
  const { client } = await follow(one, "VALUES", "PREFIX", "user:");
  await two.send(["SET", "user:1", "Ada"], ["SET", "other", "x"]);
  const [[kind, position, ...rest]] = (await told(client, 1)) as [unknown[]];
  expect([kind, ...rest]).toEqual(["set", "user:1", "Ada"]);
  client.close();
  await three.send(["DEL", "user:1"], ["HSET", "user:2", "name", "Grace"]);
  await cluster.equal();
  const again = await follow(one, "VALUES", "FROM", position as string, "PREFIX", "user:");
  expect(again.position).toBe(position);
  const missed = await told(again.client, 2);
  expect(missed.map(([what, , ...of]) => [what, ...of])).toEqual([
    ["deleted", "user:1"],
    ["set", "user:2", null],
  ]);
});

it("a change stream sends resync if the member has restarted", async () => {
  const { client, position } = await follow(three, "PREFIX", "");
  client.close();
  await three.kill();
  await three.start();
  await three.ready();
  const again = await follow(three, "FROM", position, "PREFIX", "");
  expect(await told(again.client, 1)).toEqual([["resync", again.position]]);
});

it("redis-cli shows the pushes of a change stream", async (context) => {
  const cli = requireProgram(context, "redis-cli");
  const output = await new Promise<string>((resolve, reject) => {
    const args = ["-3", "--show-pushes", "yes", "-p", String(two.port)];
    const child = execFile(cli, args, (error, stdout) => (error ? reject(error) : resolve(stdout)));
    child.stdin!.end('RINGLET CHANGES PREFIX "cli:"\nSET cli:1 v\nPING\nPING\n');
  });
  expect(output).toContain("ringlet:changes");
  expect(output).toContain("cli:1");
});

it("a change stream reports keys of other members, and sends resync if their source is killed", async () => {
  const shared = await startInProcess({ places: places(2, 2), processes: [1] });
  await shared.ready();
  const [first, neighbour, other] = shared.members as [ClusterMember, ClusterMember, ClusterMember];
  const { client } = await follow(first, "PREFIX", "k");
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
  const keysOf = (pushes: unknown[][]) => pushes.map(([kind, , key]) => `${kind} ${key}`).sort();
  const written = keys.map((key) => `set ${key}`).sort();
  await other.send(...keys.map((key) => ["SET", key, "v"]));
  expect(keysOf(await told(client, keys.length))).toEqual(written);
  await neighbour.kill();
  expect(await told(client, 1)).toEqual([["resync", expect.any(String)]]);
  await other.send(...keys.map((key) => ["SET", key, "w"]));
  expect(keysOf(await told(client, keys.length))).toEqual(written);
});
