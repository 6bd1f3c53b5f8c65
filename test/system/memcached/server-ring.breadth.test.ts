/**
 * Tests a ring in which each node has a real memcached backend. Every node serves all keys, and
 * writes reach the backends.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { Asker, REQ_FORWARD } from "../dnode-driver/driver-peer.ts";
import {
  type Cluster,
  type ClusterMember,
  type Place,
  places,
  startCluster,
} from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { RestartableServer, temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { withoutPadding } from "./generated-commands.ts";
import { LineClient } from "./servers.ts";

const KEYS = Array.from({ length: 30 }, (_, i) => `key:${i}`);
const QUORUM = ["--read-consistency", "DC_QUORUM", "--write-consistency", "DC_QUORUM"];

interface MemcachedRing {
  readonly cluster: Cluster;
  readonly members: readonly ClusterMember[];
  readonly servers: readonly RestartableServer[];
  readonly clients: readonly LineClient[];
}

async function startRing(
  context: TestContext,
  members: readonly Place[],
  flags: readonly string[] = QUORUM,
  serverFlags: readonly (readonly string[])[] = [],
): Promise<MemcachedRing> {
  const servers: RestartableServer[] = [];
  for (const i of members.keys()) {
    const address = { port: await freePort() };
    servers.push(await RestartableServer.memcached(context, address, ...(serverFlags[i] ?? [])));
  }
  const directory = temporaryFolder();
  const flagsOf = (index: number) => [
    ...["--conf-file", confFile(directory, index, servers[index]!)],
    ...flags,
  ];
  const cluster = await startCluster({ places: members, flagsOf });
  await cluster.ready();
  // A replica gets missed writes only through read repair, so all members must be up from the
  // start.
  for (const member of cluster.members) {
    await until(
      async () => {
        const { members: views } = JSON.parse(await member.page("/ring"));
        return views.every(({ state }: { readonly state: string }) => state === "up");
      },
      () => `not all members are up; the log of one:\n${member.log}`,
    );
  }
  const clients = cluster.members.map(({ port }) => new LineClient(port));
  return { cluster, members: cluster.members, servers, clients };
}

function confFile(directory: string, index: number, { entry }: RestartableServer): string {
  const path = join(directory, `node${index}.yml`);
  const lines = ["data_store: 1", "server_retry_timeout: 500", "servers:", `- ${entry}`];
  writeFileSync(path, `dyn_o_mite:\n  ${lines.join("\n  ")}\n`);
  return path;
}

/** Reads keys directly from a backend. */
async function heldBy(
  { port }: RestartableServer,
  keys: readonly string[] = KEYS,
): Promise<string> {
  const client = new LineClient(port);
  const held = await client.ask(`get ${keys.join(" ")}\r\n`);
  client.end();
  return held;
}

/** Waits until servers hold the same, and returns it. */
async function equal(servers: readonly RestartableServer[], keys = KEYS): Promise<string> {
  let held: string[] = [];
  await until(
    async () => {
      held = await Promise.all(servers.map((server) => heldBy(server, keys)));
      return held.every((one) => one === held[0]);
    },
    () => `the servers differ: ${JSON.stringify(held).slice(0, 2000)}`,
  );
  return held[0]!;
}

const ITEMS = `${KEYS.map((key, i) => `VALUE ${key} ${i} ${key.length}\r\n${key}\r\n`).join("")}END\r\n`;

