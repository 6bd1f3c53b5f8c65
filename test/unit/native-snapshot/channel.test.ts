// Tests the entropy channel end to end in memory. A store's snapshot must follow the format and
// load into another store.

import { describe, expect, it, onTestFinished, vi } from "vitest";
import { frameKey } from "../../../src/link/frame.ts";
import { EntropyError } from "../../../src/native-snapshot/entropy-error.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";
import { breadth } from "../../breadth.ts";
import { readSnapshot } from "../../reference/entropy.ts";
import { codec } from "../codec/codec-under-test.ts";
import { Harness } from "../store/harness.ts";
import { Replica } from "../store/replica.ts";
import { Channels, CIPHER, digests, listen, PORT } from "./channel-under-test.ts";

const to = (host: string) => ({ host, port: PORT });
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const joined = (parts: readonly Uint8Array[]) => new Uint8Array(Buffer.concat(parts));

/** A store that has something of everything. */
function filled(): Harness {
  const harness = new Harness({ runBy: "host" });
  for (let i = 0; i < 40; i++) harness.raw("SET", `key:${i}`, `value ${i}`.repeat(i + 1));
  for (let i = 0; i < 10; i++) harness.raw("HSET", `hash:${i}`, "a", `${i}`, "b", "x".repeat(600));
  harness.raw("SET", "expiring", "soon", "PX", "5000000");
  harness.raw("EXPIRE", "hash:1", "1000");
  harness.raw("SET", "empty", "");
  harness.raw("SET", "long", "y".repeat(70_000));
  return harness;
}

const empty = (): EmbeddedStore => new Harness({ runBy: "host" }).store;

/** The whole bytes of the stream that a channel sends of a store. */
async function streamOf(store: EmbeddedStore, settings = {}): Promise<Uint8Array> {
  const channels = new Channels();
  const sender = await channels.open("a", store, { settings });
  await channels.open("b", empty());
  await channels.settled(sender.send(to("b")));
  return joined(channels.network.connections[0]!.dialler.written);
}

