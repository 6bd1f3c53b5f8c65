/** RDB exports and imports are verified with digests, and report damage but not other clients' writes. */

import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ExportFile } from "../../../src/migration/rdb/export-file.ts";
import { KeyReader } from "../../../src/migration/rdb/key-reader.ts";
import { RdbWriter } from "../../../src/migration/rdb/rdb-writer.ts";
import { ValueBatch } from "../../../src/rdb/value-batch.ts";
import { allCommands, LATER } from "../../unit/digest/values.ts";
import { useMode } from "../modes.ts";
import { temporaryFolder } from "../restartable-server.ts";
import { until } from "../until.ts";
import {
  type Endpoint,
  exportFrom,
  HOST,
  importInto,
  runLines,
  startServer,
  startStandalone,
} from "./servers.ts";

const newPath = () => join(temporaryFolder(), "dump.rdb");
const endpointOf = (client: Redis): Endpoint => ({ port: client.options.port!, client });
const FEW = ["SET before 1", "SET text value-1", "RPUSH jobs job-1 job-2", "SET after 1"];

async function fileOf(...lines: string[]): Promise<string> {
  const [source, path] = [await startStandalone(), newPath()];
  await runLines(source, ...lines);
  await exportFrom(source, path);
  return path;
}

/** Writes keys of all types, and more than one list of digests has. Resolves to their number. */
async function fill({ client }: Endpoint): Promise<number> {
  const pipeline = client.pipeline();
  for (const [name, ...args] of allCommands()) pipeline.call(name!, ...args);
  for (const [error] of (await pipeline.exec())!) expect(error).toBeNull();
  await client.mset(Array.from({ length: 4200 }, (_, n) => [`n${n}`, n]).flat());
  return Number(await client.dbsize());
}

interface Interference {
  /** Changes a chunk of requests, or of replies. */
  readonly requests?: (text: string) => string;
  readonly replies?: (text: string) => string;
  /** Runs before the first MDIGEST is passed on. */
  readonly beforeReading?: () => Promise<unknown>;
}

/** Starts a relay in front of a node. */
async function relayTo(target: Endpoint, interference: Interference): Promise<Endpoint> {
  const { requests = String, replies = String } = interference;
  let { beforeReading } = interference;
  const server = createServer(async (near) => {
    const far = createConnection(target.port, HOST).setEncoding("latin1");
    far.on("data", (text: string) => near.write(replies(text), "latin1"));
    for (const socket of [near, far]) socket.on("error", () => {});
    near.on("close", () => far.destroy());
    try {
      for await (const chunk of near.setEncoding("latin1")) {
        let text = requests(chunk);
        const at = text.search(/\*\d+\r\n\$7\r\nMDIGEST/);
        if (at >= 0 && beforeReading !== undefined) {
          far.write(text.slice(0, at), "latin1");
          await beforeReading();
          beforeReading = undefined;
          text = text.slice(at);
        }
        far.write(text, "latin1");
      }
    } catch {}
  });
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, client: target.client };
}

/** Returns a function that replaces only the first occurrence in all chunks. */
function replacingOnce(pattern: string, replacement: string): (text: string) => string {
  let isDone = false;
  return (text) => {
    if (isDone || !text.includes(pattern)) return text;
    isDone = true;
    return text.replace(pattern, replacement);
  };
}

const hasAll = (client: Redis) =>
  until(async () => Number(await client.exists("before", "text", "jobs", "after")) === 4);

