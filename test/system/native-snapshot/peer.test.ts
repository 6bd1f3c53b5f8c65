// Tests the entropy channel between nodes and independent implementations of its format, in both
// directions.

import { describe, expect, it, onTestFinished } from "vitest";
import {
  appendOnlyFile,
  type PeerSending,
  peerReceives,
  peerSaysBytes,
  peerSends,
  peerStream,
} from "../../reference/entropy-peer.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";
import { type ChannelNode, channelNode, HOST, KEY, until } from "./channel-nodes.ts";

const NOT_SAID = { debug: () => {}, info: () => {}, error: () => {} };

/** A node with the codes of the streams that it has refused. */
async function noting(options = {}): Promise<ChannelNode & { readonly refused: string[] }> {
  const refused: string[] = [];
  const warn = (_: string, facts?: Readonly<Record<string, unknown>>) => {
    refused.push(String(facts?.code));
  };
  const node = await channelNode({ log: { ...NOT_SAID, warn }, ...options });
  return Object.assign(node, { refused });
}

describe("a third-party sender", () => {
  const file = () =>
    Buffer.concat([
      Buffer.from("#TS:1700000000\r\n"),
      appendOnlyFile(
        ...[
          ["SELECT", 0],
          ["SET", "name", "Ada"],
          ["SET", "gone", "x"],
          ["DEL", "gone"],
        ],
        ["SET", "brief", "x", "PXAT", Date.now() + 1_000_000],
        ...[["MULTI"], ["INCR", "visits"], ["INCRBY", "visits", 41], ["EXEC"]],
        ["HMSET", "user:1", "name", "Ada", "born", 1815],
        ...[
          ["SELECT", 3],
          ["SET", "name", "third"],
        ],
      ),
    ]);

  it("restores a node from an append-only file, and a second run changes nothing", async () => {
    const node = await noting({ requirepass: "sesame" });
    await node.execute(["SET", "visits", 1000]);
    await node.execute(["HSET", "user:1", "old", "field"]);
    await node.execute(["SET", "other", "stays"]);
    for (let i = 0; i < 2; i++) {
      await peerSends(node.entropyPort, file(), { key: KEY });
      expect(node.refused).toEqual([]);
      expect(await node.ask("MGET", "name", "gone", "visits", "other")).toEqual([
        ...["Ada", null, "42", "stays"],
      ]);
      expect(await node.ask("HGETALL", "user:1")).toEqual({ name: "Ada", born: "1815" });
      expect(await node.ask("PTTL", "brief")).toBeGreaterThan(0);
      expect(Buffer.from((await node.get("name", { database: 3 }))!).toString()).toBe("third");
    }
  });

  it.each<[string, PeerSending]>([
    ["the largest sizes", { key: KEY, headerSize: 1024, bufferSize: 5 * 1024 * 1024 - 1024 }],
    ["the smallest sizes", { key: KEY, headerSize: 8, bufferSize: 16 }],
    ["chunks of one byte", { headerSize: 8, bufferSize: 1 }],
    ["a connection that it never half-closes", { key: KEY, staysOpen: true }],
  ])("may use %s", async (_, sending) => {
    const node = await noting({ entropyAllowPlain: true });
    const long = "long ".repeat(1000);
    const commands = appendOnlyFile(["SET", "a", "1"], ["SET", "b", long]);
    await peerSends(node.entropyPort, commands, sending);
    expect(await node.ask("MGET", "a", "b")).toEqual(["1", long]);
    expect(node.refused).toEqual([]);
  });

  it("may send an empty snapshot", async () => {
    const node = await noting();
    await node.set("a", "1");
    await peerSends(node.entropyPort, Buffer.alloc(0), { key: KEY });
    await until(() => node.served.node.entropy!.streamsTaken === 1);
    expect([await node.text("a"), node.refused]).toEqual(["1", []]);
  });

  const words = (...values: number[]) => {
    const bytes = Buffer.alloc(4 * values.length);
    for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i);
    return bytes;
  };
  const begin = (total: number, flag = 1) => words(0x64640001, 1, 8, 32, 48, total, flag);
  const sealed = (snapshot: Buffer | string) =>
    Buffer.concat([...peerStream(Buffer.from(snapshot), { key: KEY })]);
  const broken: [string, string, Buffer][] = [
    ["another magic", "ENTROPY_BAD_MAGIC", words(0x64640002, 1, 8, 32, 48)],
    ["another command", "ENTROPY_BAD_COMMAND", words(0x64640001, 2, 8, 32, 48)],
    ["a header of 7", "ENTROPY_BAD_HEADER_SIZE", words(0x64640001, 1, 7, 32, 48)],
    ["a header of 1,025", "ENTROPY_BAD_HEADER_SIZE", words(0x64640001, 1, 1025, 32, 48)],
    ["a buffer of 0", "ENTROPY_BAD_BUFFER_SIZE", words(0x64640001, 1, 8, 0, 48)],
    ["a buffer above 5 MiB", "ENTROPY_BAD_BUFFER_SIZE", words(0x64640001, 1, 8, 5242881, 48)],
    ["a cipher size of 0", "ENTROPY_BAD_CIPHER_SIZE", words(0x64640001, 1, 8, 32, 0)],
    ["a cipher size above 5 MiB", "ENTROPY_BAD_CIPHER_SIZE", words(0x64640001, 1, 8, 32, 5242881)],
    ["a length of 2^32 - 1", "ENTROPY_TOO_LARGE", begin(0xffffffff)],
    ["a flag of 2", "ENTROPY_BAD_FLAG", begin(1, 2)],
    ["no encryption", "ENTROPY_NOT_ENCRYPTED", begin(1, 0)],
    ["an empty chunk", "ENTROPY_EMPTY_CHUNK", Buffer.concat([begin(1), words(0)])],
    ["a chunk above the size", "ENTROPY_CHUNK_TOO_LONG", Buffer.concat([begin(99), words(49)])],
    ["half a block", "DECRYPT_FAILED", Buffer.concat([begin(1), words(8), Buffer.alloc(8)])],
    ["another key", "DECRYPT_FAILED", Buffer.concat([begin(1), words(16), Buffer.alloc(16)])],
    ["bytes behind the end", "ENTROPY_TRAILING", Buffer.concat([sealed("x"), words(0)])],
    ["an end in a chunk", "ENTROPY_TRUNCATED", sealed("SET a 2\r\n").subarray(0, -1)],
    ["no snapshot", "ENTROPY_NOT_A_SNAPSHOT", sealed("something else\r\n")],
    ["an RDB file", "ENTROPY_NOT_A_SNAPSHOT", sealed("REDIS0011\xfa\x09redis-ver")],
    [
      ...(["a command that is cut off", "ENTROPY_BAD_RECORD"] as const),
      sealed(appendOnlyFile(["SET", "a", "2"], ["SET", "b", "2"]).subarray(0, -3)),
    ],
    [
      ...(["a command that there is not", "ENTROPY_BAD_RECORD"] as const),
      sealed(appendOnlyFile(["SET", "a", "2"], ["NO.SUCH", "b"])),
    ],
    [
      ...(["a command that is no change", "ENTROPY_BAD_RECORD"] as const),
      sealed(appendOnlyFile(["SET", "a", "2"], ["SHUTDOWN"])),
    ],
    [
      ...(["a transaction without an end", "ENTROPY_BAD_RECORD"] as const),
      sealed(appendOnlyFile(["SET", "a", "2"], ["MULTI"], ["SET", "a", "3"])),
    ],
    [
      ...(["a database that there is not", "ENTROPY_BAD_RECORD"] as const),
      sealed(appendOnlyFile(["SET", "a", "2"], ["SELECT", 99], ["SET", "a", "3"])),
    ],
  ];

  it("changes nothing if it violates the protocol, and the node keeps running", async () => {
    const node = await noting();
    await node.set("a", "before");
    const before = await node.ask("RINGLET", "DIGEST");
    for (const [, , bytes] of broken) await peerSaysBytes(node.entropyPort, bytes);
    await until(() => node.refused.length >= broken.length);
    expect(node.refused.map((code, i) => [broken[i]?.[0], code])).toEqual(
      broken.map(([name, code]) => [name, code]),
    );
    expect(await node.ask("RINGLET", "DIGEST")).toEqual(before);
    await peerSends(node.entropyPort, appendOnlyFile(["SET", "a", "after"]), { key: KEY });
    expect(await node.text("a")).toBe("after");
  });
});

