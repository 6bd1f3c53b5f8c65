// Runs nodes in Durable Objects under workerd, from the installed package.

import { once } from "node:events";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFailed,
  onTestFinished,
} from "vitest";
import { WebSocket } from "ws";
import { LATEST_RING_FORMAT } from "../../src/base/ring-format.ts";
import type { NodeClient } from "../../src/client/node-client.ts";
import { loadCodec } from "../../src/runtime/node/codec.ts";
import { clientMaker } from "../../src/runtime/web/client.ts";
import type { Persistence } from "../../src/store/persistence.ts";
import { expectRedisFields } from "../redis-info.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { issuerOf } from "../unit/server/tickets/issuer.ts";
import { persistenceContract } from "../unit/store/persistence-contract.ts";
import { type InstalledPackage, installPackage } from "./package/installed.ts";
import { startTwoMembers } from "./package/two-members.ts";
import { workerStarter } from "./package/workerd.ts";

let installed: InstalledPackage;
beforeAll(() => {
  installed = installPackage({ readOnly: true });
});
afterAll(() => installed?.remove());

it("examples/worker-durable-object forms a ring with Node.js members, and recovers after SIGKILL", async (context) => {
  const secret = "a secret that all members of this ring have";
  // The object's rack sorts first, which makes it the executor of scripts.
  const flags = ["--peer-transport", "websocket"];
  const { third, seeds, ask } = await startTwoMembers(flags, secret, ["rack4", "rack5"]);
  const examples = join(installed.folder, "node_modules/ringlet/examples");
  const start = await workerStarter(
    context,
    {
      script: join(examples, "worker-durable-object/worker.mjs"),
      folder: join(installed.folder, "example"),
      port: third.port,
    },
    {
      HOST: third.host,
      PORT: String(third.port),
      SEEDS: seeds,
      CLUSTER_SECRET: "a new secret that only the object has yet",
      PREVIOUS_CLUSTER_SECRET: secret,
      PASSWORD: "pass",
    },
  );
  const first = started(start);
  expect(await visit(third.port)).toBe(1);
  expect(await ask(0, ["INCR", "visits"])).toBe(2);
  expect(await visit(third.port)).toBe(3);
  await expect(ask(0, ["RINGLET", "MAKE-STRICT", "1"])).rejects.toThrow(/is a Durable Object/);

  const client = clientOf(third.port);
  onTestFinished(() => client.close());
  for (const [write] of ALL_TYPES) await client.execute(write);
  for (const [, read, count] of ALL_TYPES) expect(await ask(0, read)).toBe(count);
  expect(await ask(1, ["EVAL", "return redis.call('LLEN', KEYS[1])", "1", "list"])).toBe(4);
  const onObject = "return redis.call('INFO', 'server'):find('Workers') and 1 or 0";
  await until(async () => (await ask(1, ["EVAL", onObject, "1", "list"])) === 1);
  const length = "return #redis.call('LRANGE', KEYS[1], 0, -1)";
  const sha = String(await ask(0, ["SCRIPT", "LOAD", length]));
  await client.execute(["FUNCTION", "LOAD", LIBRARY]);
  expect(await ask(1, ["FCALL", "length", "1", "list"])).toBe(4);

  first.process.kill("SIGKILL");
  await first.ended;
  // A write that is sent to the executor before its loss is noticed has an unknown outcome.
  await until(async () => String(await ask(1, ["INFO", "ring"])).includes("members_up:2"));
  expect(await ask(1, ["SET", "greeting", "hello"])).toBe("OK");
  const second = started(start);
  const [, digest] = (await ask(0, ["RINGLET", "DIGEST"])) as [number, string];
  await until(async () => (await digestAt(client)) === digest);
  expect(await visit(third.port)).toBe(4);
  for (const [, read, count] of ALL_TYPES) expect(await client.execute(read)).toBe(count);
  expect(await client.execute(["EVALSHA", sha, "1", "list"])).toBe(4);
  expect(await client.execute(["FCALL", "length", "1", "list"])).toBe(4);
  // The second run has the ring format from its storage, and does not switch again.
  const switches = [first, second].map(({ stdout, stderr }) =>
    (stdout + stderr).includes(`ring format ${LATEST_RING_FORMAT}, which`),
  );
  expect(switches).toEqual([true, false]);
});