it.for([
  ["DC_QUORUM", QUORUM],
  [
    "DC_SAFE_QUORUM",
    ["--read-consistency", "DC_SAFE_QUORUM", "--write-consistency", "DC_SAFE_QUORUM"],
  ],
  ["DC_ONE", []],
] as const)(
  "three racks, %s: every node answers for every key, with every command",
  async ([, flags], context) => {
    const { servers, clients } = await startRing(context, places(3), flags);
    const at = (i: number) => clients[i % clients.length]!;
    for (const [i, key] of KEYS.entries()) {
      // A client reads its own writes through the same node.
      expect(await at(i).ask(`set ${key} ${i} 0 ${key.length}\r\n${key}\r\nget ${key}\r\n`)).toBe(
        `STORED\r\nVALUE ${key} ${i} ${key.length}\r\n${key}\r\nEND\r\n`,
      );
    }
    expect(await equal(servers)).toBe(ITEMS);
    for (const client of clients) expect(await client.ask(`get ${KEYS.join(" ")}\r\n`)).toBe(ITEMS);
    expect(await at(0).ask("append key:3 0 0 2\r\n!?\r\nprepend key:3 0 0 1\r\n<\r\n")).toBe(
      "STORED\r\nSTORED\r\n",
    );
    expect(await at(0).ask("get key:3\r\n")).toBe("VALUE key:3 3 8\r\n<key:3!?\r\nEND\r\n");
    expect(await at(1).ask("add key:3 0 0 1\r\nx\r\nreplace none 0 0 1\r\nx\r\n")).toBe(
      "NOT_STORED\r\nNOT_STORED\r\n",
    );
    expect(await at(1).ask("set n 7 0 2\r\n10\r\n")).toBe("STORED\r\n");
    for (let i = 0; i < 12; i++) expect(await at(i).ask("incr n 2\r\n")).toBe(`${12 + i * 2}\r\n`);
    expect(await at(2).ask("decr n 25\r\nincr key:1 1\r\nincr none 1\r\n")).toBe(
      "9\r\nCLIENT_ERROR cannot increment or decrement non-numeric value\r\nNOT_FOUND\r\n",
    );
    // memcached keeps the length of 34 unless it is using the item just then. All must get what the
    // first server made of it.
    const shortened = await equal(servers, ["n"]);
    expect(withoutPadding(shortened)).toBe("VALUE n 7 1\r\n9\r\nEND\r\n");
    expect(await at(0).ask("touch n 100\r\ntouch none 1\r\n")).toBe("TOUCHED\r\nNOT_FOUND\r\n");
    expect(await at(1).ask("gat 200 n none\r\n")).toBe(shortened);
    expect(
      await at(1).ask("ms key:4 2 F9 T0\r\nhi\r\nmg key:4 v f s k\r\nmd key:5\r\nmg key:5 v\r\n"),
    ).toBe("HD\r\nVA 2 f9 s2 kkey:4\r\nhi\r\nHD\r\nEN\r\n");
    expect(await at(2).ask("ma m N0 J5 v\r\nma m v\r\n")).toBe("VA 1\r\n5\r\nVA 1\r\n6\r\n");
    // A key that cannot stand in a line.
    expect(await at(0).ask("ms YSBi 2 b\r\nok\r\n")).toMatch(/^HD(?: b)?\r\n$/);
    expect(await at(1).ask("mg YSBi b v\r\n")).toMatch(/^VA 2(?: b)?\r\nok\r\n$/);
    expect(await at(0).ask("delete key:6\r\ndelete key:6\r\n")).toBe("DELETED\r\nNOT_FOUND\r\n");
    const all = await equal(servers, [...KEYS, "n", "m"]);
    expect(all).not.toContain("VALUE key:6 ");
    expect(await equal(servers, ["n"])).toBe(shortened);
    for (const server of servers) {
      const client = new LineClient(server.port);
      expect(await client.ask("mg n t\r\n")).toMatch(/^HD t(?:1[5-9]\d|20\d)\r\n$/);
    }
    expect(await at(2).ask("flush_all\r\n")).toBe("OK\r\n");
    expect(await equal(servers)).toBe("END\r\n");
  },
);

it("lets only one concurrent cas succeed, whichever nodes the clients use", async (context) => {
  const { servers, clients } = await startRing(context, places(3));
  expect(await clients[0]!.ask("set k 1 0 1\r\n0\r\n")).toBe("STORED\r\n");
  // The servers' own numbers differ.
  for (const _ of "abc") await new LineClient(servers[1]!.port).ask("set other 0 0 1\r\nx\r\n");
  const change = async (client: LineClient, wins: number[]): Promise<void> => {
    for (let won = 0; won < 10;) {
      const got = /^VALUE k 1 \d+ (\d+)\r\n(\d+)\r\n/.exec(await client.ask("gets k\r\n"))!;
      const next = String(Number(got[2]) + 1);
      const said = await client.ask(`cas k 1 0 ${next.length} ${got[1]}\r\n${next}\r\n`);
      expect(said).toMatch(/^(?:STORED|EXISTS)\r\n$/);
      if (said !== "STORED\r\n") continue;
      won++;
      wins.push(Number(next));
    }
  };
  const wins: number[] = [];
  await Promise.all(clients.map((client) => change(client, wins)));
  expect(wins.sort((a, b) => a - b)).toEqual(Array.from({ length: 30 }, (_, i) => i + 1));
  expect(await equal(servers, ["k"])).toBe("VALUE k 1 2\r\n30\r\nEND\r\n");
  expect(await clients[0]!.ask("cas none 0 0 1 5\r\nx\r\ncas k 0 0 1 5\r\nx\r\n")).toBe(
    "NOT_FOUND\r\nEXISTS\r\n",
  );
  const version = /c(\d+)/.exec(await clients[2]!.ask("mg k c\r\n"))![1]!;
  expect(await clients[1]!.ask(`md k C1\r\nmd k C${version}\r\n`)).toBe("EX\r\nHD\r\n");
});