describe.each(["standalone", "strict", "ring"] as const)("in %s", (mode) => {
  const open = useMode(mode);
  const emptied = async () => {
    const node = endpointOf(open());
    await until(() => node.client.call("MDIGEST", "k").then(Boolean, () => false));
    await node.client.call("RINGLET", "CONSISTENCY", "dc_quorum");
    await node.client.flushall();
    return node;
  };

  it("all types are verified on the way in and on the way out", async () => {
    const [source, node, first, second] = [
      await startStandalone(),
      await emptied(),
      newPath(),
      newPath(),
    ];
    const keys = await fill(source);
    const verified = new RegExp(`; verified ${keys} keys$`);
    expect(await exportFrom(source, first)).toMatch(verified);
    expect(await importInto(node, first)).toMatch(verified);
    await until(async () => Number(await node.client.dbsize()) === keys);
    expect(await exportFrom(node, second, "--target", "redis")).toMatch(verified);
  });

  it.each([
    ["damaged", "value-1", "value-2", "different"],
    ["lost", "SET\r\n$4\r\ntext", "SET\r\n$4\r\nlost", "missing"],
  ])("an import fails with the name of a key that is %s once", async (_, from, to, how) => {
    const path = await fileOf(
      "SET text value-1",
      ...Array.from("abcdefghijklmnop", (k) => `SET ${k} 1`),
    );
    const relay = await relayTo(await emptied(), { requests: replacingOnce(from, to) });
    await expect(importInto(relay, path)).rejects.toThrow(
      `VERIFICATION_FAILED: the imported data does not equal its source: 1 key differs: "text" (${how}). The other keys were imported`,
    );
  });

  it("an import fails if its last write is damaged once", async () => {
    const path = await fileOf("SET a value-1", "SET b value-1");
    let left = 2;
    const requests = (text: string) =>
      text.replaceAll("value-1", (value) => (--left === 0 ? "value-2" : value));
    const relay = await relayTo(await emptied(), { requests });
    await expect(importInto(relay, path)).rejects.toThrow(/1 key differs: "[ab]" \(different\)/);
  });

  it("another client's writes are no failure, and stay", async () => {
    const [path, node] = [await fileOf(...FEW), await emptied()];
    const beforeReading = async () => {
      await hasAll(node.client);
      await runLines(node, "SET text newer", "DEL before");
    };
    expect(await importInto(await relayTo(node, { beforeReading }), path)).toMatch(
      /; verified 2 keys, 2 not verified \(2 superseded by other writes\)$/,
    );
    expect(await node.client.mget("text", "before")).toEqual(["newer", null]);
    await until(async () => (await node.client.keys("*")).length === 3);
  });

  it("a worker that takes a job at another member is no failure", async () => {
    const [path, node, worker] = [await fileOf("RPUSH jobs job-1"), await emptied(), open(1)];
    await worker.ping();
    const job = worker.blpop("jobs", 0);
    await until(async () => /blocked_clients:1/.test(await open(1).info("clients")));
    const relay = await relayTo(node, { beforeReading: () => job });
    expect(await importInto(relay, path)).toMatch(/; not verified: the keys were superseded/);
    expect(await node.client.llen("jobs")).toBe(0);
  });
});

it("other clients' writes do not excuse a value that arrives damaged", async () => {
  const [path, node] = [await fileOf(...FEW, "JSON.SET json $ [1]"), await startStandalone()];
  const relay = await relayTo(node, {
    requests: (text) => text.replace("job-2", "job-3"),
    beforeReading: () => hasAll(node.client).then(() => runLines(node, "DEL json", "DEL text")),
  });
  await expect(importInto(relay, path)).rejects.toThrow('1 key differs: "jobs" (different)');
  expect((await node.client.keys("*")).sort()).toEqual(["after", "before", "jobs"]);
});

it("a key or field that expires during the import is no failure", async () => {
  const soon = Date.now() + 1500;
  const path = await fileOf(
    ...["SET a 1", `SET b 1 PXAT ${soon}`, "HSET h a 1 b 2", `HPEXPIREAT h ${soon} FIELDS 1 a`],
  );
  const node = await startStandalone();
  const beforeReading = () => until(() => Date.now() > soon);
  const line = await importInto(await relayTo(node, { beforeReading }), path);
  expect(line).toMatch(/; verified (1 key, 2 not verified \(2 expired\)|2 keys)$/);
  expect(await importInto(node, path)).toMatch(/; 1 had expired; verified 2 keys$/);
});

it("says why an import or an export is not verified", async () => {
  const [path, node, plain] = [await fileOf(...FEW), await startStandalone(), newPath()];
  await runLines(node, "ACL SETUSER default -mdigest -mexport");
  expect(await importInto(node, path)).toMatch(
    /; not verified: the target does not offer or permit/,
  );
  expect(await exportFrom(node, plain)).toMatch(/; not verified: the file has no digests$/);
  expect(await importInto(await startStandalone(), plain)).toMatch(
    /^imported 4 keys .*; not verified: the file has no digests$/,
  );
});

it.each([
  ["a changed value", "value-1", "value-2", '"text" (different)'],
  ["a changed expiry", /\xfc.(?=.{9}text)/s, "\xfc\x07", '"text" (different)'],
  ["a missing key", "\0\x05after\xc0\x01", "", "a key of unknown name (missing)"],
  ["an extra key", "\0\x05after", "\0\x01x\x01y\0\x05after", '"x" (extra)'],
])("an import of a file with %s imports the rest, and fails", async (_, from, to, named) => {
  const path = await fileOf(...FEW, `PEXPIREAT text ${LATER}`);
  // A checksum of 0 is not checked.
  const text = readFileSync(path, "latin1").slice(0, -8).replace(from, to);
  writeFileSync(path, text + "\0".repeat(8), "latin1");
  const node = await startStandalone();
  await expect(importInto(node, path)).rejects.toThrow(
    `1 key differs: ${named}. The file does not match its own digests`,
  );
  expect(await node.client.llen("jobs")).toBe("2");
});

