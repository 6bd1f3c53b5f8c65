// Tests application-defined snapshots of arbitrary bytes, sent and received with and without a
// node.

import { readdirSync } from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import type {
  ReceivedSnapshot,
  SnapshotContent,
  SnapshotSink,
} from "../../../src/native-snapshot/program-snapshots.ts";
import {
  type ReceiveSnapshotsOptions,
  receiveSnapshots,
  sendSnapshot,
} from "../../../src/runtime/node/native-snapshot/snapshot-channel.ts";
import { breadth } from "../../breadth.ts";
import { peerReceives, peerSaysBytes, peerSends } from "../../reference/entropy-peer.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { channelNode, HOST, KEY, keyFiles, until } from "./channel-nodes.ts";

/** A sink that keeps what comes as text, and where it listens. */
async function keeper(options: Partial<ReceiveSnapshotsOptions> = {}) {
  const texts: string[] = [];
  const sink = {
    apply: async (snapshot: ReceivedSnapshot) => void texts.push(await snapshot.text()),
  };
  const receiver = await receiveSnapshots(sink, { listen: `${HOST}:0`, ...KEY, ...options });
  onTestFinished(() => receiver.close());
  return { texts, to: receiver.address };
}

/**
 * The expected output for 29 bytes with this key, a header size of 8 and a buffer size of 16.
 * Generated with the openssl command.
 */
const GOLDEN = Buffer.from(
  `6464000100000001000000080000001000000020 0000001d00000001
   00000020 4ed3088d957f0ee87e8b082577036a4baa128c941645e2c4e6bf5e3c2ff82259
   00000010 b1295f150aaf5c93449ed02b7fdaf976`.replace(/\s/g, ""),
  "hex",
);
const SMALL = { headerBytes: 8, bufferBytes: 16 };

