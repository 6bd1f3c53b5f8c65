/** Tests that a script loaded on one member is available on all members of a strict cluster. */
import { createHash } from "node:crypto";
import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "./targets.ts";

const CODE = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
const UNKNOWN = "0".repeat(40);

async function start(members: number, strict: string) {
  const nodes = await startNodes(members, { strict });
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
  });
  return { nodes, clients: await Promise.all(nodes.map(connect)) };
}

/** The tests that stop no member share a cluster, and each starts without keys and scripts. */
let shared: Node[];
beforeAll(async () => {
  shared = await startNodes(3, { strict: "all" });
});
afterAll(() => Promise.all(shared.map((node) => node.close())));

async function useShared() {
  const clients = await Promise.all(shared.map(connect));
  expect([await clients[0]!("FLUSHALL"), await clients[0]!("SCRIPT", "FLUSH")]).toEqual([
    "+OK",
    "+OK",
  ]);
  return { nodes: shared, clients };
}

async function connect({ address }: Node) {
  const client = await RawClient.connect({ ...address, noDelay: true });
  onTestFinished(() => client.close());
  return async (...command: string[]) =>
    (await client.send([command]))[0]!.replaceAll("\r\n", " ").trim();
}

const digestIn = (reply: string): string => /^\$40 ([0-9a-f]{40})$/.exec(reply)![1]!;

it("a script that one member has loaded runs on every member, even after that member is down", async () => {
  const { nodes, clients } = await start(3, "all");
  const [one, other, third] = clients;
  expect(await other!("EVALSHA", UNKNOWN, "1", "n", "1")).toMatch(/^-NOSCRIPT /);
  const digest = digestIn(await one!("SCRIPT", "LOAD", CODE));
  // At once: nobody waits until the others have heard of it.
  expect(await other!("EVALSHA", digest, "1", "n", "1")).toBe(":1");
  expect(await third!("EVALSHA", digest.toUpperCase(), "1", "n", "1")).toBe(":2");
  expect(await third!("SCRIPT", "EXISTS", digest, UNKNOWN)).toBe("*2 :1 :0");
  expect(await third!("SCRIPT", "SHOW", digest)).toBe(`$${CODE.length} ${CODE}`);
  await nodes[0]!.close();
  expect(await other!("EVALSHA", digest, "1", "n", "1")).toBe(":3");
  expect(await other!("SCRIPT", "FLUSH")).toBe("+OK");
  expect(await third!("EVALSHA", digest, "1", "n", "1")).toMatch(/^-NOSCRIPT /);
  expect(await third!("SCRIPT", "EXISTS", digest)).toBe("*1 :0");
});

it("SCRIPT replies as on a standalone node, also in transactions", async () => {
  for (const members of [1, 3]) {
    const { clients } = await (members === 1 ? start(1, "all") : useShared());
    const ask = clients.at(-1)!;
    expect(await ask("SCRIPT", "LOAD", "bad(")).toMatch(/^-ERR Error compiling script/);
    expect(await ask("SCRIPT", "FLUSH", "now")).toBe(
      "-ERR SCRIPT FLUSH only support SYNC|ASYNC option",
    );
    expect(await ask("SCRIPT", "KILL")).toMatch(/^-NOTBUSY /);
    expect(await ask("SCRIPT", "SHOW", UNKNOWN)).toMatch(/^-NOSCRIPT /);
    expect(await ask("FUNCTION", "LOAD", "#!lua name=f\n")).toBe("-ERR No functions registered");
    expect(await ask("FUNCTION", "KILL")).toMatch(/^-NOTBUSY /);
    await ask("MULTI");
    await ask("SCRIPT", "LOAD", CODE);
    await ask("SET", "n", "1");
    const digest = /\$40 ([0-9a-f]{40}) \+OK$/.exec(await ask("EXEC"))![1]!;
    await ask("MULTI");
    await ask("EVALSHA", digest, "1", "n", "2");
    await ask("SCRIPT", "EXISTS", digest);
    expect(await ask("EXEC")).toBe("*2 :3 *1 :1");
    // Clients send a script in full once, and name it from then on.
    const later = `${CODE} -- ${members}`;
    const named = createHash("sha1").update(later).digest("hex");
    await ask("MULTI");
    await ask("EVAL", later, "1", "n", "1");
    await ask("EVALSHA", named, "1", "n", "1");
    expect(await ask("EXEC")).toBe("*2 :4 :5");
  }
});