describe("a damaged export fails, and leaves the earlier file", () => {
  const failsWith = async (message: string) => {
    const [node, path] = [await startStandalone(), newPath()];
    onTestFinished(() => void vi.restoreAllMocks());
    await runLines(node, ...FEW);
    writeFileSync(path, "earlier");
    await expect(exportFrom(node, path)).rejects.toThrow(message);
    expect([readFileSync(path, "latin1"), existsSync(`${path}.part`)]).toEqual(["earlier", false]);
  };

  it("if the node serializes a wrong value", async () => {
    const { add } = ValueBatch.prototype;
    vi.spyOn(ValueBatch.prototype, "add").mockImplementation(function (this: ValueBatch, ...args) {
      const { types } = args[0].store;
      const shorter = { ...types, collectionSize: () => types.collectionSize() - 1 };
      const spy = vi.spyOn(args[0].store, "types", "get").mockReturnValue(shorter);
      const size = add.apply(this, args);
      spy.mockRestore();
      return size;
    });
    await failsWith('1 key differs: "jobs" (different). The file was discarded');
  });

  it("if the writer drops a key", async () => {
    vi.spyOn(RdbWriter.prototype, "dumped").mockReturnValueOnce(true);
    await failsWith("VERIFICATION_FAILED");
  });
});

describe("an export that checks its file while it waits for the node", () => {
  const KEYS = 20_000;

  async function filledNode(): Promise<Endpoint> {
    const node = await startStandalone();
    await node.client.mset(Array.from({ length: KEYS }, (_, n) => [`n${n}`, `text-${n}`]).flat());
    onTestFinished(() => void vi.restoreAllMocks());
    return node;
  }

  it.for(["redis", "valkey"])("verifies all keys of a file for %s", async (target) => {
    const node = await filledNode();
    // The encoding of this last key decides the file's header.
    await runLines(node, "SELECT 1", "HSET hash f v", "HEXPIRE hash 9999 FIELDS 1 f");
    const read = vi.spyOn(ExportFile.prototype, "read");
    const summary = await exportFrom(node, newPath(), "--target", target);
    expect(summary).toContain(`verified ${KEYS + 1} keys`);
    expect(read).toHaveBeenCalled();
  });

  it("names a damaged key at the start of the file", async () => {
    const node = await filledNode();
    const { append } = ExportFile.prototype;
    let key: string | undefined;
    vi.spyOn(ExportFile.prototype, "append").mockImplementationOnce(function (bytes) {
      const text = Buffer.from(bytes).toString("latin1");
      key = `n${/text-(\d+)/.exec(text)![1]}`;
      append.call(this, Buffer.from(text.replace("text-", "test-"), "latin1"));
    });
    // The checksum would report the damage first.
    vi.spyOn(KeyReader.prototype, "verify").mockResolvedValue();
    const failure = await exportFrom(node, newPath()).catch(String);
    expect(failure).toContain(`1 key differs: "${key}" (different)`);
  });
});

describe("SAVE", () => {
  it("writes digests that servers skip, and that an import verifies", async (context) => {
    const dir = temporaryFolder();
    const node = await startStandalone({ dir });
    await runLines(node, ...FEW, "XADD stream 1-1 a b", "PFADD sketch a");
    await node.client.mset(Array.from({ length: 9000 }, (_, n) => [`n${n}`, n]).flat());
    await node.client.sadd("large", Array.from({ length: 2000 }, String));
    await node.client.save();
    const path = join(dir, "dump.rdb");
    expect(await importInto(await startStandalone(), path)).toMatch(/; verified 9007 keys$/);
    for (const name of ["redis-server", "redis-8.8", "valkey-9.1"] as const) {
      const server = await startServer(context, name, dir);
      expect(await server.client.dbsize()).toBe("9007");
      expect(await importInto(server, path)).toMatch(/; not verified: the target does not offer/);
      await server.stop();
    }
  });

  it("fails if the copy lacks a key, and leaves the earlier file", async () => {
    const dir = temporaryFolder();
    const node = await startStandalone({ dir });
    await runLines(node, ...FEW, "SAVE");
    const earlier = readFileSync(join(dir, "dump.rdb"));
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(ValueBatch.prototype, "add").mockReturnValueOnce(0);
    await expect(node.client.save()).rejects.toThrow("has 3 keys, but the node had at least 4");
    expect(readFileSync(join(dir, "dump.rdb"))).toEqual(earlier);
  });
});