describe("an application without a node", () => {
  it("sends and receives the golden bytes", async () => {
    const { texts, to } = await keeper();
    await peerSaysBytes(to.port, GOLDEN);
    await until(() => texts.length === 1);
    expect(texts).toEqual(["sixteen bytes....and the rest"]);
    // The same bytes come back from a receiver that reads them by the format, and sends them on.
    const sent = await sendSnapshot("sixteen bytes....and the rest", { to, ...KEY, ...SMALL });
    expect(sent).toEqual({
      streams: 1,
      bytes: 29,
      taken: { records: 1, applied: 1, refused: 0, elsewhere: 0 },
    });
    expect(texts[1]).toBe(texts[0]);
    expect(await writtenBy("sixteen bytes....and the rest")).toEqual(GOLDEN);
  });

  it("sends a snapshot from text, bytes, a Blob or chunks, and relays a received snapshot", async () => {
    const { texts, to } = await keeper();
    const bytes = new TextEncoder().encode("héllo");
    async function* pieces() {
      yield bytes.subarray(0, 2);
      yield bytes.subarray(2);
    }
    const contents: SnapshotContent[] = [
      ...["héllo", bytes, bytes.buffer, new Blob([bytes])],
      ...[[bytes.subarray(0, 2), bytes.subarray(2)], pieces(), new Blob([bytes]).stream()],
    ];
    for (const content of contents) await sendSnapshot(content, { to, ...KEY });
    await sendSnapshot("", { to, ...KEY });
    expect(texts).toEqual([...contents.map(() => "héllo"), ""]);

    const relay = { apply: (snapshot: ReceivedSnapshot) => sendSnapshot(snapshot, { to, ...KEY }) };
    const between = await receiveSnapshots(relay, { listen: ":0", ...KEY });
    onTestFinished(() => between.close());
    await peerSends(between.address.port, Buffer.from("passed on"), { key: KEY });
    expect(texts.at(-1)).toBe("passed on");
  });

  it("gets an error for an invalid snapshot source, and the receiver applies nothing", async () => {
    const { texts, to } = await keeper();
    const send = (content: unknown) => sendSnapshot(content as SnapshotContent, { to, ...KEY });
    const failing = async function* () {
      yield Buffer.from("a");
      throw new Error("the disk is gone");
    };
    const sized = (size: number) => ({ size, stream: () => failing() });
    await expect(send(failing())).rejects.toMatchObject({
      code: "ENTROPY_SOURCE",
      message: expect.stringContaining("the disk is gone"),
    });
    for (const wrong of [
      sized(9),
      sized(0),
      sized(-1),
      7,
      null,
      {},
      [1, 2],
      { size: "9", stream: 1 },
    ]) {
      await expect(send(wrong), JSON.stringify(wrong)).rejects.toMatchObject({
        code: "ENTROPY_SOURCE",
      });
    }
    await expect(send({ size: 0xffffffff, stream: failing })).rejects.toMatchObject({
      code: "ENTROPY_TOO_LARGE",
    });
    expect(texts).toEqual([]);
  });

  it("reports its sink's error to the sender, and accepts the next snapshot", async () => {
    const kept: string[] = [];
    const late: ReceivedSnapshot[] = [];
    const sink: SnapshotSink = {
      async apply(snapshot) {
        late.push(snapshot);
        const text = await snapshot.text();
        if (text === "bad") throw new Error("I cannot read that");
        kept.push(text);
      },
    };
    const receiver = await receiveSnapshots(sink, { listen: ":0", ...KEY });
    onTestFinished(() => receiver.close());
    const to = receiver.address;
    await expect(sendSnapshot("bad", { to, ...KEY })).rejects.toMatchObject({
      code: "ENTROPY_REFUSED",
      message: expect.stringContaining(
        "ENTROPY_SINK: the application failed to apply the snapshot: I cannot read that",
      ),
    });
    await sendSnapshot("good", { to, ...KEY });
    expect(kept).toEqual(["good"]);
    await expect(late[1]!.text()).rejects.toMatchObject({ code: "ENTROPY_SINK" });
  });

  it("needs the same key at both ends, unless plain text is allowed", async () => {
    const files = keyFiles();
    const { texts, to } = await keeper({
      key: undefined,
      iv: undefined,
      keyFile: files.reconKeyFile,
      ivFile: files.reconIvFile,
    });
    await sendSnapshot("by files", { to, ...KEY });
    const code = (code: string) => expect.objectContaining({ code });
    await expect(sendSnapshot("x", { to })).rejects.toEqual(code("ENTROPY_NO_KEY"));
    await expect(sendSnapshot("x", { to, key: KEY.key })).rejects.toEqual(code("ENTROPY_NO_KEY"));
    const plain = { to, allowPlain: true };
    await expect(sendSnapshot("x", plain)).rejects.toEqual(code("ENTROPY_REFUSED"));
    const wrong = { to, key: KEY.iv, iv: KEY.key };
    await expect(sendSnapshot("x", wrong)).rejects.toEqual(code("ENTROPY_REFUSED"));
    expect(texts).toEqual(["by files"]);
    const open = await keeper({ key: undefined, iv: undefined, allowPlain: true });
    await sendSnapshot("plain", { ...plain, to: open.to });
    expect(open.texts).toEqual(["plain"]);
  });

  it.each<[object, string]>([
    [{ bufferBytes: 0 }, "BAD_SETTING"],
    [{ bufferBytes: 5 * 1024 * 1024 + 1 }, "BAD_SETTING"],
    [{ bufferBytes: 24 }, "ENTROPY_BAD_SETTING"],
    [{ headerBytes: 7 }, "BAD_SETTING"],
    [{ headerBytes: 1025 }, "BAD_SETTING"],
    [{ key: Buffer.alloc(15) }, "BAD_SETTING"],
    [{ keyFile: "/nowhere", ivFile: "/nowhere" }, "ENTROPY_KEY_UNREADABLE"],
    [{ sendAddress: "example.org" }, "ENTROPY_BAD_SETTING"],
    [{ sendAdress: "127.0.0.1" }, "BAD_SETTING"],
    [{ to: undefined }, "BAD_SETTING"],
  ])("gets an error for the invalid option %j before anything is sent", async (wrong, code) => {
    const to = `${HOST}:1`;
    await expect(sendSnapshot("x", { to, ...KEY, ...wrong })).rejects.toMatchObject({ code });
  });

  it("may use the largest and the smallest sizes of the format", async () => {
    const receiver = await peerReceives(KEY);
    onTestFinished(() => receiver.close());
    const to = { port: receiver.port };
    const long = Buffer.alloc(11 * 1024 * 1024, "0123456789abcdef!");
    await sendSnapshot(long, { to, ...KEY, headerBytes: 1024, bufferBytes: 5 * 1024 * 1024 });
    await sendSnapshot("short", { to, ...KEY, ...SMALL });
    expect(receiver.faults).toEqual([]);
    expect(receiver.snapshots.map((snapshot) => snapshot.length)).toEqual([long.length, 5]);
    expect(receiver.snapshots[0]!.equals(long)).toBe(true);
  });

  it("buffers a large snapshot on disk, and leaves no file behind", async () => {
    const folder = temporaryFolder();
    const piece = Buffer.alloc(1024 * 1024);
    // A snapshot goes to disk above 64 MiB, in parts of 4 MiB.
    const pieces = breadth(75, 150);
    const seen: number[] = [];
    let names = -1;
    const sink: SnapshotSink = {
      async apply(snapshot) {
        let at = 0;
        for await (const part of snapshot.stream()) {
          for (
            let i = (piece.length - (at % piece.length)) % piece.length;
            i < part.length;
            i += piece.length
          ) {
            seen.push(part[i]!);
          }
          at += part.length;
        }
        names = readdirSync(folder).length;
      },
    };
    const receiver = await receiveSnapshots(sink, { listen: ":0", folder, ...KEY });
    onTestFinished(() => receiver.close());
    async function* numbered() {
      for (let i = 0; i < pieces; i++) yield piece.fill(i);
    }
    // The sender does not know its length before: it keeps the pieces, too.
    await sendSnapshot(numbered(), { to: receiver.address, folder, ...KEY });
    expect(seen).toEqual(Array.from({ length: pieces }, (_, i) => i));
    expect([names, readdirSync(folder)]).toEqual([0, []]);
    const nowhere = { to: receiver.address, folder: `${folder}/none`, ...KEY };
    await expect(sendSnapshot(numbered(), nowhere)).rejects.toMatchObject({
      code: "ENTROPY_STAGING",
      message: expect.stringContaining("--entropy-folder"),
    });
  });
});

