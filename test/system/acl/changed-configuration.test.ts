// A restart applies the passwords, users and cluster-wide settings that the operator has changed.

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { connect, startAll, startOne, threeMembers } from "./nodes.ts";

const run = (node: Node, line: string) => node.execute(line.split(" "), { as: "text" });
const policyOf = async (node: Node) =>
  /maxmemory_policy:(\S+)/.exec(String(await run(node, "INFO memory")))![1];
const warningOf = async (node: Node) =>
  /configuration_warning:(.*)/.exec(String(await run(node, "INFO server")))?.[1];

/** Resolves to the passwords that log in. "user:password" names a user. */
async function valid(node: Node, ...passwords: string[]): Promise<string[]> {
  const { send, redis } = connect(node);
  const replies = await Promise.all(passwords.map((password) => send("AUTH", password)));
  redis.disconnect();
  return passwords.filter((_, at) => replies[at] === "OK");
}

async function statusOf({ address }: Node, password: string): Promise<string> {
  const url = `redis://:${password}@127.0.0.1:${address!.port}`;
  return (await runInProcess(["status", "--node", url])).stdout.replace(/\s+/g, " ");
}

/** Returns a function that restarts one node on the same storage. */
function restarter(storage: CreateNodeOptions) {
  let node: Node | undefined;
  return async (options: CreateNodeOptions = {}) => {
    await node?.close();
    node = await startOne({ ...storage, ...options });
    await node.ready();
    return node;
  };
}

const STORAGES = {
  "a standalone node": (root: string) => ({ data: join(root, "data") }),
  "a home": (root: string) => ({ bucket: pathToFileURL(join(root, "home")).href }),
};

describe.each(Object.entries(STORAGES))("%s", (_, storageIn) => {
  it("applies a changed password, and neither an unchanged nor an absent one", async () => {
    const restart = restarter(storageIn(testDirectory()));
    let node = await restart({ requirepass: "first" });
    node = await restart();
    expect(await connect(node).send("GET key")).toMatch(/^NOAUTH/);
    expect(await connect(node, undefined, "first").send("CONFIG SET requirepass set")).toBe("OK");
    node = await restart({ requirepass: "first" });
    expect(await valid(node, "first", "set")).toEqual(["set"]);

    await run(node, "ACL SETUSER default -flushall");
    node = await restart({ requirepass: "second" });
    expect(await valid(node, "first", "set", "second")).toEqual(["second"]);
    expect(await connect(node, undefined, "second").send("FLUSHALL")).toMatch(/^NOPERM/);
    await run(node, "ACL SETUSER default resetpass >third");
    await restart({ requirepass: "" });
    node = await restart({ requirepass: "second" });
    expect(await valid(node, "second", "third")).toEqual(["third"]);
    expect(await warningOf(node)).toBeUndefined();
  });

  it("applies only the users that were edited in the ACL file", async () => {
    const root = testDirectory();
    const aclFile = join(root, "users.acl");
    const restart = restarter({ ...storageIn(root), aclfile: aclFile });
    const all = ["ann:a", "bob:b", "cy:c", "cy:new", "dan:d", "eve:e"];
    writeFileSync(aclFile, "user default off\nuser ann on >a\nuser bob on >b\nuser cy on >c");
    let node = await restart();
    await run(node, "ACL DELUSER ann");
    await run(node, "ACL SETUSER eve on >e");
    await run(node, "CONFIG SET acl-pubsub-default allchannels");
    writeFileSync(aclFile, "# edited\r\nuser dan on >d\r\nuser cy on >new\r\nUSER  ann >a ON\r\n");
    node = await restart();
    expect(await valid(node, ...all)).toEqual(["cy:new", "dan:d", "eve:e"]);
    expect(await connect(node).send("GET key")).toMatch(/^NOAUTH/);
    expect(await warningOf(node)).toMatch(/differ from its ACL file or user lines in default /);

    await run(node, "ACL SAVE");
    await run(node, "ACL DELUSER eve");
    node = await restart();
    expect(await valid(node, ...all)).toEqual(["cy:new", "dan:d"]);
    expect(await warningOf(node)).toBeUndefined();

    // Without its users, nobody could log in.
    writeFileSync(aclFile, "");
    node = await restart();
    expect(await valid(node, ...all)).toEqual(["cy:new", "dan:d"]);
    expect(await connect(node).send("GET key")).toMatch(/^NOAUTH/);
    expect(await warningOf(node)).toMatch(/cy, dan|dan, cy/);
  });
});

it("removes a password with CONFIG SET, and stores none in clear text", async () => {
  const data = join(testDirectory(), "data");
  const restart = restarter({ data });
  let node = await restart({ requirepass: "a-rare-password" });
  await expect(restart({ memcachedListen: "127.0.0.1:0" })).rejects.toThrow(/keeps the password/);
  node = await restart();
  expect(await connect(node, undefined, "a-rare-password").send("CONFIG SET requirepass", "")).toBe(
    "OK",
  );
  node = await restart();
  expect(await connect(node).send("GET key")).toBe(null);
  await node.close();
  for (const file of readdirSync(data, { withFileTypes: true }).filter((one) => one.isFile())) {
    expect(readFileSync(join(data, file.name), "latin1")).not.toContain("a-rare-password");
  }
});

it("does not take CONFIG REWRITE for a change of the password", async () => {
  const root = testDirectory();
  const confFile = join(root, "redis.conf");
  writeFileSync(confFile, "requirepass first\n");
  const restart = restarter({ data: join(root, "data"), confFile });
  const { send } = connect(await restart(), undefined, "first");
  expect(await send("CONFIG SET requirepass second")).toBe("OK");
  expect(await send("CONFIG REWRITE")).toBe("OK");
  expect(await send("ACL SETUSER default resetpass >third")).toBe("OK");
  const node = await restart();
  expect(await valid(node, "first", "second", "third")).toEqual(["third"]);
});