describe("a snapshot that is sent", () => {
  it("has the documented wire format", async () => {
    const { store } = filled();
    const stream = await streamOf(store);
    // Magic, send, header of 1,024, chunks of 16,384 plain and 16,400 encrypted bytes.
    expect(hex(stream.subarray(0, 20))).toBe("6464000100000001000004000000400000004010");
    expect(hex(stream.subarray(24, 28))).toBe("00000001");
    expect(stream.subarray(28, 1044).every((byte) => byte === 0)).toBe(true);
    expect(hex(stream.subarray(1044, 1048))).toBe("00004010");
    const { chunks, status } = readSnapshot(stream, { cipher: CIPHER });
    expect(status).toBe("finished");
    const lengths = chunks.map((chunk) => chunk.length);
    expect(lengths.slice(0, -1).every((length) => length === 16_384)).toBe(true);
    const plain = joined(chunks);
    expect(plain.length).toBe(Buffer.from(stream).readUInt32BE(20));
    expect(Buffer.from(plain.subarray(0, 8)).toString("latin1")).toBe("RINGLET\u0004");
  });

  it("reproduces the store however it is split, and changes nothing when sent again", async () => {
    const { store } = filled();
    const target = empty();
    const channels = new Channels();
    channels.network.maxPiece = 5000;
    const sender = await channels.open("a", store);
    const receiver = await channels.open("b", target);
    const sent = await channels.settled(sender.send(to("b")));
    expect(sent).toMatchObject({ streams: 1, taken: { records: 53, applied: 53, refused: 0 } });
    expect(digests(target)).toEqual(digests(store));
    expect(await channels.settled(sender.send(to("b")))).toMatchObject({ taken: { applied: 0 } });
    expect(digests(target)).toEqual(digests(store));
    expect([receiver.streamsTaken, receiver.recordsApplied, sender.streamsSent]).toEqual([
      2, 53, 2,
    ]);
  });

  it("is split into self-contained streams if it exceeds the stream size", async () => {
    const { store } = filled();
    const target = empty();
    const channels = new Channels();
    const sender = await channels.open("a", store, { settings: { entropyStreamBytes: 2000 } });
    await channels.open("b", target);
    const sent = await channels.settled(sender.send(to("b")), 60_000);
    expect(digests(target)).toEqual(digests(store));
    const { connections, dials } = channels.network;
    expect(sent).toMatchObject({ streams: dials.length, taken: { records: 53, applied: 53 } });
    expect(dials.length).toBeGreaterThan(10);
    const lengths = connections.map(({ dialler }) => {
      const { chunks, status } = readSnapshot(joined(dialler.written), { cipher: CIPHER });
      expect(status).toBe("finished");
      return joined(chunks).length;
    });
    // One record is longer than a stream may be.
    expect(lengths.filter((length) => length > 2000).length).toBe(1);
  });

  it("keeps stamps, expiries and tombstones of replicas", async () => {
    const source = new Replica(3);
    source.run(["SET", "kept", "1", "PX", "90000"], ["HSET", "hash", "f", "1", "g", "2"]);
    source.run(["DEL", "gone"], ["HDEL", "hash", "g"]);
    source.run(["SELECT", "0"], ["FLUSHDB"], ["SET", "after", "floor"]);
    source.run(["DEL", "buried"], ["HSET", "hash", "h", "3"]);
    const target = new Replica(5);
    const channels = new Channels();
    const sender = await channels.open("a", source.store);
    await channels.open("b", target.store);
    await channels.settled(sender.send(to("b")));
    expect(digests(target.store)).toEqual(digests(source.store));
    for (const key of ["kept", "hash", "gone", "buried", "after"]) {
      const frames = ({ store }: Replica) =>
        recordFrames(store, 0, new TextEncoder().encode(key)).map(hex);
      expect(frames(target)).toEqual(frames(source));
    }
    expect(target.store.kernel.floorOf(0)).toBe(source.store.kernel.floorOf(0));
    expect(target.store.kernel.floorOf(0)).not.toBe(0n);
  });

  it("does not overwrite newer values, applies only the member's own keys, and replicates them", async () => {
    const source = new Replica(1);
    source.run(["SET", "mine", "old"], ["SET", "theirs", "x"]);
    const target = new Replica(2);
    target.store.setNow(target.store.now + 5);
    target.run(["SET", "mine", "new"]);
    const replicated: string[] = [];
    const store = async (frames: readonly Uint8Array[]) => {
      replicated.push(...frames.map((frame) => new TextDecoder().decode(frameKey(frame))));
      return true;
    };
    const ring = {
      holds: (key: Uint8Array) => new TextDecoder().decode(key) !== "theirs",
      replicas: () => ({ requireQuorums: () => {}, store }),
    };
    const channels = new Channels();
    const sender = await channels.open("a", source.store);
    await channels.open("b", target.store, { ring });
    const taken = { records: 2, applied: 0, refused: 0, elsewhere: 1 };
    expect(await channels.settled(sender.send(to("b")))).toMatchObject({ taken });
    expect(target.content("mine")).toContain("new");
    expect(replicated.splice(0)).toEqual(["mine"]);
    source.run(["SET", "other", "1"]);
    expect(await channels.settled(sender.send(to("b")))).toMatchObject({ taken: { applied: 1 } });
    expect(replicated.sort()).toEqual(["mine", "other"]);
  });

  it("is reported as unconfirmed if the receiver closes without a reply", async () => {
    const channels = new Channels();
    const sender = await channels.open("a", filled().store);
    await channels.network.transport("mute").listen(to("mute"), (stream) => {
      const end = () => stream.end();
      stream.start({ received: () => {}, ended: end, drained: () => {}, closed: () => {} });
    });
    const sent = await channels.settled(sender.send(to("mute")));
    expect(sent).toMatchObject({ streams: 1, taken: undefined });
  });
});