describe("an application that embeds a node", () => {
  it("supplies and receives the node's snapshots through its own source and sink", async () => {
    const taken: string[] = [];
    const node = await channelNode({
      snapshotSource: { snapshot: () => JSON.stringify({ mine: true }) },
      snapshotSink: { apply: async (snapshot) => void taken.push(await snapshot.text()) },
    });
    await peerSends(node.entropyPort, Buffer.from("any bytes"), { key: KEY });
    expect(taken).toEqual(["any bytes"]);
    expect(await node.send(node.entropyPort)).toEqual({
      streams: 1,
      bytes: 13,
      records: 1,
      applied: 1,
      refused: 0,
      elsewhere: 0,
    });
    expect(taken[1]).toBe('{"mine":true}');
  });
});

it("a node with a memcached backend supports only the application's own snapshots", async () => {
  const backend = { kind: "memcached", address: `${HOST}:1` } as const;
  await expect(channelNode({ backend })).rejects.toMatchObject({
    code: "ENTROPY_BEHIND",
    message: expect.stringContaining("snapshotSink"),
  });
  const taken: string[] = [];
  const node = await channelNode({
    backend,
    log: { debug() {}, info() {}, warn() {}, error() {} },
    snapshotSink: { apply: async (snapshot) => void taken.push(await snapshot.text()) },
  });
  await peerSends(node.entropyPort, Buffer.from("items"), { key: KEY });
  expect(taken).toEqual(["items"]);
});

/** The bytes that sendSnapshot() writes, as they come over a socket. */
async function writtenBy(snapshot: string): Promise<Buffer> {
  const { createServer } = await import("node:net");
  const received: Buffer[] = [];
  const server = createServer((socket) => socket.on("data", (bytes) => received.push(bytes)));
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const { port } = server.address() as { port: number };
  const sent = await sendSnapshot(snapshot, { to: { port }, ...KEY, ...SMALL });
  expect(sent.taken).toBeUndefined();
  server.close();
  return Buffer.concat(received);
}
