// FAILOVER, SENTINEL FAILOVER and CLUSTER FAILOVER move the leadership of the strict databases.
import { afterAll, beforeAll, expect, it } from "vitest";
import { serveInProcess } from "../cluster/in-process.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";
import { masterAt, send } from "./sentinel-client.ts";

const USERS = `user default on nopass ~* &* +@all
user app on >pw ~* &* +@all -@admin +sentinel +cluster
user hook on >pw -@all +sentinel +failover`;

let nodes: Awaited<ReturnType<typeof startNodes>>;
let ports: number[];

beforeAll(async () => {
  nodes = await startNodes(3, { strict: "all", answerAs: "any", aclUsers: USERS });
  ports = nodes.map(({ address }) => address.port);
});
afterAll(async () => void (await Promise.all(nodes.map((node) => node.close()))));

/** Waits until all members agree on the leader, and returns its port before those of the others. */
async function roles(): Promise<[number, number, number]> {
  let named: number[] = [];
  await until(async () => {
    named = await Promise.all(ports.map((port) => masterAt(port)));
    const areReady = nodes.every((node) => node.members().every(({ life }) => life === "active"));
    return areReady && new Set(named).size === 1;
  });
  return [named[0], ...ports.filter((port) => port !== named[0])] as [number, number, number];
}

const OK = "+OK\r\n";

it.each([
  ["FAILOVER", 0],
  ["FAILOVER TIMEOUT 20000", 0],
  ["SENTINEL FAILOVER mymaster", 0],
  ["SENTINEL FAILOVER mymaster", 1],
])("%s at member %i replies once another member leads", async (command, index) => {
  const before = await roles();
  const [reply, master] = await send(before[index]!, command, "SENTINEL MASTER mymaster");
  expect(reply).toBe(OK);
  expect(master).not.toContain(`\r\n${before[0]}\r\n`);
  expect((await roles())[0]).not.toBe(before[0]);
});

it.each(["CLUSTER FAILOVER", "CLUSTER FAILOVER force"])("%s promotes a follower", async (line) => {
  const [, , follower] = await roles();
  expect(await send(follower, line)).toEqual([OK]);
  expect((await roles())[0]).toBe(follower);
});

it("FAILOVER TO promotes the member with that address", async () => {
  const [leader, follower] = await roles();
  expect(await send(leader, `FAILOVER TO 127.0.0.1 ${follower}`)).toEqual([OK]);
  expect((await roles())[0]).toBe(follower);
});

it("a refused failover changes nothing", async () => {
  const [leader, follower] = await roles();
  for (const [port, line, error] of [
    [follower, "FAILOVER", "ERR FAILOVER is not valid when server is a replica."],
    [leader, "CLUSTER FAILOVER", "ERR You should send CLUSTER FAILOVER to a replica"],
    [leader, `FAILOVER TO 127.0.0.1 ${leader}`, "ERR FAILOVER target HOST and PORT is not a"],
    [leader, `FAILOVER TO 127.0.0.1 ${follower} FORCE TIMEOUT 9`, "ERR FORCE is not supported"],
    [leader, "FAILOVER TIMEOUT 0", "ERR FAILOVER timeout must be greater than 0"],
    [leader, "FAILOVER ABORT", "ERR No failover in progress."],
    [leader, "FAILOVER NOW", "ERR syntax error"],
    [follower, "CLUSTER FAILOVER NOW", "ERR syntax error"],
  ] as const) {
    expect((await send(port, line))[0], line).toContain(`-${error}`);
  }
  const replies = await send(leader, "MULTI", "FAILOVER", "EXEC");
  expect(replies.at(-1)).toContain("not possible in a transaction");
  expect((await roles())[0]).toBe(leader);
});

it("+sentinel and +cluster permit a failover only together with +failover", async () => {
  const [leader, follower] = await roles();
  const lines = ["SENTINEL FAILOVER mymaster", "CLUSTER FAILOVER", "FAILOVER"];
  const [, ...replies] = await send(follower, "AUTH app pw", ...lines);
  for (const reply of replies) expect(reply).toMatch(/^-NOPERM .* 'failover' command/);
  expect((await roles())[0]).toBe(leader);
  expect(await send(follower, "AUTH hook pw", lines[0]!)).toEqual([OK, OK]);
});

it("a ring and a standalone node say what to do instead", async () => {
  const ring = await startNodes(2, { answerAs: "any" });
  try {
    const lines = ["FAILOVER", "SENTINEL FAILOVER mymaster", "CLUSTER FAILOVER"];
    for (const reply of await send(ring[0]!.address.port, ...lines)) {
      expect(reply).toMatch(/^-ERR a ring has no leader.*SIGTERM/);
    }
  } finally {
    await Promise.all(ring.map((node) => node.close()));
  }
  const { port } = await serveInProcess();
  expect((await send(port, "FAILOVER"))[0]).toMatch(/requires connected replicas.*--peers/);
});

it("disabling FAILOVER also disables the other two commands", async () => {
  const flags = ["--disable-commands", "failover", "--cluster-enabled", "yes"];
  const { port } = await serveInProcess({ flags });
  for (const reply of await send(port, "SENTINEL FAILOVER mymaster", "CLUSTER FAILOVER")) {
    expect(reply).toContain("FAILOVER is disabled");
  }
});