it("splits a get by owner, and merges the replies in request order", async (context) => {
  const { servers, clients } = await startRing(context, places(1, 2));
  for (const [i, key] of KEYS.entries()) {
    expect(await clients[0]!.ask(`set ${key} ${i} 0 ${key.length}\r\n${key}\r\n`)).toBe(
      "STORED\r\n",
    );
  }
  for (const client of clients) expect(await client.ask(`get ${KEYS.join(" ")}\r\n`)).toBe(ITEMS);
  const [one, other] = await Promise.all(servers.map((server) => heldBy(server)));
  const countOf = (held: string) => held.split("VALUE ").length - 1;
  expect(countOf(one!) + countOf(other!)).toBe(KEYS.length);
  expect(Math.min(countOf(one!), countOf(other!))).toBeGreaterThan(0);
});

it("replicates writes to the backends of another datacenter", async (context) => {
  const two = [...places(2, 1, "dc1"), ...places(2, 1, "dc2")];
  const { servers, clients } = await startRing(context, two);
  const long = "0123456789abcdef".repeat(60_000);
  expect(await clients[0]!.ask(`set k 5 0 ${long.length}\r\n${long}\r\n`)).toBe("STORED\r\n");
  expect((await equal(servers, ["k"])) === `VALUE k 5 ${long.length}\r\n${long}\r\nEND\r\n`).toBe(
    true,
  );
  expect(await clients[3]!.ask("delete k\r\n")).toBe("DELETED\r\n");
  expect(await equal(servers, ["k"])).toBe("END\r\n");
});

it("keeps serving at a quorum while a backend is down under load, and refills it when it restarts", async (context) => {
  const { members, servers, clients } = await startRing(context, places(3));
  const acknowledged = new Map<string, number>();
  let isOver = false;
  let written = 0;
  const write = async (client: LineClient, name: string) => {
    for (let i = 0; !isOver; i++) {
      const key = `${name}:${i % 10}`;
      const said = await client.ask(`set ${key} 0 0 ${String(i).length}\r\n${i}\r\n`);
      if (said === "STORED\r\n") {
        acknowledged.set(key, i);
        written++;
        continue;
      }
      // It may have been done or not: what is read later must be that or what was there.
      expect(said).toMatch(/^SERVER_ERROR .*(?:unknown|Quorum)/);
      acknowledged.delete(key);
    }
  };
  const grows = async (by: number) => {
    const least = written + by;
    await until(
      () => written > least,
      () => "the writers do not get on",
    );
  };
  const writers = clients.map((client, i) => write(client, `writer${i}`));
  await grows(200);
  await servers[0]!.kill();
  await grows(200);
  const reader = new LineClient(members[0]!.port);
  for (const key of [...acknowledged.keys()].slice(0, 5)) {
    expect(await reader.ask(`get ${key}\r\n`)).toMatch(/^VALUE /);
  }
  await servers[0]!.run();
  await grows(200);
  isOver = true;
  await Promise.all(writers);
  for (const [key, value] of acknowledged) {
    expect(await reader.ask(`get ${key}\r\n`)).toContain(`\r\n${value}\r\nEND`);
  }
  // Reads at a quorum have found what it lacked.
  const keys = [...acknowledged.keys()];
  await until(
    async () => {
      await reader.ask(`get ${keys.join(" ")}\r\n`);
      const held = await Promise.all(servers.map((server) => heldBy(server, keys)));
      return held.every((one) => one === held[0]);
    },
    () => "the servers differ",
  );
  const { members: views } = JSON.parse(await members[0]!.page("/ring"));
  expect(views[0].reason).toMatch(/^catch-up: off, since memcached stores no stamps/);
});