const LIBRARY = `#!lua name=lists
redis.register_function('length', function(keys) return redis.call('LLEN', keys[1]) end)`;

/** For each data type: a write, a read that counts its elements, and the count. */
const ALL_TYPES: readonly [write: string[], read: string[], count: number][] = [
  [["HSETEX", "hash", "EX", "1000", "FIELDS", "1", "a", "1"], ["HLEN", "hash"], 1],
  [["SADD", "set", "a", "b"], ["SCARD", "set"], 2],
  [["ZADD", "sorted", "1", "a", "2", "b", "3", "c"], ["ZCARD", "sorted"], 3],
  [["RPUSH", "list", "a", "a", "b", "c"], ["LLEN", "list"], 4],
  [["XADD", "stream", "*", "a", "1"], ["XLEN", "stream"], 1],
];

function started(start: () => RingletProcess): RingletProcess {
  const worker = start();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  onTestFailed(() => console.error(worker.stdout, worker.stderr));
  return worker;
}

/** Which visitor of the ring this is, as soon as the member answers. */
async function visit(port: number): Promise<number> {
  let visitor = 0;
  await until(async () => {
    const answer = await fetch(`http://127.0.0.1:${port}/visits`).catch(() => undefined);
    if (answer?.ok) visitor = Number(/visitor (\d+)/.exec(await answer.text())![1]);
    return visitor !== 0;
  });
  return visitor;
}

describe("the storage of an object", () => {
  let port: number;
  let start: (() => RingletProcess) | undefined;
  let worker: RingletProcess;

  beforeEach(async (context) => {
    if (start !== undefined) return;
    const fixture = fileURLToPath(new URL("../smoke/worker-storage", import.meta.url));
    cpSync(fixture, installed.folder, { recursive: true });
    cpSync(join(fixture, "../node.mjs"), join(installed.folder, "node.mjs"));
    // The package does not export it.
    const persistence = new URL("../../dist/runtime/workers/sql-persistence.js", import.meta.url);
    writeFileSync(
      join(installed.folder, "sql-persistence.mjs"),
      `export * from ${JSON.stringify(fileURLToPath(persistence))};\n`,
    );
    [port] = (await freePorts(1)) as [number];
    const script = join(installed.folder, "worker.mjs");
    start = await workerStarter(context, { script, port, folder: join(installed.folder, "kept") });
    worker = start();
  });
  afterAll(() => void worker?.process.kill("SIGKILL"));

  it("preserves a node's data across SIGKILL, including large values and a compacted table", async () => {
    const client = clientOf(port);
    onTestFinished(() => client.close());
    await until(async () => (await digestAt(client)) !== undefined);
    await client.set("long", "x".repeat(1_500_000));
    await client.execute(["HSET", "hash", "field", "value"]);
    // 6 MB of changes, of which 200 kB count.
    for (let i = 10; i < 40; i++) await client.set("key", `${i}`.repeat(100_000));
    await client.set("deleted", "value");
    await client.del("deleted");
    await until(async () => {
      const facts = await client.execute(["INFO", "persistence"]);
      return Number(/aof_current_size:(\d+)/.exec(String(facts))![1]) < 4_000_000;
    });
    const fields = expectRedisFields(await client.execute(["INFO"]));
    expect(Number(fields.used_memory_rss)).toBeGreaterThan(1_500_000);
    expect(Number(fields.aof_rewrites)).toBeGreaterThan(0);
    const digest = await digestAt(client);

    worker.process.kill("SIGKILL");
    await worker.ended;
    worker = start!();
    await until(async () => (await digestAt(client)) === digest);
    expect((await client.get("long"))?.length).toBe(1_500_000);
    expect(textOf(await client.execute(["HGET", "hash", "field"]))).toBe("value");
    expect(await client.get("deleted")).toBeUndefined();
  });

  it("closes a WebSocket that sends text, with code 1003", async () => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}/client`);
    socket.on("open", () => socket.send("PING"));
    const [code] = await once(socket, "close");
    expect(code).toBe(1003);
  });

  it("lets a node pass the smoke test when it is called through its binding", async () => {
    const answer = await fetch(`http://127.0.0.1:${port}/smoke`);
    expect(Number(await answer.text())).toBeGreaterThan(5);
  });

  it("is not initialized if nodeObject() and memberObject() are confused", async () => {
    const said = async (name: string) => (await fetch(`http://127.0.0.1:${port}/${name}`)).text();
    expect(await said("lost")).toMatch(/nothing was started.*memberObject\(\)/);
    expect(await said("ringless")).toMatch(/nothing was started.*nodeObject\(\)/);
  });

  const reachable = () =>
    fetch(`http://127.0.0.1:${port}/`).then(
      () => true,
      () => false,
    );

  it("shares a memory limit with all other objects, and a refusal names the setting", async () => {
    await until(reachable);
    const answer = await fetch(`http://127.0.0.1:${port}/sharing`);
    const { bytes, refused } = (await answer.json()) as { bytes: number; refused: string[] };
    // Each object reserves an eighth of its share for persistence.
    expect(bytes).toBeGreaterThan((10_000_000 * 7) / 8);
    expect(bytes).toBeLessThan(40 * 1024 ** 2);
    for (const message of refused) expect(message).toContain("'isolateMemoryBytes' together");
  });

  it("is accessible with a ticket, within the ticket's permissions", async () => {
    const issuer = await issuerOf("HS256");
    const ringlet = { read: ["room:*"], write: ["room:*"] };
    const ticket = await issuer.sign({ exp: Date.now() / 1000 + 60, ringlet });
    const client = clientOf(port, () => ticket);
    onTestFinished(() => client.close());
    const write = async () => (await client.execute(["SET", "room:7", "here"])) === "OK";
    await until(() => write().catch(() => false));
    await expect(client.get("roof")).rejects.toMatchObject({ code: "NOPERM" });
  });

  let objects = 0;
  persistenceContract("as a Persistence", async () => {
    const name = `object-${++objects}`;
    await until(reachable);
    return keptBy(`http://127.0.0.1:${port}/kept/${name}`);
  });

  it("stores a value of several megabytes", async () => {
    const kept = keptBy(`http://127.0.0.1:${port}/kept/long`);
    const key = Uint8Array.of(1);
    const value = Uint8Array.from({ length: 2_500_000 }, (_, i) => i * 31);
    await kept.write([{ kind: "put", key, value }], true);
    expect(Buffer.compare((await kept.get(key))!, value)).toBe(0);
    await kept.write([{ kind: "put", key, value: value.subarray(0, 5) }], true);
    expect(await kept.scan(key, Uint8Array.of(2))).toEqual([{ key, value: value.slice(0, 5) }]);
  });
});