describe("an invalid stream", () => {
  const small = () => {
    const harness = new Harness({ runBy: "host" });
    harness.raw("SET", "a", "1");
    harness.raw("HSET", "h", "f", "v");
    return harness.store;
  };

  it("leaves the target unchanged if it is cut at any byte by a close or a reset", async () => {
    const stream = await streamOf(small(), { entropyHeaderBytes: 8, entropyBufferBytes: 32 });
    for (const how of ["end", "reset"] as const) {
      const target = new Harness({ runBy: "host" });
      target.raw("SET", "a", "before");
      const before = digests(target.store);
      const channels = new Channels();
      const channel = await channels.open("b", target.store);
      const cuts = Array.from(stream.keys()).filter((cut) => cut % breadth(4, 1) === 0);
      for (const cut of cuts) {
        const said = await channels.say("b", stream.subarray(0, cut), how);
        if (how === "end") expect(said).toMatch(/^ERR ENTROPY_TRUNCATED [^\n]+\n$/);
      }
      expect(digests(target.store)).toEqual(before);
      expect(channels.warned).toEqual(Array(cuts.length).fill("ENTROPY_TRUNCATED"));
      expect([channel.streamsRefused, channel.connections, channel.stagedBytes]).toEqual([
        ...[cuts.length, 0, 0],
      ]);
      // The whole of it is taken, also where the connection is lost behind the last byte.
      await channels.say("b", stream, how);
      expect(channel.streamsTaken).toBe(1);
    }
  });

  const u32 = (...values: number[]) => {
    const data = Buffer.alloc(4 * values.length);
    for (const [i, value] of values.entries()) data.writeUInt32BE(value, 4 * i);
    return new Uint8Array(data);
  };
  const begin = (total: number, flag = 1) =>
    joined([u32(0x64640001, 1, 8, 32, 48), u32(total, flag)]);
  const sealed = (plain: Uint8Array) =>
    joined([begin(plain.length), codec.sealChunk(plain, CIPHER)]);
  const text = (value: string) => new TextEncoder().encode(value);
  const body = (...frames: Uint8Array[]) => sealed(joined([text("RINGLET\u0001"), ...frames]));

  it.each<[string, Uint8Array]>([
    ["ENTROPY_BAD_MAGIC", joined([u32(0x64640002), new Uint8Array(16)])],
    ["ENTROPY_BAD_COMMAND", u32(0x64640001, 2, 8, 32, 48)],
    ["ENTROPY_BAD_HEADER_SIZE", u32(0x64640001, 1, 7, 32, 48)],
    ["ENTROPY_BAD_HEADER_SIZE", u32(0x64640001, 1, 1025, 32, 48)],
    ["ENTROPY_BAD_BUFFER_SIZE", u32(0x64640001, 1, 8, 0, 48)],
    ["ENTROPY_BAD_CIPHER_SIZE", u32(0x64640001, 1, 8, 32, 0x500001)],
    ["ENTROPY_BAD_FLAG", begin(1, 2)],
    ["ENTROPY_TOO_LARGE", begin(0xffffffff)],
    ["ENTROPY_TOO_LARGE", begin(1_000_001)],
    ["ENTROPY_NOT_ENCRYPTED", begin(1, 0)],
    ["ENTROPY_EMPTY_CHUNK", joined([begin(1), u32(0)])],
    ["ENTROPY_CHUNK_TOO_LONG", joined([begin(1000), u32(49)])],
    ["ENTROPY_OVERSHOOT", joined([begin(1), codec.sealChunk(text("two"), CIPHER)])],
    ["ENTROPY_TRAILING", joined([sealed(text("x")), u32(0)])],
    ["DECRYPT_FAILED", joined([begin(1), u32(15), new Uint8Array(15)])],
    ["DECRYPT_FAILED", joined([begin(1), u32(16), new Uint8Array(16)])],
    ["ENTROPY_NOT_A_SNAPSHOT", sealed(text("*1\r\n$8\r\nFLUSHALL\r\n"))],
    ["ENTROPY_NOT_A_SNAPSHOT", sealed(text("RING"))],
    ["ENTROPY_BAD_RECORD", body(text("abc"))],
    ["ENTROPY_BAD_RECORD", body(new Uint8Array(8))],
    ["ENTROPY_BAD_RECORD", body(Uint8Array.of(8, 0, 0, 0, 0x32, 0, 0, 0))],
    ["ENTROPY_BAD_RECORD", body(Uint8Array.of(0xff, 0xff, 0xff, 0x7f, 0x10, 0, 0, 0))],
    ["ENTROPY_BAD_RECORD", body(Uint8Array.of(8, 0, 0, 0, 0x10, 0, 0, 0))],
  ])("is refused with %s, and nothing is applied", async (code, bytes) => {
    const target = empty();
    const channels = new Channels();
    const settings = { entropyMaxStreamBytes: 1_000_000 };
    const channel = await channels.open("b", target, { settings });
    expect(await channels.say("b", bytes)).toMatch(new RegExp(`^ERR ${code} [^\\n]+\\n$`));
    expect(channels.warned).toEqual([code]);
    expect(digests(target)).toEqual(digests(empty()));
    expect([channel.connections, channel.stagedBytes]).toEqual([0, 0]);
  });

  it("is refused if it is encrypted without a key, or unencrypted without permission", async () => {
    const stream = await streamOf(small());
    const channels = new Channels();
    const plain = { cipher: undefined, settings: { entropyAllowPlain: true } };
    await channels.open("b", empty(), plain);
    expect(await channels.say("b", stream)).toContain("ERR ENTROPY_NO_KEY");
    const sender = await channels.open("a", small(), plain);
    expect(await channels.settled(sender.send(to("b")))).toMatchObject({ taken: { applied: 2 } });
    await channels.open("c", empty());
    expect(await channels.settled(sender.send(to("c")))).toMatchObject({ code: "ENTROPY_REFUSED" });
    await channels.open("d", empty(), { settings: { entropyAllowPlain: true } });
    expect(await channels.settled(sender.send(to("d")))).toMatchObject({ taken: { applied: 2 } });
    await expect(channels.open("e", empty(), { cipher: undefined })).rejects.toMatchObject({
      code: "ENTROPY_NO_KEY",
    });
  });

  it("is refused if its records do not fit in memory, with the number applied", async () => {
    const target = new Harness({ runBy: "host", maxMemoryBytes: 50_000 });
    const channels = new Channels();
    const sender = await channels.open("a", filled().store);
    await channels.open("b", target.store);
    const outcome = await channels.settled(sender.send(to("b")));
    expect(outcome).toMatchObject({ code: "ENTROPY_REFUSED" });
    expect(String(outcome)).toMatch(
      /ENTROPY_NOT_APPLIED: .*was aborted with \d+ new records of 53/,
    );
  });
});