it("repairs a replica that differs from the majority", async (context) => {
  const { servers, clients } = await startRing(context, places(3));
  expect(await clients[0]!.ask("set k 3 0 1\r\na\r\nset l 3 0 1\r\nb\r\n")).toBe(
    "STORED\r\nSTORED\r\n",
  );
  await equal(servers, ["k", "l"]);
  for (const [i, server] of servers.entries()) {
    const past = new LineClient(server.port);
    await past.ask("set k 0 0 5\r\nother\r\n");
    await past.ask("delete l\r\n");
    await until(
      async () => {
        const got = await clients[(i + 1) % 3]!.ask("get k l\r\n");
        expect(got).toBe("VALUE k 3 1\r\na\r\nVALUE l 3 1\r\nb\r\nEND\r\n");
        return (await heldBy(server, ["k", "l"])) === got;
      },
      () => `server ${i} was not repaired`,
    );
  }
});

it("refuses a member with a different data_store", async (context) => {
  const server = await RestartableServer.memcached(context, { port: await freePort() });
  const path = confFile(temporaryFolder(), 0, server);
  const flagsOf = (index: number) => (index === 0 ? ["--conf-file", path] : []);
  const cluster = await startCluster({ places: places(2), flagsOf });
  await cluster.members[0]!.logs(/it keeps its data in another way \(data_store\)/);
});

it.for(["DC_ONE", "DC_QUORUM"])(
  "keeps serving at %s if one backend is out of memory and does not evict",
  async (level, context) => {
    const flags = ["--read-consistency", level, "--write-consistency", level];
    const { servers, clients } = await startRing(context, places(3), flags, [["-M", "-m", "2"]]);
    const value = "x".repeat(20_000);
    const keys = Array.from({ length: 300 }, (_, i) => `long:${i}`);
    for (const [i, key] of keys.entries()) {
      const said = await clients[i % 3]!.ask(`set ${key} 0 0 ${value.length}\r\n${value}\r\n`);
      expect([key, said]).toEqual([key, "STORED\r\n"]);
    }
    const held = await heldBy(servers[0]!, keys);
    expect(held.split("VALUE ").length - 1).toBeLessThan(keys.length);
    for (const client of clients) {
      for (const key of keys.slice(-30)) {
        expect(await client.ask(`get ${key}\r\n`)).toContain(`${value}\r\nEND`);
      }
    }
    for (const [i, client] of clients.entries()) {
      const key = keys.at(-1 - i)!;
      expect(await client.ask(`append ${key} 0 0 3\r\nend\r\n`)).toBe("STORED\r\n");
      expect(await client.ask(`get ${key}\r\n`)).toContain("xend\r\nEND");
      expect(await client.ask(`delete ${key}\r\n`)).toBe("DELETED\r\n");
      expect(await client.ask(`get ${key}\r\n`)).toBe("END\r\n");
    }
  },
);

it("runs a dnode request on one backend, or on all local backends if it comes from another datacenter", async (context) => {
  const { members, servers } = await startRing(context, places(2));
  const peer = await Asker.connect(members[0]!.peerPort);
  onTestFinished(() => peer.close());
  expect(await peer.ask("set own 1 0 1\r\na\r\n")).toBe("STORED\r\n");
  expect(await peer.ask("set own 1 0 1\r\nb\r\n", REQ_FORWARD)).toBe("STORED\r\n");
  expect(await peer.ask("set all 2 0 1\r\nc\r\n", REQ_FORWARD, 0)).toBe("STORED\r\n");
  expect(await peer.ask("incr all 1\r\n", REQ_FORWARD, 0)).toMatch(/^CLIENT_ERROR /);
  expect(await peer.ask("get own all\r\n")).toBe(
    "VALUE own 1 1\r\nb\r\nVALUE all 2 1\r\nc\r\nEND\r\n",
  );
  expect(await equal(servers, ["all"])).toBe("VALUE all 2 1\r\nc\r\nEND\r\n");
  expect(await heldBy(servers[1]!, ["own"])).toBe("END\r\n");
});
