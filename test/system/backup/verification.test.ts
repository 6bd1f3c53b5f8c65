/** RDB exports and imports are verified with digests, and report damage but not other clients' writes. */

import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ExportFile } from "../../../src/backup/rdb/export-file.ts";
import { KeyReader } from "../../../src/backup/rdb/key-reader.ts";
import { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";
import { Outages } from "../../../src/backup/rdb/outage.ts";
import { StampRules } from "../../../src/backup/rdb/own-writes.ts";
import { RdbWriter } from "../../../src/backup/rdb/rdb-writer.ts";
import { SealCheck } from "../../../src/backup/rdb/seal-check.ts";
import { Spool } from "../../../src/backup/save/spool.ts";
import type { RespValue } from "../../../src/codec/resp-value.ts";
import { decodeDigest } from "../../../src/digest/key-digest.ts";
import { itemsOf } from "../../../src/native-snapshot/commands/reply-values.ts";
import { ValueBatch } from "../../../src/rdb/value-batch.ts";
import { breadth } from "../../breadth.ts";
import { allCommands, LATER } from "../../unit/digest/values.ts";
import { useMode } from "../helpers/modes.ts";
import { freePort } from "../helpers/other-servers.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { type Interference, relayTo, replacingOnce } from "../migration/relay.ts";
import {
  type Endpoint,
  exportFrom,
  HOST,
  importInto,
  runLines,
  startServer,
  startStandalone,
} from "../migration/servers.ts";

const newPath = () => join(temporaryFolder(), "dump.rdb");
const endpointOf = (client: Redis): Endpoint => ({ port: client.options.port!, client });
const NINE: RespValue = { type: "integer", value: 9 };
const FEW = ["SET before 1", "SET text value-1", "RPUSH jobs job-1 job-2", "SET after 1"];

async function fileOf(...lines: string[]): Promise<string> {
  const [source, path] = [await startStandalone(), newPath()];
  await runLines(source, ...lines);
  await exportFrom(source, path);
  return path;
}

/** Returns the RDB encoding of a string of fewer than 64 bytes: its length, then its bytes. */
const rdbString = (text: string) => String.fromCharCode(text.length) + text;
/** Returns the start of an RDB entry for a string key: the value type 0, then the name. */
const stringKey = (name: string) => `\0${rdbString(name)}`;
const EXTRA_ENTRY = stringKey("x") + rdbString("y");
/** The RDB encoding of the value "1": the marker of an 8-bit integer, then the integer. */
const INTEGER_ONE = "\xc0\x01";
/** Matches the opcode of an expiry and the lowest of its eight bytes, before the key "text". */
const EXPIRY_OF_TEXT = /\xfc.(?=.{9}text)/s;
/** The start of the auxiliary field (opcode 0xfa) that follows the last list of digests. */
const KEY_COUNT_FIELD = `\xfa${rdbString("ringlet-key-count")}`;

/** Edits an RDB file as Latin-1 text, and sets its checksum to 0, which is not checked. */
function editFile(path: string, edit: (text: string) => string): void {
  const checksum = "\0".repeat(8);
  const text = readFileSync(path, "latin1").slice(0, -checksum.length);
  writeFileSync(path, edit(text) + checksum, "latin1");
}

/** Writes keys of all types, and more than one list of digests has. Resolves to their number. */
async function fill({ client }: Endpoint): Promise<number> {
  const pipeline = client.pipeline();
  for (const [name, ...args] of allCommands()) pipeline.call(name!, ...args);
  for (const [error] of (await pipeline.exec())!) expect(error).toBeNull();
  await client.mset(Array.from({ length: 4200 }, (_, n) => [`n${n}`, n]).flat());
  return Number(await client.dbsize());
}

/** Returns a function that damages three of 21 values, as one may be the first of its millisecond. */
function damagingSome(): (text: string) => string {
  let count = 0;
  const damaged = (value: string) => (++count <= 21 && count % 6 === 0 ? "value-2" : value);
  return (text) => text.replaceAll("value-1", damaged);
}

/** For each kind of key: the commands of its import, and a write of another client. */
const KINDS = [
  ["string", ["SET # value-1"], "APPEND # x"],
  ["list", ["DEL #", "RPUSH # value-1 b"], "RPOP #"],
  ["set", ["DEL #", "SADD # value-1", `PEXPIREAT # ${LATER}`], "SADD # x"],
  ["zset", ["DEL #", "ZADD # 1 value-1"], "ZINCRBY # 1 value-1"],
  ["hash", ["DEL #", "HSET # f value-1"], "HEXPIRE # 9999 FIELDS 1 f"],
  ["hash", ["DEL #", "HSET # f value-1 g 1"], "HDEL # f"],
  ["string", [`SET # value-1 PXAT ${LATER}`], "PERSIST #"],
  ["string", ["SET # 1"], "INCR #"],
] as const;

/** Returns the commands of 21 keys. */
const linesOfKeys = (lines: readonly string[]) =>
  Array.from({ length: 21 }, (_, n) => lines.map((line) => line.replace("#", `key${n}`)));

const digestsOf = async ({ client }: Endpoint, keys: readonly string[]) =>
  ((await client.callBuffer("MDIGEST", ...keys)) as Buffer[]).map(decodeDigest);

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

  it("an idle target excuses no list, although other clients read", async () => {
    const [path, node, reader] = [await fileOf("RPUSH jobs job-1"), await emptied(), open(1)];
    const relay = await relayTo(node, {
      requests: replacingOnce("job-1", "job-2"),
      beforeReading: () => Promise.all([reader.get("other"), node.client.info()]),
    });
    await expect(importInto(relay, path)).rejects.toThrow('1 key differs: "jobs" (different)');
  });

  it("a blocked client excuses no string", async () => {
    const [path, node, worker] = [await fileOf("SET text value-1"), await emptied(), open(1)];
    worker.blpop("other", 0).catch(() => {});
    await until(async () => /blocked_clients:1/.test(await open(1).info("clients")));
    const relay = await relayTo(node, { requests: replacingOnce("value-1", "value-2") });
    await expect(importInto(relay, path)).rejects.toThrow('1 key differs: "text" (different)');
  });

  it("writes of other keys excuse no damaged value", async () => {
    const [node, other] = [await emptied(), open(1)];
    for (const [, lines] of KINDS.slice(0, breadth(2, 4))) {
      const path = await fileOf(...linesOfKeys(lines).flat());
      const relay = await relayTo(node, {
        requests: damagingSome(),
        beforeReading: () => other.incr("other"),
      });
      await expect(importInto(relay, path)).rejects.toThrow(/differs?: "key\d+" \(different/);
    }
  });

  it("stamps never attribute the next write of a key to the import", async () => {
    await emptied();
    const rules = new StampRules(
      () => mode === "ring",
      () => undefined,
    );
    const levels = mode === "ring" ? ["dc_quorum", "dc_one"] : [];
    for (const [at, [kind, lines, write]] of [...KINDS, ...KINDS].entries()) {
      const node = endpointOf(open(at));
      await runLines(node, "RINGLET CONSISTENCY dc_quorum", ...linesOfKeys(lines)[1]!);
      const [expected] = await digestsOf(node, ["key1"]);
      const level = levels[Number(at >= KINDS.length)];
      if (level !== undefined) await runLines(node, `RINGLET CONSISTENCY dc_quorum ${level}`);
      // No write of another client can follow more closely than the next one of a pipeline.
      const [before, own] = linesOfKeys(lines);
      const pipeline = node.client.pipeline();
      for (const line of [...before!, ...own!, write.replace("#", "key1")]) {
        pipeline.call(...(line.split(" ") as [string]));
      }
      await pipeline.exec();
      const [first, found] = await digestsOf(node, ["key0", "key1"]);
      const key = { database: 0, kind, expected: expected! };
      expect(rules.isOwnResult(key, { before: first, after: undefined }, found!), write).toBe(
        false,
      );
    }
  });

  it.runIf(mode === "ring")(
    "an import reads at a quorum if the default is one replica",
    async () => {
      const [path, node] = [await fileOf("SET a 1"), await emptied()];
      await runLines(node, "CONFIG SET read-consistency dc_one");
      let sent = "";
      const requests = (text: string) => {
        sent += text;
        return text;
      };
      await importInto(await relayTo(node, { requests }), path);
      expect(sent).toMatch(/READ\r\n\$9\r\nDC_QUORUM.*MDIGEST/s);
    },
  );

  it("a single delete through another member is no failure", async () => {
    const [path, node, other] = [await fileOf(...FEW), await emptied(), open(1)];
    const beforeReading = () => hasAll(other).then(() => other.call("GETDEL", "text"));
    expect(await importInto(await relayTo(node, { beforeReading }), path)).toMatch(
      /; verified 3 keys, 1 not verified \(1 superseded by other writes\)$/,
    );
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
    /^imported 4 keys .*; verified 4 keys against the file; the file has no digests, so this does not show that it equals its source$/,
  );
});

it.each([
  ["a changed value", "value-1", "value-2", '"text" (different)'],
  ["a changed expiry", EXPIRY_OF_TEXT, "\xfc\x07", '"text" (different)'],
  ["a missing key", stringKey("after") + INTEGER_ONE, "", '"after" (missing)'],
  ["an extra key", stringKey("after"), EXTRA_ENTRY + stringKey("after"), '"x" (extra)'],
])("an import of a file with %s imports the rest, and fails", async (_, from, to, named) => {
  const path = await fileOf(...FEW, `PEXPIREAT text ${LATER}`);
  editFile(path, (text) => text.replace(from, to));
  const node = await startStandalone();
  await expect(importInto(node, path)).rejects.toThrow(
    `1 key differs: ${named}. The file does not match its own digests`,
  );
  expect(await node.client.llen("jobs")).toBe("2");
});

it("an import names the missing keys of several lists and databases", async () => {
  const [node, path, long] = [await startStandalone(), newPath(), "long".repeat(30)];
  await node.client.mset(Array.from({ length: 4200 }, (_, n) => [`n${n}`, "v"]).flat());
  await runLines(node, "SELECT 3", "SET kept v", `SET ${long} v`);
  await exportFrom(node, path);
  // An entry has the value type 0, and the name and the value, each after its length.
  const [firstEntry, name] = /\0.(n\d+).v/s.exec(readFileSync(path, "latin1"))!;
  // The long name has a length of two bytes (0x4078 for 120), or is compressed with LZF (0xc3).
  const longEntry = /\0(\x40\x78|\xc3.{4})l.*?.v/s;
  editFile(path, (text) => text.replace(firstEntry, "").replace(longEntry, ""));
  await expect(importInto(await startStandalone(), path)).rejects.toThrow(
    `2 keys differ: "${name}" (missing), "${long.slice(0, 60)}…" in database 3 (missing)`,
  );
});

it.each([
  [
    "a wrong number of keys",
    new RegExp(`${KEY_COUNT_FIELD}.{2}`, "s"),
    KEY_COUNT_FIELD + rdbString("5"),
    "a key of unknown name (missing)",
  ],
  ["a key after its last list", KEY_COUNT_FIELD, EXTRA_ENTRY + KEY_COUNT_FIELD, '"x" (extra)'],
])("an import of a file with %s fails", async (_, from, to, named) => {
  const path = await fileOf(...FEW);
  editFile(path, (text) => text.replace(from, to));
  await expect(importInto(await startStandalone(), path)).rejects.toThrow(`differs: ${named}`);
});

it("an intact file is not read a third time, although keys and fields have expired", async () => {
  const soon = Date.now() + 60_000;
  const path = await fileOf(
    ...[...FEW, "XADD stream 1-1 a b", "HSET h a 1 b 2", `HPEXPIREAT h ${soon} FIELDS 1 a`],
    ...["text", "jobs", "stream"].map((key) => `PEXPIREAT ${key} ${soon}`),
  );
  const node = await startStandalone();
  onTestFinished(() => void vi.restoreAllMocks());
  const step = vi.spyOn(SealCheck.prototype, "step");
  vi.spyOn(Date, "now").mockReturnValue(soon + 1);
  expect(await importInto(node, path)).toMatch(/; 3 had expired; verified 3 keys$/);
  expect(step).not.toHaveBeenCalled();
});

it("keys without a digest in the file do not count as verified", async () => {
  const [source, path] = [await startStandalone(), newPath()];
  await source.client.sadd(
    "large",
    Array.from({ length: 2000 }, (_, n) => n),
  );
  await runLines(source, "SET a 1", "ACL SETUSER default -dumppart");
  const note = /; verified 1 key, 1 not verified \(1 without a digest\)$/;
  expect(await exportFrom(source, path)).toMatch(note);
  expect(await importInto(await startStandalone(), path)).toMatch(note);
});

describe("an import of one key", () => {
  const imported = async (interference: (node: Endpoint) => Interference, ...lines: string[]) => {
    const [path, node] = [await fileOf(`SET text value-1 PXAT ${LATER}`), await startStandalone()];
    await runLines(node, ...lines);
    return importInto(await relayTo(node, interference(node)), path);
  };
  const deleting = ({ client }: Endpoint) => ({
    beforeReading: () => until(async () => Number(await client.del("text")) === 1),
  });

  it("fails if only the expiry is damaged", async () => {
    const requests = replacingOnce(String(LATER), String(Number(LATER) + 1));
    await expect(imported(() => ({ requests }))).rejects.toThrow('"text" (different)');
  });

  it("verifies it if a replica has it at the second reading", async () => {
    const requests = replacingOnce("MDIGEST\r\n$4\r\ntext", "MDIGEST\r\n$4\r\nnone");
    expect(await imported(() => ({ requests }))).toMatch(/; verified 1 key$/);
  });

  it("counts it once if its write is repeated", async () => {
    const replies = replacingOnce("+OK\r\n*1\r\n$26", "-CLUSTERDOWN no leader\r\n*1\r\n$26");
    const spy = vi.spyOn(Outages.prototype, "pause");
    onTestFinished(() => spy.mockRestore());
    expect(await imported(() => ({ replies }))).toMatch(/; verified 1 key$/);
    expect(spy).toHaveBeenCalled();
  });

  it("does not call it verified if the target cannot read it", async () => {
    const replies = (text: string) => text.replace(/\*1\r\n\$26\r\n.{26}/s, "-ERR no quorum");
    expect(await imported(() => ({ replies }))).toMatch(/; not verified: the target could not/);
  });

  it("fails if an old value has stayed, although other clients write", async () => {
    const [path, node] = [await fileOf("SET text value-1"), await startStandalone()];
    await runLines(node, "SET text old");
    const relay = await relayTo(node, {
      requests: replacingOnce("SET\r\n$4\r\ntext", "SET\r\n$4\r\nlost"),
      // The node's time is a minute after the old write.
      replies: (text) => text.replace(/(?<=^\*2\r\n\$10\r\n)\d+/, (s) => String(Number(s) + 60)),
      beforeReading: () => node.client.incr("other"),
    });
    await expect(importInto(relay, path)).rejects.toThrow('"text" (different)');
  });

  it("uses INFO to notice other clients if it may not run RINGLET ACTIVITY", async () => {
    const denial = "ACL SETUSER default -ringlet|activity";
    expect(await imported(deleting, denial)).toMatch(/; not verified: the keys were superseded/);
    const requests = replacingOnce("value-1", "value-2");
    await expect(imported(() => ({ requests }), denial)).rejects.toThrow('"text" (different)');
  });

  it("is no failure if a memcached client deletes it", async () => {
    const port = await freePort();
    const node = await startStandalone({ memcachedListen: `${HOST}:${port}` });
    const socket = createConnection(port, HOST);
    onTestFinished(() => void socket.destroy());
    const beforeReading = () =>
      until(async () => {
        socket.write("delete text\r\n");
        return String(await once(socket, "data")).startsWith("DELETED");
      });
    const line = importInto(await relayTo(node, { beforeReading }), await fileOf("SET text 1"));
    expect(await line).toMatch(/; not verified: the keys were superseded/);
  });
});

it("a value that is always damaged fails although its stamp proves nothing", async () => {
  const [path, node] = [await fileOf("SET text value-1"), await startStandalone()];
  const relay = await relayTo(node, {
    requests: (text) => text.replace("value-1", "value-2"),
    beforeReading: () => node.client.incr("other"),
  });
  await expect(importInto(relay, path)).rejects.toThrow('1 key differs: "text" (different)');
  expect((await node.client.keys("*")).sort()).toEqual(["other", "text"]);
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

  it("if a byte outside the keys is damaged", async () => {
    const { append } = ExportFile.prototype;
    vi.spyOn(ExportFile.prototype, "append").mockImplementationOnce(function (bytes) {
      const text = Buffer.from(bytes).toString("latin1");
      append.call(this, Buffer.from(text.replace("redis-bits", "redis-bots"), "latin1"));
    });
    await failsWith("its checksum is wrong");
  });

  it("if the writer drops a key", async () => {
    vi.spyOn(RdbWriter.prototype, "dumped").mockReturnValueOnce(true);
    await failsWith("VERIFICATION_FAILED");
  });
});

it.each([
  ["MEXPORT", "lacks a key", (items: RespValue[]) => items.pop(), "does not have all keys"],
  ["DUMPPART", "has a later part", (items: RespValue[]) => items.splice(1, 1, NINE), "is missing"],
  [
    "DUMPPART",
    "counts more parts",
    (items: RespValue[]) => itemsOf(items[4]).splice(0, 1, NINE),
    "is missing",
  ],
])("an export fails if a reply to %s %s", async (name, _, damage, message) => {
  const node = await startStandalone();
  await node.client.sadd(
    "large",
    Array.from({ length: 2000 }, (_, n) => n),
  );
  const { ask } = NodeConnection.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(NodeConnection.prototype, "ask").mockImplementation(async function (...command) {
    const reply = await ask.apply(this, command);
    if (command[0] === name) damage(itemsOf(reply));
    return reply;
  });
  await expect(exportFrom(node, newPath())).rejects.toThrow(message);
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

  it("fails if a temporary file has lost a record", async () => {
    const node = await startStandalone({ dir: temporaryFolder() });
    await runLines(node, "XADD stream 1-1 a b", `PEXPIREAT stream ${LATER}`);
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(Spool.prototype, "add").mockReturnValueOnce();
    await expect(node.client.save()).rejects.toThrow("the temporary files have 0 of 1 records");
  });

  it("fails if the copy lacks a key, and leaves the earlier file", async () => {
    const dir = temporaryFolder();
    const node = await startStandalone({ dir });
    await runLines(node, ...FEW, "SAVE");
    const earlier = readFileSync(join(dir, "dump.rdb"));
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(ValueBatch.prototype, "add").mockReturnValueOnce(0);
    await expect(node.client.save()).rejects.toThrow(
      "has 3 keys without an expiry, but the node had at least 4",
    );
    expect(readFileSync(join(dir, "dump.rdb"))).toEqual(earlier);
  });
});