describe("limits of a channel", () => {
  const settings = { entropyTimeoutMs: 1000 };

  it("time out a stream whose sender is silent or trickles bytes, at any stage", async () => {
    const stream = await streamOf(filled().store);
    for (const sent of [0, 5, 20, 600, 1044, 1046, 9000]) {
      const channels = new Channels();
      const channel = await channels.open("b", empty(), { settings });
      const stranger = channels.network.connectTo(to("b"));
      const heard = listen(stranger);
      stranger.write(stream.subarray(0, sent));
      for (let at = sent; at < sent + 3; at++) {
        await channels.world.advance(400);
        stranger.write(stream.subarray(at, at + 1));
      }
      await channels.world.advance(1000);
      expect(heard()).toContain("ERR ENTROPY_TIMEOUT");
      expect([channel.connections, channel.stagedBytes]).toEqual([0, 0]);
    }
  });

  it("accept a complete stream without a half-close, unless more bytes follow", async () => {
    const source = filled().store;
    const stream = await streamOf(source);
    const channels = new Channels();
    const target = empty();
    await channels.open("b", target, { settings });
    const stranger = channels.network.connectTo(to("b"));
    const heard = listen(stranger);
    stranger.write(stream);
    await channels.world.advance(100);
    stranger.write(Uint8Array.of(0));
    await channels.world.advance(5000);
    expect(heard()).toContain("ERR ENTROPY_TRAILING");
    expect(digests(target)).toEqual(digests(empty()));
    expect(await channels.say("b", stream, "stay", 5000)).toBe("OK 53 53 0 0\n");
    expect(digests(target)).toEqual(digests(source));
  });

  it("do not time out a slow receiver that sends keepalives", async () => {
    const channels = new Channels();
    const sender = await channels.open("a", filled().store, { settings });
    await channels.network.transport("slow").listen(to("slow"), (stream) => {
      const nothing = () => {};
      const ended = () => {
        for (let at = 500; at < 5000; at += 500) {
          channels.world.after(at, () => stream.write(new TextEncoder().encode(" ")));
        }
        channels.world.after(5000, () => stream.write(new TextEncoder().encode("OK 1 1 0 0\n")));
      };
      stream.start({ received: nothing, ended, drained: nothing, closed: nothing });
    });
    const outcome = await channels.settled(sender.send(to("slow")), 10_000);
    expect(outcome).toMatchObject({ taken: { records: 1 } });
  });

  it("time out a receiver that does not read, or neither replies nor closes", async () => {
    for (const isPaused of [true, false]) {
      const channels = new Channels();
      const sender = await channels.open("a", filled().store, { settings });
      await channels.network.transport("dead").listen(to("dead"), (stream) => {
        if (isPaused) stream.pause();
        const nothing = () => {};
        stream.start({ received: nothing, ended: nothing, drained: nothing, closed: nothing });
      });
      const outcome = await channels.settled(sender.send(to("dead")), 5000);
      expect(outcome).toMatchObject({ code: "ENTROPY_TIMEOUT" });
    }
  });

  it("refuse excess connections, and streams that exceed the total staging size", async () => {
    const stream = await streamOf(filled().store);
    const channels = new Channels();
    const channel = await channels.open("b", empty(), {
      settings: { entropyMaxConnections: 2, entropyMaxStagedBytes: 40_000 },
    });
    const open = [0, 1].map(() => channels.network.connectTo(to("b")));
    const heard = open.map(listen);
    for (const one of open) one.write(stream.subarray(0, 1044 + 16_404));
    await channels.world.advance(100);
    expect([channel.connections, channel.stagedBytes]).toEqual([2, 32_768]);
    expect(await channels.say("b", stream)).toContain("ERR ENTROPY_BUSY");
    open[0]!.write(stream.subarray(1044 + 16_404, 1044 + 2 * 16_404));
    await channels.world.advance(100);
    expect(heard[0]!()).toContain("ERR ENTROPY_NO_ROOM");
    expect([channel.connections, channel.stagedBytes]).toEqual([1, 16_384]);
  });

  it("allow concurrent streams on several connections", async () => {
    const channels = new Channels();
    const target = empty();
    const channel = await channels.open("b", target);
    const stores = [filled(), filled()];
    stores[1]!.raw("SET", "only here", "1");
    const streams = await Promise.all(stores.map(({ store }) => streamOf(store)));
    const open = streams.map(() => channels.network.connectTo(to("b")));
    const heard = open.map(listen);
    for (let at = 0; at < 8; at++) {
      for (const [i, one] of open.entries()) {
        const step = Math.ceil(streams[i]!.length / 8);
        one.write(streams[i]!.subarray(at * step, (at + 1) * step));
        await channels.world.advance(5);
      }
    }
    expect(channel.connections).toBe(2);
    for (const one of open) one.end();
    await channels.world.advance(100);
    expect(heard.map((said) => said().slice(0, 6))).toEqual(["OK 53 ", "OK 54 "]);
    expect(channel.streamsTaken).toBe(2);
  });

  it("are checked when the channel is opened", async () => {
    const channels = new Channels();
    for (const bad of [{ entropyBufferBytes: 100 }, { entropyPeers: "nowhere" }]) {
      await expect(channels.open("a", empty(), { settings: bad })).rejects.toMatchObject({
        code: "ENTROPY_BAD_SETTING",
      });
    }
  });
});