/** A Persistence that an object of the fixture has, called over HTTP. */
function keptBy(url: string): Persistence {
  let before: Promise<unknown> = Promise.resolve();
  const call = (...call: readonly unknown[]) => {
    const answer = before.then(() => send(call));
    before = answer;
    return answer;
  };
  const send = async (call: readonly unknown[]) => {
    const body = JSON.stringify(call, (_, value) =>
      ArrayBuffer.isView(value)
        ? {
            base64: Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString(
              "base64",
            ),
          }
        : value,
    );
    const answer = await (await fetch(url, { method: "POST", body })).text();
    if (answer === "") return undefined;
    return JSON.parse(answer, (_, value) =>
      value?.base64 === undefined ? value : new Uint8Array(Buffer.from(value.base64, "base64")),
    );
  };
  return {
    get: (key) => call("get", key),
    scan: (from, to, limits) => call("scan", from, to, limits ?? {}),
    write: (changes, sync) => call("write", changes, sync),
    sync: () => call("sync"),
    usedBytes: () => call("usedBytes"),
    close: () => call("close"),
  };
}

function clientOf(port: number, password: string | (() => string) = "pass"): NodeClient {
  return clientMaker(loadCodec)({
    url: `ws://127.0.0.1:${port}/client`,
    password,
    WebSocket: WebSocket as unknown as typeof globalThis.WebSocket,
  });
}

/** The digest of database 0; undefined where there is no answer. */
async function digestAt(client: NodeClient): Promise<string | undefined> {
  const digests = await client.execute(["RINGLET", "DIGEST"]).catch(() => undefined);
  return digests instanceof Map ? textOf(digests.get("0") ?? new Uint8Array()) : undefined;
}

const textOf = (reply: unknown): string => new TextDecoder().decode(reply as Uint8Array);