it("functions that one member has loaded are available on all members", async () => {
  const { nodes, clients } = await start(3, "all");
  const [one, other, third] = clients;
  const library = `#!lua name=lib
    redis.register_function('add', function(keys, args) return redis.call('INCRBY', keys[1], args[1]) end)`;
  expect(await one!("FUNCTION", "LOAD", library)).toBe("$3 lib");
  expect(await other!("FCALL", "add", "1", "n", "2")).toBe(":2");
  expect(await third!("FCALL", "add", "1", "n", "3")).toBe(":5");
  expect(await third!("FUNCTION", "LIST")).toContain("$3 add");
  expect(await third!("FCALL_RO", "add", "1", "n", "3")).toMatch(/^-ERR Can not execute/);
  await nodes[0]!.close();
  await other!("MULTI");
  await other!("FCALL", "add", "1", "n", "1");
  await other!("FUNCTION", "DELETE", "lib");
  expect(await other!("EXEC")).toBe("*2 :6 +OK");
  expect(await third!("FCALL", "add", "1", "n", "1")).toBe("-ERR Function not found");
});

it("scripts can be loaded in any database if only some databases are strict", async () => {
  const { clients } = await start(3, "1");
  const [one, other] = clients;
  const digest = digestIn(await one!("SCRIPT", "LOAD", CODE));
  await other!("SELECT", "1");
  expect(await other!("EVALSHA", digest, "1", "n", "5")).toBe(":5");
  await one!("MULTI");
  await one!("SCRIPT", "LOAD", CODE);
  expect(await one!("EXEC")).toMatch(
    /-ERR SCRIPT LOAD is allowed in a transaction only if a strict database/,
  );
  expect(await one!("PING")).toBe("+PONG");
});

it("a message that a script publishes reaches the clients of all members once", async () => {
  const { nodes, clients } = await useShared();
  const heard: string[] = [];
  for (const [at, { address }] of nodes.entries()) {
    const client = new Redis(address.port, address.host);
    onTestFinished(() => client.disconnect());
    client.on("message", (channel, text) => heard.push(`${at} ${channel} ${text}`));
    await client.subscribe("news");
  }
  const code = "redis.call('SET', KEYS[1], 'x') return redis.call('PUBLISH', 'news', ARGV[1])";
  for (const text of ["one", "two"]) {
    expect(await clients[1]!("EVAL", code, "1", "k", text)).toBe(":0");
  }
  await until(() => heard.length === 6);
  for (const at of nodes.keys()) {
    const own = heard.filter((line) => line.startsWith(`${at} `));
    expect(own).toEqual([`${at} news one`, `${at} news two`]);
  }
  expect(
    await clients[0]!("EVAL_RO", "return redis.call('PUBLISH', 'news', 'three')", "0"),
  ).toMatch(/^-ERR Write commands/);
});

it.each([
  ["a short script", ""],
  // The leader's clients receive this message before the others can apply the entry.
  ["a script that is suspended afterwards", "for _ = 1, 1e7 do end"],
])("delivers the message of %s before the replies to it, at every member", async (_, rest) => {
  const { nodes, clients } = await useShared();
  const connected = nodes.map(({ address }) => new Redis(address.port, address.host));
  onTestFinished(() => {
    for (const client of connected) client.disconnect();
  });
  const heard: string[][] = nodes.map(() => []);
  for (const [at, client] of connected.entries()) {
    client.on("message", (_, text) => {
      heard[at]!.push(text);
      // The leader's clients hear a script first, so one of those who answer is early.
      if (text.startsWith("ask"))
        void clients[at]!("PUBLISH", "talk", text.replace("ask", `${at}`));
    });
    await client.subscribe("talk");
  }
  // A raw client takes one command at a time, and a message may come before the script's reply.
  const ask = await connect(nodes[0]!);
  const rounds = rest === "" ? 10 : 3;
  for (let round = 0; round < rounds; round++) {
    await ask("EVAL", `redis.call('PUBLISH', 'talk', ARGV[1]) ${rest}`, "0", `ask ${round}`);
    await until(
      () => heard.every((texts) => texts.length === 4 * (round + 1)),
      () => `the members have heard ${JSON.stringify(heard)}`,
    );
  }
  for (const texts of heard) {
    const firsts = Array.from({ length: rounds }, (_, round) => texts[4 * round]);
    expect(firsts).toEqual(firsts.map((_, round) => `ask ${round}`));
  }
});

it("ioredis loads a script at one member, and runs it at another", async () => {
  const { nodes } = await useShared();
  const [one, other] = nodes.slice(0, 2).map(({ address }) => new Redis(address));
  const digest = (await one!.script("LOAD", CODE)) as string;
  const runs = Array.from({ length: 5 }, () => other!.evalsha(digest, 1, "n", 1));
  expect(await Promise.all(runs)).toEqual([1, 2, 3, 4, 5]);
  one!.disconnect();
  other!.disconnect();
});