describe("periodic snapshot cycles", () => {
  it("send to every peer at startup and then at each interval, and count the results", async () => {
    const channels = new Channels();
    const target = empty();
    await channels.open("b", target);
    const source = filled();
    const sender = await channels.open("a", source.store, {
      settings: { entropyPeers: `b:${PORT}, down:1`, entropyIntervalMs: 10_000 },
    });
    await channels.world.advance(5000);
    expect(digests(target)).toEqual(digests(source.store));
    const counts = { peersAttempted: 2, peersExchanged: 1, rangesDiverged: 1, rangesRepaired: 1 };
    expect([sender.cycles, sender.lastCycle]).toEqual([1, counts]);
    expect(channels.warned).toEqual(["DIAL_REFUSED"]);
    source.raw("SET", "later", "1");
    await channels.world.advance(10_000);
    expect(digests(target)).toEqual(digests(source.store));
    expect([sender.cycles, sender.lastCycle]).toEqual([2, counts]);
    expect(sender.total).toMatchObject({ peersAttempted: 4, peersExchanged: 2 });
    await sender.close();
    await channels.world.advance(60_000);
    expect(sender.cycles).toBe(2);
  });

  it.each([
    ["soon", 5000, 1, []],
    ["never", 100_000, 0, ["ENTROPY_INCOMPLETE"]],
  ])("wait for a member that can catch up %s", async (_, readyMs, peersExchanged, warned) => {
    const channels = new Channels();
    await channels.open("b", empty());
    const readyAt = channels.world.monotonic() + readyMs;
    const { streams } = TableSource.prototype;
    const spy = vi.spyOn(TableSource.prototype, "streams");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(function (this: TableSource, ...args) {
      if (channels.world.monotonic() >= readyAt) return streams.apply(this, args);
      throw new EntropyError("ENTROPY_INCOMPLETE", "there is no leader");
    });
    const settings = { entropyPeers: `b:${PORT}` };
    const sender = await channels.open("a", filled().store, { settings });
    await channels.world.advance(70_000);
    expect([sender.cycles, sender.lastCycle.peersExchanged]).toEqual([1, peersExchanged]);
    expect(channels.warned).toEqual(warned);
  });
});