describe("a third-party receiver", () => {
  it("receives commands that rebuild all data, from the send_addr address", async () => {
    const receiver = await peerReceives(KEY);
    onTestFinished(() => receiver.close());
    const node = await noting({ entropyFormat: "commands", entropySendAddress: "127.0.0.2" });
    expect(await node.send(receiver.port)).toEqual({ streams: 1, bytes: 0 });
    expect(receiver.snapshots).toEqual([Buffer.alloc(0)]);
    const hash = Array.from({ length: 3000 }, (_, i) => [`field ${i}`, `value ${i}`]).flat();
    await node.execute(["HSET", "hash", ...hash]);
    await node.execute(["PEXPIREAT", "hash", 9_000_000_000_000]);
    await node.set("text", "value");
    await node.set("third", "3", { database: 3 });
    expect(await node.send(receiver.port)).toMatchObject({ streams: 1 });
    expect(receiver.faults).toEqual([]);
    expect(receiver.negotiations[1]).toEqual([0x64640001, 1, 1024, 16_384, 16_400]);
    expect(receiver.senders[0]).toMatch(/^127\.0\.0\.2:/);
    const commands = receiver.snapshots[1]!;
    expect(commands.includes(appendOnlyFile(["SET", "text", "value"]))).toBe(true);
    expect(commands.includes(appendOnlyFile(["PEXPIREAT", "hash", 9_000_000_000_000]))).toBe(true);
    const end = appendOnlyFile(["SELECT", 3], ["SET", "third", "3"]);
    expect(commands.subarray(-end.length)).toEqual(end);

    // Another node can load the received commands as a snapshot too.
    const other = await noting();
    await peerSends(other.entropyPort, commands, { key: KEY });
    expect(await other.ask("HGETALL", "hash")).toEqual(await node.ask("HGETALL", "hash"));
    expect(await other.ask("PEXPIRETIME", "hash")).toBe(9_000_000_000_000);
  });

  it("causes a warning that suggests --entropy-format commands if it is sent records", async () => {
    const receiver = await peerReceives(KEY);
    onTestFinished(() => receiver.close());
    const said: string[] = [];
    const warn = (message: string) => void said.push(message);
    const node = await channelNode({ log: { ...NOT_SAID, warn } });
    await node.send(receiver.port);
    expect(said).toEqual([expect.stringContaining("--entropy-format commands")]);
    await node.execute(["CONFIG", "SET", "entropy-format", "commands"]);
    await node.send(receiver.port);
    await node.send(node.entropyPort);
    expect(said.length).toBe(1);
  });

  it("receives a ring member's data without deleted keys, and a ring imports it through one member", async () => {
    const receiver = await peerReceives(KEY);
    onTestFinished(() => receiver.close());
    const racks = ["r1", "r2", "r3"];
    const ports = await freePorts(3);
    const seeds = racks.map((rack, i) => `${HOST}:${ports[i]}:${rack}:dc:0`);
    const ring = await Promise.all(
      racks.map((rack, i) =>
        noting({
          entropyFormat: "commands",
          // Until a ring has switched to all types, it refuses lists.
          formatUpgrade: "postpone",
          writeConsistency: "dc_safe_quorum",
          readConsistency: "dc_quorum",
          tokens: "0",
          rack,
          datacenter: "dc",
          dynListen: `${HOST}:${ports[i]}`,
          dynSeeds: seeds,
        }),
      ),
    );
    await Promise.all(ring.map((node) => node.ready()));
    await linked(ring);
    const [one, two, three] = [ring[0]!, ring[1]!, ring[2]!];
    const lists = appendOnlyFile(["SET", "not", "there"], ["RPUSH", "list", "a"]);
    await peerSends(one.entropyPort, lists, { key: KEY });
    expect(one.refused).toContain("ENTROPY_BAD_RECORD");
    const alone = await channelNode();
    await alone.execute(["RPUSH", "list", "a"]);
    await expect(alone.send(one.entropyPort)).rejects.toThrow(/ENTROPY_BAD_RECORD/);
    expect(await one.ask("EXISTS", "not", "list")).toBe(0);
    const hash = appendOnlyFile(["HSET", "hash", "a", 1, "b", 2], ["SET", "deleted", 1]);
    await peerSends(one.entropyPort, hash, { key: KEY });
    expect(await two.ask("HGETALL", "hash")).toEqual({ a: "1", b: "2" });
    await three.execute(["HDEL", "hash", "a"]);
    await three.execute(["DEL", "deleted"]);
    await three.execute(["HSET", "brief", "f", "old"]);
    await three.execute(["PEXPIRE", "brief", 1]);
    await until(async () => (await three.ask("EXISTS", "brief")) === 0);
    await three.execute(["HSET", "brief", "g", "new"]);
    await until(async () => {
      await two.send(receiver.port);
      const commands = receiver.snapshots.at(-1)!;
      return !commands.includes("deleted") && commands.includes("new");
    });
    const commands = receiver.snapshots.at(-1)!;
    const parts = [
      appendOnlyFile(["DEL", "hash"], ["HSET", "hash", "b", 2]),
      appendOnlyFile(["DEL", "brief"], ["HSET", "brief", "g", "new"]),
    ];
    const start = appendOnlyFile(["SELECT", 0]);
    expect(parts.map((part) => commands.includes(part))).toEqual([true, true]);
    expect(commands.length).toBe(Buffer.concat([start, ...parts]).length);
  });

  it("receives consecutive self-contained streams from the same port", async () => {
    const receiver = await peerReceives(KEY);
    onTestFinished(() => receiver.close());
    const free = await peerReceives();
    free.close();
    const node = await noting({
      entropyFormat: "commands",
      entropyStream: 5000,
      entropySendAddress: `127.0.0.1:${free.port}`,
    });
    const value = "v".repeat(1000);
    for (let i = 0; i < 20; i++) await node.set(`key:${i}`, value);
    expect(await node.send(receiver.port)).toMatchObject({ streams: 5 });
    expect([receiver.snapshots.length, receiver.faults]).toEqual([5, []]);
    expect(new Set(receiver.senders)).toEqual(new Set([`127.0.0.1:${free.port}`]));
    for (const snapshot of receiver.snapshots) {
      expect(snapshot.subarray(0, 23)).toEqual(appendOnlyFile(["SELECT", 0]));
      expect(snapshot.length).toBeLessThanOrEqual(5000);
    }
  });
});