it("applies a changed setting to a home, and keeps CONFIG SET otherwise", async () => {
  const restart = restarter(STORAGES["a home"](testDirectory()));
  await run(await restart(), "CONFIG SET maxmemory-policy allkeys-lru");
  let node = await restart({ maxmemoryPolicy: "noeviction" });
  expect(await policyOf(node)).toBe("noeviction");
  await run(node, "CONFIG SET maxmemory-policy volatile-ttl");
  node = await restart({ maxmemoryPolicy: "noeviction" });
  expect(await policyOf(node)).toBe("volatile-ttl");
});

it("carries the record of a standalone node into a cluster of one", async () => {
  const restart = restarter({ data: join(testDirectory(), "data") });
  await run(await restart({ requirepass: "old" }), "ACL SETUSER default -flushall");
  const dynListen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await restart({ requirepass: "new", dynListen, peers: [dynListen] });
  expect(await valid(node, "old", "new")).toEqual(["new"]);
});

describe("a cluster", () => {
  async function startCluster(common: CreateNodeOptions) {
    const root = testDirectory();
    const member = await threeMembers({ requestTimeoutMs: 30_000 });
    const start = (at: number, options: CreateNodeOptions) =>
      member(at, { ...common, data: join(root, `m${at}`), ...options });
    const nodes = await startAll((at) => start(at, {}));
    const restart = async (at: number, options: CreateNodeOptions = {}, areAllUp = true) => {
      await nodes[at]!.close();
      nodes[at] = await start(at, options);
      await nodes[at].ready();
      if (areAllUp) await linked(nodes);
      return nodes[at];
    };
    const onAll = async <T>(read: (node: Node) => Promise<T>, value: T) => {
      await expect.poll(() => Promise.all(nodes.map(read))).toEqual([value, value, value]);
    };
    const wipe = async (at: number) => {
      await nodes[at]!.close();
      rmSync(join(root, `m${at}`), { recursive: true });
    };
    return { nodes, restart, onAll, wipe };
  }

  it("applies each change once in a rolling restart, also to a member that was down", async () => {
    const root = testDirectory();
    const aclFile = join(root, "users.acl");
    writeFileSync(aclFile, "user ann on >a\nuser bob on >b");
    const { nodes, restart, onAll } = await startCluster({
      strict: "all",
      aclfile: aclFile,
      requirepass: "old",
    });
    const logins = (node: Node) => valid(node, "old", "new", "later", "ann:a", "bob:b", "cy:c");
    await run(nodes[0]!, "ACL SETUSER default -flushall");
    await run(nodes[0]!, "CONFIG SET maxmemory-policy allkeys-lru maxclients 500");
    await nodes[2]!.close();

    writeFileSync(aclFile, "user ann on >a\nuser cy on >c");
    const changed = { requirepass: "new", maxmemoryPolicy: "noeviction", maxclients: 400 } as const;
    const first = await restart(0, changed, false);
    expect(await logins(first)).toEqual(["new", "ann:a", "cy:c"]);
    await expect.poll(() => logins(nodes[1]!)).toEqual(["new", "ann:a", "cy:c"]);
    await expect.poll(() => policyOf(nodes[1]!)).toBe("noeviction");
    expect(await run(nodes[1]!, "INFO clients")).toContain("maxclients:400");

    await run(first, "ACL SETUSER default resetpass >later");
    await run(first, "ACL DELUSER cy");
    await run(first, "CONFIG SET maxmemory-policy volatile-ttl");
    await restart(2, changed);
    await restart(1, changed);
    await onAll(logins, ["later", "ann:a"]);
    await onAll(policyOf, "volatile-ttl");
    await onAll(warningOf, undefined);

    // A return to the earlier values is a new change.
    await restart(1, { maxmemoryPolicy: "allkeys-lru" });
    await onAll(logins, ["old", "ann:a"]);
    await onAll(policyOf, "allkeys-lru");
    await expect.poll(() => run(nodes[1]!, "INFO clients")).not.toContain("maxclients:400");
  });

  it("rotates the password member by member, and lets the cluster win on a new disk", async () => {
    const { nodes, restart, onAll, wipe } = await startCluster({ requirepass: "old", cache: true });
    const logins = (node: Node) => valid(node, "old", "new", "later");
    await restart(0, { requirepass: "new" });
    expect(await Promise.all(nodes.map(logins))).toEqual([["new"], ["old"], ["old"]]);
    await run(nodes[1]!, "ACL SETUSER default resetpass >later");
    await run(nodes[1]!, "CONFIG SET maxmemory-policy volatile-lru");
    await restart(1, { requirepass: "new" });
    await onAll(logins, ["later"]);

    await wipe(2);
    const outdated = { aclUsers: "user bob on >b", maxmemoryPolicy: "noeviction" } as const;
    await restart(2, outdated);
    await onAll((node) => valid(node, "old", "later", "bob:b"), ["later"]);
    await onAll(policyOf, "volatile-lru");
    await expect
      .poll(() => statusOf(nodes[0]!, "later"))
      .toMatch(
        /Warning: \S+ does not use --requirepass.* user lines in bob .* maxmemory-policy volatile-lru instead of its configured noeviction/,
      );
    await run(nodes[0]!, "ACL SETUSER default >old");
    await run(nodes[0]!, "ACL SETUSER bob on >b");
    await run(nodes[0]!, "CONFIG SET maxmemory-policy noeviction");
    await onAll(warningOf, undefined);
  });
});
